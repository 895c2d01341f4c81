"""A leader is replaced without noticing it, and then gets reads: R37 (confirmed reads).

A plain partition does not show whether it confirms them. Its reads then wait behind a write that
never commits, or it steps down before its successor has written anything.
"""

import signal
import time

from jepsen.nemesis.base import NET, NODES
from jepsen.nemesis.partition import Partition

DRAIN_S = 1  # for its writes to commit, and for its clients to stop sending more
REPLACE_S = 3  # for the others to elect a leader, and to acknowledge commits
QUEUE_S = 0.5  # for reads to arrive in its sockets


class DeposedLeader(Partition):
    name = "deposed-leader"
    claims = frozenset({NET, NODES})
    majority = False  # At first no client reaches the leader.
    seconds = (1, 1)

    def prepare(self):
        self.node = self.leader()
        return self.node is not None

    def begin(self):
        self.lab.health.impair(self.node, self.name)
        self.drop_clients(1)
        return {"targets": self.names([self.node])}

    def play(self, _is_timed):
        time.sleep(DRAIN_S)
        self.lab.kill(self.node, signal.SIGSTOP)
        self.cut([self.node], self.all_except([self.node]))
        time.sleep(REPLACE_S)
        self.drop_clients(0)
        time.sleep(QUEUE_S)
        self.lab.kill(self.node, signal.SIGCONT)
        time.sleep(QUEUE_S)

    def drop_clients(self, share):
        self.lab.net.both(self.names([self.node]), self.lab.client_places, drop=share)

    def end(self):
        self.lab.kill(self.node, signal.SIGCONT)
        super().end()
        self.lab.health.relieve(self.node, self.name)


FAULTS = [DeposedLeader]
