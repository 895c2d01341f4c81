"""Processes stall without noticing it, by SIGSTOP or by the freezer, as when a virtual
machine is paused. Without the freezer of cgroup v2, it is always SIGSTOP.
"""

import signal

from jepsen.lab import cgroup, sandbox
from jepsen.nemesis.base import NODES, Restarting

SHORT_LENGTHS_S = (1, 2, 4, 7, 10, 15)
LENGTHS_S = (*SHORT_LENGTHS_S, 20, 30, 60)


class Pause(Restarting):
    claims = frozenset({NODES})

    def __init__(self, *args):
        super().__init__(*args)
        is_short = self.rng.random() < 0.8
        self.length_s = self.rng.choice(SHORT_LENGTHS_S if is_short else LENGTHS_S)
        self.seconds = (self.length_s, self.length_s)

    def choose_targets(self):
        raise NotImplementedError

    def begin(self):
        self.target_ids = self.choose_targets()
        self.uses_freezer = self.rng.random() < 0.3 and cgroup.can_freeze(sandbox.name())
        for i in self.target_ids:
            self.lab.health.impair(i, self.name)
            self._set_paused(i, True)
        return {
            "targets": self.names(self.target_ids),
            "seconds": self.length_s,
            "how": "freezer" if self.uses_freezer else "SIGSTOP",
        }

    def _set_paused(self, i, is_paused):
        if self.uses_freezer:
            self.lab.cgroups[i].freeze(is_paused)
        elif self.lab.is_alive(i):
            self.lab.kill(i, signal.SIGSTOP if is_paused else signal.SIGCONT)

    def end(self):
        for i in self.target_ids:
            self._set_paused(i, False)
            self.lab.health.relieve(i, self.name)


class PauseOne(Pause):
    name = "pause-one"

    def choose_targets(self):
        return [self.rng.choice(self.lab.alive())]


class PauseLeader(Pause):
    name = "pause-leader"

    def prepare(self):
        return self.leader() is not None

    def choose_targets(self):
        return [self.leader() or self.victim()]


class PauseMajority(Pause):
    name = "pause-majority"

    def choose_targets(self):
        return self.victims(self.majority_size())


class PauseAll(Pause):
    name = "pause-all"

    def choose_targets(self):
        return self.lab.ids[:]


FAULTS = [PauseOne, PauseLeader, PauseMajority, PauseAll]
