"""A cluster changes its nodes: R23 (configuration epochs). Crashes in each phase are the work of
tests/simulation/cluster and of tests/stress/test_faults.py.
"""

import json
import subprocess
import urllib.error

from tests.harness import base, groups, membership, timing
from tests.harness.programs import ROSTERCTL, ROSTERD

SETTINGS = {
    **base.QUICK,
    "raft.snapshot.threshold.bytes": 65536,
    "raft.snapshot.trailing.bytes": 4096,
    "shutdown.linger.ms": 0,
    "raft.election.timeout.ms": timing.ELECTION_MS,
}
PARTITIONS = [("jobs", p) for p in range(100)]


class ConfigEpochs(base.ClusterTest):
    def form(self, n, count=1):
        """Starts n nodes with [count] groups of offsets."""
        self.cluster = membership.DynamicCluster(
            n, ROSTERD, self.ports.base, ROSTERCTL, settings=SETTINGS, keep=True
        )
        self.cluster.expected_exits = {0, -9}
        self.clusters.append(self.cluster)
        self.cluster.start()
        self.cluster.create_topic("jobs", len(PARTITIONS))
        self.committed = {}
        self.commit(count)
        self.cluster.wait_voters(self.cluster.ids)
        return self.cluster

    def commit(self, count=1):
        with groups.Coordinator(self.cluster) as coordinator:
            for n in range(len(self.committed), len(self.committed) + count):
                rows = {place: n + place[1] for place in PARTITIONS}
                self.wait(
                    lambda g=f"g{n}", o=rows: (
                        groups.error_of(coordinator.request(lambda c: c.commit(g, o))) == 0
                    ),
                    15,
                    "no commit",
                )
                self.committed[f"g{n}"] = rows

    def assert_all_is_there(self):
        self.commit()
        with groups.Coordinator(self.cluster) as coordinator:
            for group, rows in self.committed.items():
                self.assertEqual(coordinator.request(lambda c, g=group: c.fetch(g)), (0, rows))

    def assert_nodes(self, ids):
        """They vote, have equal states, and are the brokers that clients see."""

        def brokers():
            with self.cluster.connect(ids[0], timeout_s=60) as connection:
                return sorted(connection.metadata([])["brokers"])

        self.cluster.wait_voters(ids)
        self.wait(lambda: brokers() == ids, 10, "Metadata names other nodes")
        self.assertEqual(len(set(base.settled(self.cluster, ids).values())), 1)

    def launch(self, *ids, **more):
        for i in ids:
            self.cluster.prepare(i, **more)
            self.cluster.spawn(i)

    def lose(self, i):
        self.cluster.kill(i)
        self.cluster.wipe(i)

    def assert_no_start(self, i, phrase, **more):
        self.launch(i, **more)
        self.wait(lambda: not self.cluster.is_alive(i), 10, "the node runs")
        self.assertIn(phrase, base.log_text(self.cluster, i).splitlines()[-1])

    def assert_rejected(self, phrase, *command):
        self.assertIn(phrase, self.cluster.ctl(*command, status=1)[1])

    def test_one_node_grows_to_three_and_loses_its_disk(self):
        cluster = self.form(1, count=170)
        self.assert_rejected("has no peer port", "add", 2, 3)
        self.wait(lambda: "snapshot_taken" in base.log_text(cluster, 1), 10, "no snapshot")
        cluster.kill(1)
        self.assert_no_start(1, "rosterctl cluster add", named=[1, 2, 3])
        self.launch(1, named=[1, 2, 3], strict=False)
        self.launch(2, 3, named=[1, 2, 3])
        self.assert_rejected("two nodes", "add", 2)
        self.assertIn(
            "cluster.nodes=" + cluster.settings["cluster.nodes"], cluster.ctl("add", 2, 3)[0]
        )
        self.lose(1)
        self.assert_all_is_there()
        self.launch(1, named=[1, 2, 3])
        self.assert_nodes([1, 2, 3])
        cluster.kill(2)
        self.assert_all_is_there()
        self.assert_no_start(2, "rosterctl cluster remove", named=[2])
        self.assert_no_start(2, "rosterctl cluster add", named=[1, 2, 3, 4])
        self.launch(2, named=[2, 3])
        self.assert_nodes([1, 2, 3])

    def test_three_five_three_five_one(self):
        cluster = self.form(3)
        self.launch(4, 5, named=[1, 2, 3, 4, 5])
        for process in [cluster.begin("add", 4), cluster.begin("add", 5)]:
            self.assertEqual((process.communicate()[1], process.returncode), ("", 0))
        self.assert_nodes([1, 2, 3, 4, 5])
        epoch = cluster.view(1)["config_epoch"]
        cluster.ctl("add", 1, 4, 5)
        cluster.ctl("remove", 6)
        self.assertEqual(cluster.view(1)["config_epoch"], epoch)
        self.assertEqual(cluster.ctl("transfer", 5)[0], "Node 5 leads.\n")
        self.assertIn(" leading term=", base.log_text(cluster, 5))
        cluster.ctl("remove", 4, 5)
        self.assert_nodes([1, 2, 3])
        self.wait(
            lambda: (cluster.view(5) or {}).get("leader_id") in (1, 2, 3),
            10,
            "a removed node cannot name the leader",
        )
        with self.assertRaises(urllib.error.HTTPError) as probe:
            membership.OPENER.open(f"http://127.0.0.1:{cluster.admin_ports[5]}/readyz")
        self.assertRegex(probe.exception.read(), b"does not belong.*cluster replace")
        self.assert_rejected("does not belong", "transfer", 5)
        self.lose(4)
        self.commit()
        cluster.spawn(4)
        cluster.ctl("add", 4, 5)
        self.assert_rejected("No node would be left", "remove", 1, 2, 3, 4, 5)
        self.assert_rejected("at most 9 nodes", "add", 6, 7, 8, 9, 10)
        self.assertIn("Node 4 is the only node", cluster.ctl("remove", 1, 2, 3, 5)[0])
        for i in cluster.ids:
            cluster.kill(i)
        self.launch(4, named=[4])
        self.assert_all_is_there()
        self.assert_nodes([4])

    def test_two_of_five_lose_their_disks(self):
        cluster = self.form(5)
        for i in 4, 5:
            self.lose(i)
        for i in 4, 5:
            cluster.spawn(i)
        for i in 4, 5:
            cluster.ctl("replace", i, i)
        self.assert_nodes([1, 2, 3, 4, 5])
        self.assert_all_is_there()

    def test_a_replacement_at_another_address_connects_before_the_first_change(self):
        """It has its control and Raft connections, so no hello follows the change."""

        def is_connected(i):
            sockets = subprocess.check_output(
                ["ss", "-tnp", "state", "established", "dst", f"127.0.0.1:{cluster.peer_ports[i]}"],
                text=True,
            )
            return sum(f"pid={cluster.pid(3)}," in line for line in sockets.splitlines()) >= 2

        cluster = self.form(3)
        self.lose(3)
        self.commit()
        self.launch(3, named=[1, 2, 3], place=6)
        self.wait(lambda: is_connected(1) and is_connected(2), 10, "node 3 does not connect")
        cluster.ctl("replace", 3, 3)
        self.assert_nodes([1, 2, 3])

    def test_dead_nodes_are_replaced_and_a_lost_majority_is_recovered(self):
        cluster = self.form(3)
        self.lose(3)
        self.launch(3, named=[1, 2, 3], place=6)
        cluster.ctl("replace", 3, 3)
        self.assert_nodes([1, 2, 3])
        cluster.kill(2)
        self.assert_rejected("are down: 2", "remove", 1, 3)
        self.launch(70, named=[1, 3, 70], place=7)
        self.assert_rejected("Node 22 does not belong", "replace", 22, 70)
        cluster.ctl("replace", 2, 70)
        cluster.spawn(2)
        self.wait(lambda: "nodes=1,3,70" in base.log_text(cluster, 2), 10, "it does not learn")
        self.assert_nodes([1, 3, 70])
        cluster.kill(1)
        self.assert_all_is_there()
        cluster.kill(3)
        cluster.kill(2)
        shown = self.wait(self.own_views, 10, "node 70 is not asked")
        self.assertEqual([i for i, own in shown.items() if own], [70])
        self.assertGreater(shown[70]["disk_free_bytes"], 0)
        self.recover(70)
        self.launch(8, named=[1, 8, 70])
        cluster.ctl("add", 8)
        self.assert_nodes([1, 8, 70])
        self.assert_all_is_there()

    def recover(self, survivor):
        """Forms a new cluster with node 1, from a log whose closing entries are not applied."""
        cluster = self.cluster
        cluster.kill(survivor)
        cluster.spawn(survivor)
        self.wait(lambda: cluster.view(survivor), 10, "it does not start")
        nodes = ",".join(f"127.0.0.1:{cluster.admin_ports[i]}" for i in (1, survivor))
        command = subprocess.Popen(
            [ROSTERCTL, "-b", nodes, "cluster", "recover", cluster.directory / "saved"],
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        self.addCleanup(command.kill)
        line = next(line for line in command.stdout if "cluster.id=" in line)
        cluster.settings["cluster.id"] = line.split("=")[1].strip()
        cluster.kill(survivor)
        self.launch(1, survivor, named=[1, survivor])
        output = command.communicate(timeout=300)[0]
        self.assertEqual(command.returncode, 0, output)

    def own_views(self):
        """What the nodes say of themselves while there is no majority."""
        out, _ = self.cluster.ctl("status", "-o", "json", status=3, timeout_s=1)
        shown = {node["id"]: node["own"] for node in json.loads(out)["nodes"]} if out else {}
        return any(shown.values()) and shown

    def test_a_node_with_the_log_of_another_cluster_stays_out(self):
        cluster = self.form(3)
        cluster.kill(2)
        self.launch(2, named=[1, 2], strict=False)  # the list may come before the change
        cluster.wait_voters([1, 2, 3])
        cluster.ctl("remove", 3, "--force")
        self.lose(3)
        self.launch(3, named=[3])
        self.wait(lambda: (cluster.view(3) or {}).get("leader_id"), 10, "it forms no cluster")
        cluster.kill(3)
        self.launch(3, named=[1, 2, 3], strict=False)
        self.wait(lambda: "other-cluster" in base.log_text(cluster, 3), 10, "it is not rejected")
        self.assertEqual(self.wait(lambda: cluster.view(3), 10, "no view")["config_epoch"], 0)
