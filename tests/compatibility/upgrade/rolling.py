"""The rolling upgrade and the rollback of docs/operations/upgrading.md, between any two builds."""

import json
import random
import signal
import subprocess

from tests.harness import base, http_api, worker_api
from tests.harness.lifecycle import LifecycleTest
from tests.harness.programs import rosterctl

SMALL_LOG = {"raft.snapshot.threshold.bytes": 65536, "raft.snapshot.trailing.bytes": 4096}


class UpgradeTest(LifecycleTest):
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
        self.ctl("shard", "end", name, "0=5")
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
        for node in self.cluster.ids:
            self.save_as_worker(node)
        self.assertEqual(len(set(base.settled(self.cluster).values())), 1)

    def save_as_worker(self, node):
        """Saves an offset under the worker's first owner epoch. A follower forwards the heartbeat
        to the leader, whose build may be the other one."""
        offset = 10 * self.step + node
        report = {"owner_epoch": self.worker.shards["jobs/0"]["owner_epoch"], "offset": offset}
        body = self.worker.body(wait_ms=0, offsets={"jobs/0": report})
        port = self.cluster.workers_ports[node]
        response = self.wait(
            lambda: http_api.send(port, "PUT", self.worker.path, body),
            10,
            f"node {node} serves no worker",
            accept=lambda response: response.status != 503,
        )
        self.assertEqual(response.status, 200, response)
        self.assertEqual(self.stored("third")["jobs", 0], offset)

    def highest_level(self, binary):
        self.make(1)
        self.run_as(binary, 1)
        level = self.levels()["feature_level"]
        self.assertEqual(self.cluster.kill(1, signal.SIGTERM), 0)
        return level

    def wait_finish_rejected(self, reason):
        self.wait(lambda: reason in self.finish().stderr, 10, "no rejection")

    def upgrade_roll_back_and_upgrade(self, old, new):
        old_level, new_level = self.highest_level(old), self.highest_level(new)
        self.assertLessEqual(old_level, new_level, "the previous release is the newer one")
        has_new_level = new_level > old_level

        cluster = self.make(3, SMALL_LOG, workers_base=self.ports.base + worker_api.WORKERS_PORTS)
        cluster.binary = old
        cluster.start()
        cluster.create_topic("jobs", 2)
        self.step, self.random = 0, random.Random(1)
        self.first, self.second = self.classic("first"), self.assigned("second", 2)
        self.worker = worker_api.Member(cluster, "third")
        self.wait(lambda: self.worker.send_heartbeat().get("shards"), 10, "the worker has no shard")
        self.work()

        # An old leader, and a new follower.
        self.run_as(new, 1 + cluster.wait_leader() % 3)
        self.work()
        if has_new_level:
            self.wait_finish_rejected("Upgrade it first")

        # A new leader, and a follower that was rolled back.
        self.run_as(new, 1, 2, 3)
        self.run_as(old, 3)
        self.work()
        if has_new_level:
            self.wait_finish_rejected("The build of node 3")

        # The old build reads the logs and snapshots that the new one has written.
        self.run_as(old, 1, 2)
        self.work()

        self.run_as(new, 1, 2, 3)
        if has_new_level:
            self.check_finish_needs_all_nodes(new)
        self.assertEqual(self.levels()["feature_level"], old_level)
        self.wait(lambda: self.finish().returncode == 0, 10, "the upgrade cannot be finished")
        self.assertEqual(self.levels()["feature_level"], new_level)
        self.work()

        if has_new_level:
            self.check_rollback_is_rejected(old)
        else:
            self.run_as(old, 3)
            self.work()

    def check_finish_needs_all_nodes(self, new):
        for i in self.cluster.ids:
            self.cluster.kill(i)
        self.cluster.spawn(1)
        self.cluster.spawn(2)
        self.wait_finish_rejected("cannot reach node 3")
        self.run_as(new, 3)

    def check_rollback_is_rejected(self, old):
        self.cluster.kill(3, signal.SIGTERM)
        command = [old, "--config", self.cluster.config(3)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=100, check=False)
        self.assertIn("was written by a newer rosterd", done.stderr)
