"""The keeper, a second process. It kills a worker that works beyond its promise, and it tells the
cluster when the worker is gone.

It reads lines from a pipe: the time at which to kill (0: never), then the nodes.
"""

import os
import select
import signal
import subprocess
import sys
import threading
from pathlib import Path

from .client import Client, Refused, Unreachable
from .clock import now

ROOT = Path(__file__).absolute().parents[__name__.count(".")]
PROGRAM = f"import sys; sys.path.append(sys.argv[3]); from {__name__} import keep; keep()"
LOOK_S = 0.1  # Timeouts stand still while the machine sleeps, so the keeper looks at the clock.
LOG_S = 0.02  # A log that nobody reads delays the end of a worker no longer than this.


class Keeper:
    """The worker's end of the pipe."""

    def __init__(self, client, farewell):
        self.client, self.last_order, self.is_dismissed = client, None, False
        # Unlike a file object, a bare descriptor is not closed before the process has ended.
        reading, self.pipe = os.pipe()
        self.process = subprocess.Popen(
            [sys.executable, "-I", "-S", "-c", PROGRAM, str(os.getpid()), farewell, ROOT],
            stdin=reading, stdout=subprocess.PIPE, start_new_session=True)
        os.close(reading)
        if not self.process.stdout.readline():
            raise RuntimeError(f"the keeper did not start under {sys.executable}")
        threading.Thread(target=self.watch, daemon=True).start()
        self.kill_at(0)

    def kill_at(self, end):
        order = f"{end} {' '.join(self.client.nodes)}\n"
        if order != self.last_order:
            os.write(self.pipe, order.encode())
            self.last_order = order

    def dismiss(self):
        self.is_dismissed = True
        self.process.kill()
        self.process.wait()
        os.close(self.pipe)

    def watch(self):
        self.process.communicate()
        if not self.is_dismissed:
            try:
                threading.Timer(LOG_S, os._exit, [1]).start()
                say("the keeper is gone, so the worker ends")
            finally:
                os._exit(1)


def say(message):
    try:
        os.write(2, f"roster: {message}\n".encode())
    except OSError:
        pass  # Whoever read the log may have ended with the worker.


def keep():
    worker, farewell = int(sys.argv[1]), sys.argv[2]
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    print("ready", flush=True)
    orders, end, nodes = open(0, "rb", buffering=0), 0, []
    while True:
        left = end - now()  # The clock comes before the pipe, where a later time may wait.
        if select.select([orders], [], [], max(0, min(left, LOOK_S)) if end else None)[0]:
            order = orders.readline().decode().split()
            if not order:
                break
            end, nodes = float(order[0]), order[1:]
        elif left <= 0:
            end = 0
            if worker == 1:
                return  # Nobody in a container can kill its first process. It ends when we do.
            if os.getppid() == worker:
                os.kill(worker, signal.SIGKILL)
                say("the worker was killed, because it still worked when its promise ended")
    try:
        if nodes:
            Client(nodes).call("DELETE", farewell)
    except (Refused, Unreachable) as error:
        say(f"the shards of the dead worker wait for the session's end: {error}")
