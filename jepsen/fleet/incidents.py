"""Faults of the commands, whose workers stay healthy.

No operator helps after such an incident. The group must recover by itself.
"""

import contextlib
import os
import pathlib
import signal
import time

from jepsen.lab.lab import ADMIN_PORT

INCIDENTS = ("crash", "crash_all", "freeze", "freeze_all", "poison", "outage", "bad_release")
HOLD_S = (3, 10)  # how long a cause lasts. Three failures in a row take about 3 s


class Incidents:
    """Each method in INCIDENTS takes the name of a worker that has shards."""

    def __init__(self, group):
        self.group = group
        self.rng = group.rng

    def file(self, suffix):
        return pathlib.Path(f"{self.group.journal}.{suffix}")

    def launcher(self, name):
        """Goes before the worker's command, and saves its process id."""
        return ["sh", "-c", 'echo $$ >"$0"; exec "$@"', self.file(f"{name}.pid")]

    def options(self, name):
        """A check that fails while the command is stopped. It saves the id of a process that has
        passed, since one that freezes earlier would count as starting for five minutes."""
        started, passed = self.file(f"{name}.pid"), self.file(f"{name}.passed")
        check = f"read pid <'{started}' && grep -q '^State:.[RSD]' /proc/$pid/status"
        return ["--check", f"{check} && echo $pid >'{passed}'", "--check-interval=500ms"]

    def want_standbys(self):
        lab, path = self.group.lab, f"groups/{self.group.name}/settings"

        def attempt():
            node = self.rng.choice(list(lab.nodes))
            status, _ = lab.http(node, ADMIN_PORT, "PATCH", path, {"standbys": 1})
            return status in (200, 204)

        self.group.wait(attempt)

    # Signals

    def running_commands(self):
        """Returns {worker: the id of its process}, for those that have passed a check."""
        pids = {}
        for name in self.group.workers:
            with contextlib.suppress(FileNotFoundError, ValueError):  # it may be half written
                pids[name] = int(self.file(f"{name}.passed").read_text())
        return {name: pid for name, pid in pids.items() if exists(pid)}

    def send(self, number, what, names):
        """Signals the commands of these workers, and waits until they have ended. If none of them
        runs, as after a move, another one takes its place."""
        running = self.group.wait(self.running_commands)
        names = sorted(running.keys() & names) or [self.rng.choice(sorted(running))]
        for name in names:
            with contextlib.suppress(ProcessLookupError):
                os.kill(running[name], number)
                self.group.note(what, name)
        self.group.wait(lambda: not any(exists(running[name]) for name in names))

    def crash(self, name):
        self.send(signal.SIGKILL, "crashed", {name})

    def crash_all(self, _):
        self.send(signal.SIGKILL, "crashed", self.group.workers)

    def freeze(self, name):
        """The command keeps the locks of its shards, so no other may begin before it is killed."""
        self.send(signal.SIGSTOP, "frozen", {name})

    def freeze_all(self, _):
        self.send(signal.SIGSTOP, "frozen", self.group.workers)

    # The faults of all_shards_command.py

    def hold(self, fault, pattern):
        self.file(fault).write_text(pattern)
        time.sleep(self.rng.uniform(*HOLD_S))
        self.file(fault).unlink()

    def poison(self, _):
        """One shard crashes each process that works on it."""
        self.hold("crash", f"* {self.rng.choice(self.group.shards)}")

    def outage(self, _):
        """All work and all loads fail."""
        self.hold("fail", "*")

    def bad_release(self, name):
        """A further worker fails in all its loads and work, and is then rolled back."""
        broken = self.group.add_worker(self.group.workers[name].place)
        self.hold("fail", f"{broken} *")
        process = self.group.workers.pop(broken).process
        process.terminate()
        self.group.wait(lambda: process.poll() is not None)


def exists(pid):
    return os.path.exists(f"/proc/{pid}")
