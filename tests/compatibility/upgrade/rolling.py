"""The rolling upgrade and the rollback of docs/operations/nodes.md, between any two builds."""

import json
import random
import signal
import subprocess

from tests.compatibility.upgrade.load import JOB, Load, leave_during_a_rebalance
from tests.harness import base, consumers, groups, http_api, worker_api
from tests.harness.lifecycle import LifecycleTest
from tests.harness.programs import rosterctl

SMALL_LOG = {"raft.snapshot.threshold.bytes": 65536, "raft.snapshot.trailing.bytes": 4096}
MESSAGE_BYTES = 128 << 10  # where a leader cuts a message: raftlog/peer/peer_message.h
FILLER_BYTES = 4000
PLACEMENT_LEVEL = 3  # FEATURE_LEVEL_PLACEMENT
REBALANCE_IN_PROGRESS = 27


class UpgradeTest(LifecycleTest):
    def run_as(self, binary, *nodes):
        self.cluster.binary = binary
        for i in nodes:
            if self.cluster.is_alive(i):
                self.assertEqual(self.cluster.kill(i, signal.SIGTERM), 0)
            self.cluster.spawn(i)
            self.wait_probe(i)

    def fill(self):
        """Writes an entry that cannot be compressed."""
        metadata = self.random.randbytes(FILLER_BYTES // 2).hex()
        self.assertEqual(self.commit("filler", {JOB: (1, -1, metadata)}), {0})

    def check_same_state(self):
        """All nodes catch up, and have the same state at one index. The previous release's
        workers never pause, and a follower learns of a commit with the next entry, so the nodes
        need not be there at once."""
        cluster = self.cluster
        hashes = {node: {} for node in cluster.alive()}  # {node: {index: hash}}

        def common_indexes(lowest):
            for node, by_index in hashes.items():
                status = base.status(cluster, node)
                if status["rejoining"] == "0" and int(status["index"]) >= lowest:
                    by_index[status["index"]] = status["state_hash"]
            return set.intersection(*map(set, hashes.values()))

        with self.load.paused:
            cluster.wait_agreed()
            furthest = max(int(base.status(cluster, node)["index"]) for node in hashes)
            indexes = self.wait(
                lambda: common_indexes(furthest),
                20,
                lambda: f"the nodes share no index from {furthest} on: {hashes}",
            )
        for index in indexes:
            self.assertEqual(len({by_index[index] for by_index in hashes.values()}), 1, index)

    def catch_up_as(self, binary, node, *, loses_disk):
        """The node misses several messages' worth of entries, and must get them from the leader."""
        self.assertEqual(self.cluster.kill(node, signal.SIGTERM), 0)
        if loses_disk:
            self.cluster.wipe(node)
        for _ in range(3 * MESSAGE_BYTES // FILLER_BYTES):
            self.fill()
        self.run_as(binary, node)
        self.check_same_state()

    def levels(self):
        return json.loads(self.ctl("upgrade", "status", "-o", "json"))

    def nodes_down(self):
        cluster = http_api.get(self.cluster, self.cluster.wait_leader(), "/v1/cluster").json
        return [node["id"] for node in cluster["nodes"] if not node["up"]]

    def finish(self):
        return rosterctl("-b", self.bootstrap(), "upgrade", "finish")

    def count_snapshots(self):
        return [base.log_text(self.cluster, i).count("raftlog_snapshot_") for i in (1, 2, 3)]

    def force_snapshots(self):
        before = self.count_snapshots()

        def have_all():
            self.fill()
            return all(now > then for now, then in zip(self.count_snapshots(), before))

        self.wait(have_all, 20, "not all nodes have a new snapshot")

    def note_history_length(self, name):
        """Appends the length of a new group's history, after a leave during its rebalance."""
        leave_during_a_rebalance(self.cluster, name)
        history = json.loads(self.ctl("group", "history", name, "-o", "json"))
        self.history_lengths.append(len(history["rebalances"]))

    def join_from_another_cluster(self, name):
        """Imports an offset, from which a worker of a lost cluster continues."""
        export = self.cluster.directory / "export.csv"
        export.write_text("jobs,0,70\n")
        self.ctl("group", "import", name, export, "--execute")
        worker = worker_api.Member(self.cluster, name, former_cluster="lost")
        shards = self.wait(lambda: worker.send_heartbeat().get("shards"), 10, "it has no shard")
        self.assertEqual(shards["jobs/0"]["offset"], 70)
        worker.leave()

    def pass_a_classic_member(self, name, topic):
        """A new target leaves a classic member's partitions alone. Whether it is called back
        depends on the cluster's level, and not on a node's release."""
        member = groups.Member(self.cluster, name, "m", session_ms=600_000).open()
        self.addCleanup(member.close)
        groups.rebalance([member], [("jobs", 0), ("jobs", 1)])
        other = consumers.Member(self.cluster, name, "n", names=[topic])
        self.addCleanup(other.close)
        consumers.settle([other], 2)
        keeps_epoch = self.levels()["feature_level"] >= PLACEMENT_LEVEL
        error = self.call(lambda client: client.heartbeat(name, member.generation, member.id))
        self.assertEqual(error, 0 if keeps_epoch else REBALANCE_IN_PROGRESS)

    def remove_a_named_worker(self, name):
        """From level 3 on, the histories keep its name and the cause, and record the seek."""
        worker = worker_api.Member(self.cluster, name, name="w")
        self.wait(lambda: worker.send_heartbeat().get("shards"), 10, "it has no shard")
        offsets = [{"topic": "jobs", "partition": 0, "offset": 1}]
        seek = {"offsets": offsets, "remove_owner": True, "force": True}
        leader = self.cluster.wait_leader()
        response = http_api.post(self.cluster, leader, f"/v1/groups/{name}/seek", seek)
        self.assertEqual(response.status, 202, response)
        worker.leave()

    def require_a_label(self, name):
        """Older nodes would drop the label, so nothing is stored before level 3."""
        body = {"create": ["a"], "requires": ["gpu"]}
        leader = self.cluster.wait_leader()
        response = http_api.post(self.cluster, leader, f"/v1/topics/{name}/shards", body)
        if self.levels()["feature_level"] < PLACEMENT_LEVEL:
            self.assertEqual(response.status, 400, response)
            return
        self.assertEqual(response.status, 200, response)
        worker = worker_api.Member(self.cluster, name, topics=[name], labels=["gpu"])
        self.wait(lambda: worker.send_heartbeat().get("shards"), 10, "it has no shard")
        worker.leave()

    def work(self):
        """Causes many kinds of records, and a snapshot if the pass has any. The first members must
        notice nothing, and all nodes must come to the same state."""
        self.assertEqual(self.stored("first"), {("jobs", 0): self.step} if self.step else {})
        self.step += 1
        name = f"step{self.step}"
        self.cluster.create_topic(name, 2)
        self.ctl("shard", "end", name, "0=5")
        self.classic(name)
        self.note_history_length(name + "-left")
        self.join_from_another_cluster(name + "-moved")
        self.pass_a_classic_member(name + "-mixed", name)
        self.remove_a_named_worker(name + "-removed")
        self.require_a_label(name + "-labelled")
        if self.takes_snapshots:
            self.force_snapshots()
        self.assigned(name + "-assigned", 2).leave()
        self.assertEqual(self.commit("first", {("jobs", 0): self.step}, *self.first), {0})
        history = list(self.second.history)
        self.wait(lambda: self.second.send_heartbeat() == 0, 10, "no heartbeat is accepted")
        self.assertEqual(
            {what for _, what, _ in self.second.history[len(history) :]} - {"numbers"}, set()
        )
        for node in self.cluster.ids:
            self.save_as_worker(node)
        self.check_same_state()
        self.wait_healthy()

    def wait_healthy(self):
        """That needs each node to understand the status of the others."""
        self.wait(
            lambda: rosterctl("-b", self.bootstrap(), "cluster", "health"),
            10,
            "the cluster is not healthy",
            accept=lambda done: done.returncode == 0,
        )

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

    def start_clients_and_nodes(self, binary, takes_snapshots):
        self.takes_snapshots = takes_snapshots
        settings = SMALL_LOG if takes_snapshots else {}
        cluster = self.make(3, settings, workers_base=self.ports.base + worker_api.WORKERS_PORTS)
        cluster.binary = binary
        cluster.start()
        cluster.create_topic("jobs", 2)
        self.step, self.random = 0, random.Random(1)
        self.first, self.second = self.classic("first"), self.assigned("second", 2)
        self.worker = worker_api.Member(cluster, "third")
        self.wait(lambda: self.worker.send_heartbeat().get("shards"), 10, "the worker has no shard")
        self.history_lengths = []
        self.load = Load(self)
        self.load.start()
        self.addCleanup(self.load.ending.set)

    def check_load(self):
        self.load.stop()
        self.assertTrue(self.load.acknowledged)
        stored = {group: self.stored(group).get(JOB) for group in self.load.acknowledged}
        self.assertEqual(stored, self.load.acknowledged)

    def upgrade_roll_back_and_upgrade(self, old, new, takes_snapshots=True):
        """Without snapshots, each start replays the whole log, whichever release has written it."""
        old_level, new_level = self.highest_level(old), self.highest_level(new)
        self.assertLessEqual(old_level, new_level, "the previous release is the newer one")
        has_new_level = new_level > old_level

        self.start_clients_and_nodes(old, takes_snapshots)
        self.work()

        # An old leader, and a new follower.
        follower = 1 + self.cluster.wait_leader() % 3
        self.catch_up_as(new, follower, loses_disk=False)
        self.catch_up_as(new, follower, loses_disk=True)
        self.work()
        if has_new_level:
            self.wait_finish_rejected("Upgrade it first")

        # A new leader, and a follower that was rolled back.
        self.run_as(new, 1, 2, 3)
        self.catch_up_as(old, 3, loses_disk=False)
        self.catch_up_as(old, 3, loses_disk=True)
        self.work()
        if has_new_level:
            self.wait_finish_rejected("The build of node 3")

        # The old build reads the logs and snapshots that the new one has written.
        self.run_as(old, 1, 2)
        self.work()

        self.run_as(new, 1, 2, 3)
        if has_new_level:
            with self.load.paused:
                self.check_finish_needs_all_nodes(new)
        self.assertEqual(self.levels()["feature_level"], old_level)
        self.wait(lambda: self.finish().returncode == 0, 10, "the upgrade cannot be finished")
        self.assertEqual(self.levels()["feature_level"], new_level)
        self.work()

        # A start replays entries of both levels. If the level is the same, a rollback is possible.
        self.run_as(new if has_new_level else old, 3)
        self.work()
        self.check_load()
        if not takes_snapshots:
            self.assertEqual(self.count_snapshots(), [0, 0, 0])
        if has_new_level:
            self.check_rollback_is_rejected(old)

    def check_finish_needs_all_nodes(self, new):
        # A node that has just been stopped may be about to be rolled back.
        follower = 1 + self.cluster.wait_leader() % 3
        self.assertEqual(self.cluster.kill(follower, signal.SIGTERM), 0)
        self.wait(
            lambda: self.nodes_down() == [follower],
            10,
            "the node is not shown as down",
        )
        self.assertNotEqual(self.finish().returncode, 0)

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
