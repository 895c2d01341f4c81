"""A leader is replaced without noticing it, and then gets reads: R37 (confirmed reads).

A plain partition does not show whether it confirms them. Its reads then wait behind a write that
never commits, or it steps down before its successor has written anything. So this fault keeps the
writes away, and lets delayed acknowledgements postpone the step-down.

That takes over a second, after which each read gets an entry. So this fault tests that path. A
round that confirms too early shows only in the simulation, which freezes a leader with its clocks.
"""

import time

from jepsen.nemesis.partition import Partition

DRAIN_S = 1  # for its writes to commit, and for its clients to stop sending more
# The delay grows in steps, since one long silence would make it step down.
DELAYS_MS = range(100, 1600, 100)
STEP_S = 0.2
REPLACE_S = 0.8  # for the others to elect a leader, and to acknowledge commits


class DeposedLeader(Partition):
    name = "deposed-leader"
    majority = False  # At first no client reaches the leader.
    seconds = (2, 2)

    def prepare(self):
        self.node = self.leader()
        return self.node is not None

    def begin(self):
        self.drop_clients(1)
        return {"targets": self.names([self.node])}

    def play(self, _is_timed):
        leader, peers = self.names([self.node]), self.names(self.all_except([self.node]))
        time.sleep(DRAIN_S)
        for delay_ms in DELAYS_MS:
            self.lab.net.set(peers, leader, delay_us=delay_ms * 1000)
            time.sleep(STEP_S)
        self.lab.net.set(leader, peers, drop=1)
        time.sleep(REPLACE_S)
        self.drop_clients(0)
        time.sleep(DELAYS_MS[-1] / 1000)

    def drop_clients(self, share):
        self.lab.net.both(self.names([self.node]), self.lab.client_places, drop=share)


FAULTS = [DeposedLeader]
