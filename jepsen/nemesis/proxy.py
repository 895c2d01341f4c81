"""Faults of the load balancers in front of the workers' port. They need a ProxyLab."""

import signal

from jepsen.nemesis.base import PROXIES, TICK_S, Fault

RELOADS_PER_S = 1


class ProxyFault(Fault):
    """Hits one proxy, whose workers then compete with those of the other, or both."""

    claims = frozenset({PROXIES})
    seconds = (0.5, 8)  # shorter or longer than a worker's session

    def prepare(self):
        if not self.lab.proxies:
            return False
        self.targets = self.rng.sample(self.lab.proxies, self.rng.choice((1, 1, 2)))
        return True

    def begin(self):
        for proxy in self.targets:
            self.inject(proxy)
        return {"targets": [proxy.name for proxy in self.targets]}

    def inject(self, proxy):
        raise NotImplementedError


class Kill(ProxyFault):
    name = "kill-proxy"

    def inject(self, proxy):
        proxy.kill()

    def end(self):
        for proxy in self.targets:
            proxy.start()


class Pause(ProxyFault):
    """Afterwards the proxy delivers requests and responses that their workers have given up."""

    name = "pause-proxy"

    def inject(self, proxy):
        proxy.send_signal(signal.SIGSTOP)

    def end(self):
        for proxy in self.targets:
            proxy.send_signal(signal.SIGCONT)


class Reload(ProxyFault):
    name = "reload-proxy"

    def inject(self, proxy):
        proxy.reload()

    def tick(self):
        if self.rng.random() < RELOADS_PER_S * TICK_S:
            self.rng.choice(self.targets).reload()

    def end(self):
        pass


FAULTS = [Kill, Pause, Reload]
