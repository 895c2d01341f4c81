"""An acknowledged commit is never lost (guarantee 1, [durable commits]), in clusters of one, three
and five nodes. Also the orderly end of a node.
"""

import os
import signal
import threading
import time

from tests.harness import base, groups, timing

PARTITIONS = 16


class Committer(threading.Thread):
    """Commits rising offsets for a group of its own, one after the other, and remembers which of
    them were acknowledged."""

    def __init__(self, cluster, group):
        super().__init__(daemon=True)
        self.cluster, self.group = cluster, group
        self.sent, self.acked = {}, {}
        self.errors = set()
        self.stopping = threading.Event()
        self.offset = 0

    def run(self):
        with groups.Coordinator(self.cluster) as coordinator:
            while not self.stopping.is_set():
                self.offset += 1
                where = "jobs", self.offset % PARTITIONS
                self.sent[where] = self.offset
                try:
                    if coordinator.client is None and not coordinator.find():
                        time.sleep(0.02)
                        continue
                    error = coordinator.client.commit(self.group, {where: self.offset})[where]
                except OSError:
                    coordinator.close()
                    continue
                if error == 0:
                    self.acked[where] = self.offset
                else:
                    self.errors.add(error)
                    coordinator.close()


def lost(cluster, committers):
    """Returns acknowledged commits that are missing, and offsets that nobody has committed."""
    wrong = []
    with groups.Coordinator(cluster) as coordinator:
        for committer in committers:
            error, found = coordinator.request(lambda c, g=committer.group: c.fetch(g))
            assert error == 0, error
            for where, acked in committer.acked.items():
                if not acked <= found.get(where, -1) <= committer.sent[where]:
                    wrong.append((committer.group, where, acked, found.get(where)))
    return wrong


class Durability(base.ClusterTest):
    def test_kill_of_all_nodes_loses_no_acknowledged_commit(self):
        """[durable commits] [coordinator change] All nodes are killed under load, repeatedly. Every
        acknowledged offset is still there."""
        cluster = self.start(3)
        cluster.create_topic("jobs", PARTITIONS)
        for turn in range(3):
            committers = [Committer(cluster, f"g{turn}-{n}") for n in range(4)]
            for committer in committers:
                committer.start()
            time.sleep(1.0)
            self.wait(
                lambda: sum(len(c.acked) for c in committers) > 20, 5, "too little was acknowledged"
            )
            for i in cluster.ids:
                os.kill(cluster.pid(i), signal.SIGKILL)
            for i in cluster.ids:
                cluster.processes[i].wait()
            for committer in committers:
                committer.stopping.set()
            cluster.start()
            for committer in committers:
                committer.join()
            self.assertEqual(lost(cluster, committers), [])
        self.assertEqual(len(set(base.settled(cluster).values())), 1)

    def test_one_three_and_five_nodes(self):
        """Clusters of each size form, serve, and still have everything after all nodes were
        killed."""
        for n in (1, 3, 5):
            with self.subTest(nodes=n):
                cluster = self.start(n)
                cluster.create_topic("jobs", PARTITIONS)
                member = self.member(cluster, "g", "m")
                self.assertEqual(groups.rebalance([member], [("jobs", 0), ("jobs", 1)]), 1)
                self.assertEqual(member.commit({("jobs", 0): 7}), {("jobs", 0): 0})
                member.close()
                for i in cluster.ids:
                    cluster.kill(i)
                cluster.start()
                with groups.Coordinator(cluster) as coordinator:
                    self.assertEqual(
                        coordinator.request(lambda c: c.fetch("g")), (0, {("jobs", 0): 7})
                    )
                    # The member and its generation survive as well.
                    self.assertEqual(coordinator.request(member.send_heartbeat), 0)
                    self.assertEqual(coordinator.request(lambda c: c.create_topic("jobs", 1)), 36)
                for i in cluster.ids:
                    self.assertEqual(cluster.kill(i, signal.SIGTERM), 0)


