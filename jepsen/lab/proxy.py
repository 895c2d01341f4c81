"""A lab of three nodes whose workers know only the address of HAProxy or of nginx.

The proxies run in the first two places of clients, so network faults affect them like clients.
Their configurations and logs go to proxies/ in [out].
"""

import os
import signal
import subprocess

from jepsen.lab.lab import WORKERS_PORT, Lab
from jepsen.lab.net import Net, address
from tests.harness import proxies

RELOAD_SIGNALS = {proxies.haproxy: signal.SIGUSR2, proxies.nginx: signal.SIGHUP}


class Proxy:
    """One proxy in front of [nodes]. [configure]: proxies.haproxy or proxies.nginx, which writes
    the configuration into [folder] and returns the command."""

    def __init__(self, configure, place, nodes, folder):
        self.name = configure.__name__
        self.place = place
        self.process = None
        self.reload_signal = RELOAD_SIGNALS[configure]
        self.log = folder / f"{self.name}.log"
        routes = {WORKERS_PORT: [f"{node}:{WORKERS_PORT}" for node in nodes]}
        self.command = [*Net.inside(place), *configure(folder, address(place), routes)]

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.command, stdout=log, stderr=log, start_new_session=True
            )

    def reload(self):
        self.process.send_signal(self.reload_signal)

    def send_signal(self, number):
        """Signals the master and its workers."""
        os.killpg(self.process.pid, number)

    def kill(self):
        if self.process is not None:
            self.send_signal(signal.SIGKILL)
            self.process.wait()
            self.process = None


class ProxyLab(Lab):
    packages = ("haproxy", "nginx")

    def __init__(self, *args, settings, **kwargs):
        # All workers arrive from the addresses of the two proxies.
        super().__init__(
            *args, **kwargs, settings={"coordinator.max.percent.per.ip": 100, **settings}
        )
        folder = self.out / "proxies"
        folder.mkdir()
        self.proxies = [
            Proxy(configure, place, self.nodes, folder)
            for configure, place in zip(RELOAD_SIGNALS, self.client_places)
        ]

    def worker_options(self, rng):
        return ["-b", rng.choice(self.proxies).place]

    def start(self, timeout_s=20.0):
        leader = super().start(timeout_s)
        for proxy in self.proxies:
            proxy.start()
        return leader

    def stop(self):
        for proxy in self.proxies:
            proxy.kill()
        return super().stop()
