"""Lost disks and outages. A node whose data directory was emptied gets the state back, has no vote
before that, and never founds a second cluster: R18 (lost disks) and guarantee 1.
"""

import os
import time

from tests.harness import base, groups, timing

# For nodes that must not elect a leader: they try many times while the test watches them.
EAGER = {"raft.election.timeout.ms": timing.SHIPPED_ELECTION_MS}


class Rejoin(base.ClusterTest):
    def commit(self, cluster, group, offset):
        with groups.Coordinator(cluster) as coordinator:
            errors = coordinator.request(lambda c: c.commit(group, {("jobs", 0): offset}))
        self.assertEqual(errors, {("jobs", 0): 0})

    def fill(self, cluster, count):
        cluster.create_topic("jobs", 100)
        with groups.Coordinator(cluster) as coordinator:
            for n in range(count):
                rows = {("jobs", p): n + p for p in range(100)}
                errors = coordinator.request(lambda c, g=f"g{n}", o=rows: c.commit(g, o))
                self.assertEqual(groups.error_of(errors), 0)
        member = self.member(cluster, "members", "m")
        groups.rebalance([member], [("jobs", 0)])

    def shorten_logs(self, cluster):
        """Commits more, and returns whether every log has lost its beginning. That takes two
        snapshots. Any node may be the leader when an emptied one returns."""
        rows = {("jobs", 0): (1, -1, os.urandom(2000).hex())}
        with groups.Coordinator(cluster) as coordinator:
            self.assertEqual(
                coordinator.request(lambda c: c.commit("filler", rows)), {("jobs", 0): 0}
            )
        return all(
            base.log_text(cluster, i).count("raftlog_snapshot_taken") >= 2 for i in cluster.ids
        )

    def assert_no_leader(self, cluster, for_s):
        until = time.monotonic() + for_s
        while time.monotonic() < until:
            self.assertIsNone(cluster.leader())
            time.sleep(0.1)

    def assert_one_bootstrap_each(self, cluster):
        for i in cluster.ids:
            self.assertEqual(base.log_text(cluster, i).count("raftlog_bootstrapped"), 1)

    def assert_equal_replicas(self, cluster):
        self.assertEqual(len(set(base.settled(cluster).values())), 1)
        self.assertEqual(len(cluster.alive()), len(cluster.ids))

    def test_an_emptied_node_gets_the_state_back(self):
        """The node gets the state from the log, or through a snapshot, while the others serve."""
        for threshold, installed in ((67108864, 0), (65536, 1)):
            with self.subTest(snapshot=bool(installed)):
                cluster = self.start(
                    3,
                    {
                        "raft.snapshot.threshold.bytes": threshold,
                        "raft.snapshot.trailing.bytes": 4096,
                    },
                )
                self.fill(cluster, 20 + 150 * installed)
                if installed:
                    self.wait(lambda c=cluster: self.shorten_logs(c), 20, "a log is still whole")
                leader = cluster.wait_leader()
                emptied = next(i for i in cluster.ids if i != leader)
                cluster.kill(emptied)
                cluster.wipe(emptied)
                self.commit(cluster, "meanwhile", 1)
                cluster.restart(emptied)
                self.commit(cluster, "meanwhile", 2)
                self.assert_equal_replicas(cluster)
                stats = base.status(cluster, emptied)
                self.assertEqual(min(1, int(stats["snapshots_installed"])), installed)
                self.assert_one_bootstrap_each(cluster)
                # The node counts towards the majority again: the cluster serves with it while
                # another node is down.
                cluster.kill(leader)
                self.commit(cluster, "meanwhile", 3)
                cluster.stop()

    def test_an_emptied_node_does_not_vote_a_stale_one_in(self):
        """Nodes 1 and 3 have a commit that node 2 has missed. Node 3 loses its disk, and node 1 is
        down. Nodes 2 and 3 are a majority, but must not lead, since the commit would be lost."""
        cluster = self.start(3)
        self.fill(cluster, count=1)
        leader = cluster.wait_leader()
        stale, emptied = [i for i in cluster.ids if i != leader]
        cluster.kill(stale)
        self.commit(cluster, "precious", 42)
        cluster.kill(leader)
        cluster.kill(emptied)
        cluster.wipe(emptied)
        cluster.reconfigure(EAGER)
        cluster.spawn(stale)
        cluster.spawn(emptied)
        self.assert_no_leader(cluster, 4.0)
        cluster.spawn(leader)
        cluster.wait_leader()
        with groups.Coordinator(cluster) as coordinator:
            self.assertEqual(
                coordinator.request(lambda c: c.fetch("precious")), (0, {("jobs", 0): 42})
            )
        self.assert_equal_replicas(cluster)
        self.assert_one_bootstrap_each(cluster)

    def test_emptied_nodes_found_no_second_cluster(self):
        """Two of three nodes lose their disks at once. Nobody leads and nobody bootstraps, however
        long it takes. The node that has the state says for which nodes it waits."""
        cluster = self.start(3)
        self.fill(cluster, count=1)
        for i in cluster.ids:
            cluster.kill(i)
        cluster.reconfigure(EAGER)
        for i in (1, 2):
            cluster.wipe(i)
            cluster.spawn(i)
        self.assert_no_leader(cluster, 2.0)
        cluster.spawn(3)
        self.assert_no_leader(cluster, 3.0)
        self.assert_one_bootstrap_each(cluster)
        for i in (1, 2):
            self.wait_log(cluster, i, "raftlog_waiting")

    def test_outage_of_two_nodes(self):
        """Two of three nodes are down: calls get responses, and none is accepted. When one node
        returns, all groups are served and nothing is missing; the same holds when the other
        returns, too."""
        cluster = self.start(3)
        self.fill(cluster, count=1)
        self.commit(cluster, "before", 1)
        leader = cluster.wait_leader()
        others = [i for i in cluster.ids if i != leader]
        for i in others:
            cluster.kill(i)
        with groups.connect(cluster, leader) as client:
            self.assertNotEqual(client.commit("outage", {("jobs", 0): 5})["jobs", 0], 0)
        for i in others:
            cluster.restart(i)
            self.commit(cluster, "after", i)
            with groups.Coordinator(cluster) as coordinator:
                self.assertEqual(
                    coordinator.request(lambda c: c.fetch("before")), (0, {("jobs", 0): 1})
                )
        self.assert_equal_replicas(cluster)
        self.assert_one_bootstrap_each(cluster)
