"""Processes that end without warning (SIGKILL), and losses of power, after which all that was not
synced is gone, too.
"""

import time

from jepsen.nemesis.base import DISK, NODES, TICK_S, Restarting
from tests.harness import timing

MAX_WAIT_S = 10
POLL_S = 0.002


class Kill(Restarting):
    """Kills the nodes whose ids choose_targets() returns, and starts them again at the end."""

    claims = frozenset({NODES})
    seconds = (1, 10)

    def choose_targets(self):
        raise NotImplementedError

    def begin(self):
        self.target_ids = self.choose_targets()
        self.inject()
        return {"targets": self.names(self.target_ids)}

    def inject(self):
        for i in self.target_ids:
            self.lab.kill(i)

    def end(self):
        for i in self.target_ids:
            self.lab.run(i)


class KillOne(Kill):
    name = "kill-one"

    def choose_targets(self):
        return [self.rng.choice(self.lab.ids)]


class KillLeader(Kill):
    name = "kill-leader"

    def prepare(self):
        return self.leader() is not None

    def choose_targets(self):
        return [self.leader() or self.victim()]


class KillMajority(Kill):
    name = "kill-majority"

    def choose_targets(self):
        return self.victims(self.majority_size())


class KillAll(Kill):
    name = "kill-all"

    def choose_targets(self):
        return self.lab.ids[:]


class RestartStorm(Kill):
    """A node is killed whenever it is there again. This is always the same node, or one after the
    other."""

    name = "restart-storm"
    majority = False
    seconds = (5, 15)

    def choose_targets(self):
        self.is_same_node = self.rng.random() < 0.5
        self.wait_s = self.random_between(0.3, 2)
        self.count = 1
        return [self.victim()]

    def tick(self):
        self.wait_s -= TICK_S
        if self.wait_s > 0:
            return
        self.wait_s = self.random_between(0.3, 2)
        last = self.target_ids[-1]
        self.lab.run(last)
        # The shorter time hits a node while it is still starting.
        time.sleep(0.02 if self.rng.random() < 0.3 else 0.2)
        following = last if self.is_same_node else self.victim()
        self.lab.kill(following)
        self.count += 1
        # The next tick restarts the last of the targets.
        if following in self.target_ids:
            self.target_ids.remove(following)
        self.target_ids.append(following)

    def end(self):
        super().end()
        return {"kills": self.count, "targets": self.names(self.target_ids)}


class KillInSnapshot(Kill):
    """The moment when a node begins to write a snapshot."""

    name = "kill-in-snapshot"

    def prepare(self):
        before = {i: self.snapshot_files(i) for i in self.lab.ids}

        def node_with_new_file():
            for i in self.lab.ids:
                if self.snapshot_files(i) - before[i]:
                    return i
            return None

        try:
            self.node = timing.wait_until(
                node_with_new_file,
                MAX_WAIT_S,
                "no node takes a snapshot",
                interval_s=POLL_S,
                factor=1,
            )
        except timing.WaitTimeout:
            return False
        return True

    def snapshot_files(self, i):
        """Looks into the backing store, which responds without the disk's delay."""
        folder = self.lab.disks[i].store / "data/data/raft/raft"
        if not folder.exists():
            return set()
        names = (path.name for path in folder.glob("*"))
        return {name for name in names if name.startswith(("snapshot", "tmp-snapshot"))}

    def choose_targets(self):
        return [self.node]


class KillInRebalance(Kill):
    """The leader is killed a moment after members have joined or left."""

    name = "kill-in-rebalance"

    def prepare(self):
        if self.running is None or self.leader() is None:
            return False
        self.running.churn()
        time.sleep(self.random_between(0, 0.4))
        return True

    def choose_targets(self):
        return [self.leader() or self.victim()]


class PowerLoss(Kill):
    claims = frozenset({NODES, DISK})

    def inject(self):
        self.is_torn = self.rng.random() < 0.5
        self.lost = self.lab.power_off(self.target_ids, self.rng if self.is_torn else None)

    def begin(self):
        parameters = super().begin()
        return {
            **parameters,
            "torn": self.is_torn,
            "lost": self.lost,
            "explains": [r"fatal message="],
        }


class PowerOne(PowerLoss):
    name = "power-one"

    def choose_targets(self):
        return [self.victim()]


class PowerMajority(PowerLoss):
    name = "power-majority"

    def choose_targets(self):
        return self.victims(self.majority_size())


class PowerAll(PowerLoss):
    name = "power-all"

    def choose_targets(self):
        return self.lab.ids[:]


FAULTS = [
    KillOne,
    KillLeader,
    KillMajority,
    KillAll,
    RestartStorm,
    KillInSnapshot,
    KillInRebalance,
    PowerOne,
    PowerMajority,
    PowerAll,
]
