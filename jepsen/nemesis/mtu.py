"""A wrong MTU: the network around one node silently drops large packets, and delivers small
ones. Raft's heartbeats are small, so they keep arriving."""

import time

from jepsen.nemesis.base import NET, Fault
from tests.harness.cluster import ClusterError

MTU = 1400
HANDOVER_S = 12


class MtuOne(Fault):
    """The node must not lead for long, unless a second fault leaves it without a successor."""

    name = "mtu-one"
    claims = frozenset({NET})
    majority = False  # until the leader has noticed, which takes longer than an election
    seconds = (HANDOVER_S + 2, HANDOVER_S + 8)

    def choose_target(self):
        return self.victim()

    def begin(self):
        self.node = self.choose_target()
        self.deadline_s = time.monotonic() + HANDOVER_S
        targets = self.names([self.node])
        others = [name for name in self.lab.nodes if name not in targets] + self.lab.client_places
        lost = self.rng.choice(("both", "sent", "received"))
        if lost != "received":
            self.lab.net.set(targets, others, mtu=MTU)
        if lost != "sent":
            self.lab.net.set(others, targets, mtu=MTU)
        return {"targets": targets, "mtu": MTU, "lost": lost}

    def tick(self):
        is_undisturbed = all(map(self.lab.health.is_healthy, self.lab.ids))
        if self.leader() != self.node or not is_undisturbed:
            self.deadline_s = time.monotonic() + HANDOVER_S
        elif time.monotonic() > self.deadline_s:
            self.deadline_s = float("inf")  # It is reported once.
            raise ClusterError(f"node {self.node} loses large packets, and still leads")

    def end(self):
        self.lab.net.clear()


class MtuLeader(MtuOne):
    name = "mtu-leader"

    def prepare(self):
        return self.leader() is not None

    def choose_target(self):
        return self.leader() or self.victim()


FAULTS = [MtuOne, MtuLeader]
