"""docs/operations/upgrading.md: this build and one with a higher feature level in one cluster."""

import json
import os
import random
import signal
import subprocess

from tests.harness import base
from tests.harness.lifecycle import LifecycleTest
from tests.harness.programs import ROSTERD, rosterctl

OLD_LEVEL, NEW_LEVEL = 1, 2
OLD, NEW = ROSTERD, os.environ.get("ROSTERD_NEXT", f"{ROSTERD}_next")
SMALL_LOG = {"raft.snapshot.threshold.bytes": 65536, "raft.snapshot.trailing.bytes": 4096}


class Release(LifecycleTest):
    def run_as(self, binary, *nodes):
        self.cluster.binary = binary
        for i in nodes:
            if self.cluster.is_alive(i):
                self.assertEqual(self.cluster.kill(i, signal.SIGTERM), 0)
            self.cluster.spawn(i)
            self.wait_probe(i)

    def levels(self):
        return json.loads(self.ctl("upgrade", "status", "-o", "json"))

    def finish(self):
        return rosterctl("-b", self.bootstrap(), "upgrade", "finish")

    def work(self):
        """Causes many kinds of records, and a snapshot. The first members must notice nothing, and
        all nodes must come to the same state."""

        def snapshots():
            return [base.log_text(self.cluster, i).count("raftlog_snapshot_") for i in (1, 2, 3)]

        def fill():
            metadata = self.random.randbytes(2000).hex()
            self.commit("filler", {("jobs", 0): (1, -1, metadata)})
            return all(now > then for now, then in zip(snapshots(), before))

        self.assertEqual(self.stored("first"), {("jobs", 0): self.step} if self.step else {})
        self.step += 1
        name = f"step{self.step}"
        self.cluster.create_topic(name, 2)
        self.ctl("topic", "end", name, "0=5")
        self.classic(name)
        before = snapshots()
        self.wait(fill, 20, "not all nodes have a new snapshot")
        self.assigned(name + "-assigned", 2).leave()
        self.assertEqual(self.commit("first", {("jobs", 0): self.step}, *self.first), {0})
        history = list(self.second.history)
        self.wait(lambda: self.second.send_heartbeat() == 0, 10, "no heartbeat is accepted")
        self.assertEqual(
            {what for _, what, _ in self.second.history[len(history) :]} - {"numbers"}, set()
        )
        self.assertEqual(len(set(base.settled(self.cluster).values())), 1)

    def test_there_and_back_and_there_for_good(self):
        cluster = self.make(3, SMALL_LOG)
        cluster.binary = OLD
        cluster.start()
        cluster.create_topic("jobs", 2)
        self.step, self.random = 0, random.Random(1)
        self.first, self.second = self.classic("first"), self.assigned("second", 2)
        self.run_as(NEW, 1 + cluster.wait_leader() % 3)
        self.work()
        self.wait(lambda: "Upgrade it first" in self.finish().stderr, 10, "no rejection")
        self.run_as(NEW, 1, 2, 3)
        self.run_as(OLD, 3)
        self.work()
        self.wait(lambda: "The build of node 3" in self.finish().stderr, 10, "no rejection")
        self.run_as(OLD, 1, 2)
        self.work()

        self.run_as(NEW, 1, 2, 3)
        for i in cluster.ids:
            cluster.kill(i)
        cluster.spawn(1)
        cluster.spawn(2)
        self.wait(lambda: "cannot reach node 3" in self.finish().stderr, 10, "no rejection")
        self.assertEqual(self.levels()["feature_level"], OLD_LEVEL)
        self.run_as(NEW, 3)
        self.wait(lambda: self.finish().returncode == 0, 10, "the level cannot be raised")
        self.assertEqual(self.levels()["feature_level"], NEW_LEVEL)
        self.work()
        cluster.kill(3, signal.SIGTERM)
        old = subprocess.run(
            [OLD, "--config", cluster.config(3)],
            capture_output=True,
            text=True,
            timeout=100,
            check=False,
        )
        self.assertIn("was written by a newer rosterd", old.stderr)

    def test_a_new_cluster_begins_at_the_level_that_all_support(self):
        for third, level in ((OLD, OLD_LEVEL), (NEW, NEW_LEVEL)):
            cluster = self.make(3)
            cluster.binary = NEW
            cluster.spawn(1)
            cluster.spawn(2)
            self.run_as(third, 3)
            self.assertEqual(self.levels()["feature_level"], level)