class OrderlyEnd(base.ClusterTest):
    def park(self, cluster):
        """Makes a member whose JoinGroup waits for the rest of its group, and one whose SyncGroup
        waits for the group's leader."""
        pair = [self.member(cluster, "joining", name, rebalance_ms=60_000) for name in "ab"]
        groups.rebalance(pair, [("jobs", 0), ("jobs", 1)])
        # when the group's leader joins again, it waits for all members
        joining = next(m for m in pair if m.is_leader())
        joining.join_begin()
        others = [self.member(cluster, "syncing", name, rebalance_ms=60_000) for name in "ab"]
        for member in others:
            member.obtain_id()
        for member in others:
            member.join_begin()
        for member in others:
            self.assertEqual(member.join_end(), 0)
        syncing = next(m for m in others if not m.is_leader())
        syncing.sync_begin()
        self.wait_delayed(cluster, cluster.wait_leader(), 2)
        return joining, syncing

    def test_term_of_the_leader(self):
        """After SIGTERM the node transfers leadership within a second and responds to waiting
        calls. Commits in flight get responses or their outcome is unknown, but no acknowledged one
        is lost. The exit status is 0."""
        cluster = self.start(3)
        cluster.create_topic("jobs", PARTITIONS)
        leader = cluster.wait_leader()
        joining, syncing = self.park(cluster)
        with groups.connect(cluster, leader) as client:
            for offset in range(1, 41):
                client.commit_begin("g", {("jobs", 0): offset})
            began = time.monotonic()
            cluster.processes[leader].send_signal(signal.SIGTERM)
            responded = self.read_commits(client, 40)
        self.assertIn(joining.join_end(), groups.RETRIABLE)
        self.assertIn(syncing.sync_end(), groups.RETRIABLE)
        following = cluster.wait_leader(5, other_than=leader)
        timing.at_most(self, "handover", time.monotonic() - began, 1)
        self.assertEqual(cluster.processes[leader].wait(15), 0)
        # An election would also take less than a second, so the log must show the handover.
        self.assertIn("leadership_transferred success=1", base.log_text(cluster, leader))
        with groups.connect(cluster, following) as client:
            error, found = client.fetch("g")
        self.assertEqual(error, 0)
        acked = [offset for offset, error in responded if error == 0]
        self.assertGreaterEqual(found.get(("jobs", 0), 0), max(acked, default=0))
        self.assertEqual({error for _, error in responded} - {0, *groups.RETRIABLE}, set())

    @staticmethod
    def read_commits(client, count):
        """Returns (offset, error) for each response that came before the connection ended."""
        responded = []
        try:
            for offset in range(1, count + 1):
                responded.append((offset, client.commit_end()["jobs", 0]))
        except OSError:
            pass
        return responded

    def test_term_of_a_lone_node(self):
        """There is no other node that could lead. The node responds to waiting calls and ends with
        status 0 within seconds."""
        cluster = self.start(1)
        cluster.create_topic("jobs", PARTITIONS)
        joining, syncing = self.park(cluster)
        began = time.monotonic()
        cluster.processes[1].send_signal(signal.SIGTERM)
        self.assertIn(joining.join_end(), groups.RETRIABLE)
        self.assertIn(syncing.sync_end(), groups.RETRIABLE)
        self.assertEqual(cluster.processes[1].wait(10), 0)
        timing.at_most(self, "end of a lone node", time.monotonic() - began, 3)

    def test_term_of_a_follower(self):
        """Nobody notices the end of a follower: the leader stays, and there are no errors."""
        cluster = self.start(3)
        cluster.create_topic("jobs", PARTITIONS)
        leader = cluster.wait_leader()
        follower = next(i for i in cluster.ids if i != leader)
        with groups.connect(cluster, leader) as client:
            self.assertEqual(cluster.kill(follower, signal.SIGTERM), 0)
            self.assertEqual(client.commit("g", {("jobs", 0): 1}), {("jobs", 0): 0})
        self.assertEqual(cluster.wait_leader(), leader)
