"""Clusters of real nodes: they start, are killed, stall and hand leadership over."""

import os
import random
import signal
import socket
import time

from tests.harness.timing import wait_until
from tests.integration.raftlog.cases import EAGER, PEER_PORT, Case, acked_ids

NAMES = {1: "1", 3: "1,2,3", 5: "1,2,3,4,5"}


class NodesTest(Case):
    def test_kill_loops(self):
        random.seed(os.environ.get("SEED", "1"))
        rounds = int(os.environ.get("ROUNDS", "8"))
        with self.nodes(
            3, "acks=1", "load=20", "size=200", "threshold=400000", "trailing=60000", EAGER
        ) as nodes:
            nodes.start()
            nodes.wait_leader()
            for _ in range(rounds):
                time.sleep(random.uniform(0.3, 1.0))
                victims = random.choice(
                    [
                        [nodes.wait_leader().number],
                        [1],
                        [2],
                        [3],
                        random.sample([1, 2, 3], 2),
                        [1, 2, 3],
                    ]
                )
                for number in victims:
                    nodes[number].kill()
                time.sleep(random.uniform(0, 0.8))
                nodes.start()
                nodes.wait_leader()
            wait_until(
                lambda: len(acked_ids(nodes)) > 1000, 20, "expected: enough acknowledgements"
            )
            self.assertGreater(self.check_all_there(nodes), 1000)
            self.check_logs(nodes, 3)

    def test_slow_start_bootstraps_once(self):
        """Nodes that start one after the other form one cluster, although some are killed in
        between."""
        with self.nodes(5, EAGER) as nodes:
            for number in (1, 2, 3, 4):
                nodes[number].start()
            time.sleep(0.5)
            self.assertFalse(any(node.status()["term"] for node in nodes.alive()))
            nodes[2].kill()
            nodes[5].start()
            nodes[2].start()
            nodes.wait_leader()
            nodes.wait_equal(count=5)
            self.check_logs(nodes, 5)

    def test_other_nodes_than_before(self):
        """A node whose configuration names other nodes than its log must not start: new nodes
        would be up and hold nothing."""
        for before, after in ((1, 3), (3, 1), (3, 5)):
            with self.nodes(5) as nodes:
                for number in range(1, before + 1):
                    nodes.configure(number, before)
                    nodes[number].start()
                self.commit(nodes, 7)
                for node in nodes.alive():
                    node.kill()
                nodes.configure(1, after)
                nodes[1].start()
                self.assertEqual(nodes[1].wait_end(), 69)
                self.assertRegex(
                    nodes[1].log(),
                    "whose nodes are "
                    f"{NAMES[before]}, but the configuration names the nodes "
                    f"{NAMES[after]};.* restore the previous list",
                )
                for number in range(1, before + 1):
                    nodes.configure(number, before)
                    nodes[number].start(EAGER)
                nodes.wait_leader()
                nodes.wait_equal(count=before)
                self.assertEqual(nodes[1].ids(), [7])

    def test_kills_while_starting(self):
        """Nodes are killed repeatedly while they bootstrap, and while one of them rejoins."""
        random.seed(os.environ.get("SEED", "1"))
        with self.nodes(3) as nodes:
            for _ in range(15):
                nodes.start()
                time.sleep(random.uniform(0, 0.15))
                for number in random.sample([1, 2, 3], random.randint(1, 3)):
                    nodes[number].kill()
            nodes.start()
            leader = nodes.wait_leader()
            leader.send("load 5 100")
            wait_until(lambda: leader.status()["index"] > 3000, 20, "expected: a log")
            leader.send("load 0 100")
            victim = nodes[leader.number % 3 + 1]
            victim.kill()
            victim.wipe()
            for _ in range(10):
                victim.start()
                time.sleep(random.uniform(0, 0.4))
                victim.kill()
            nodes.start()
            nodes.wait_leader()
            self.check_all_there(nodes)
            self.assertGreater(len(nodes[victim.number].ids()), 3000)

    def test_snapshot_install_under_load(self):
        with self.nodes(3, "acks=1", "threshold=2000000", "trailing=100000") as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            away = nodes[leader.number % 3 + 1]
            away.kill()
            leader.send("load 50 500")
            # The log loses its beginning only when the second snapshot is on the disk.
            wait_until(lambda: leader.status()["taken"] >= 3, 20, "expected: three snapshots")
            away.start()
            wait_until(lambda: away.status()["installed"] >= 1, 20, "expected: an install")
            self.assertGreaterEqual(away.status()["reading_iterations"], 5)
            self.check_all_there(nodes)
            self.check_logs(nodes, 3)

    def test_a_backlog_takes_many_iterations(self):
        """G13 (apply budget): an entry has 100 proposals, and five entries use it up. Each message
        that comes meanwhile has one more applied, so the exact counts are
        in test_apply_budget.c."""
        with self.nodes(3) as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            leader.send("load 100 8")
            wait_until(lambda: leader.status()["count"] > 30_000, 20, "expected: a log")
            leader.send("load 0 8")
            count = nodes.wait_equal()["count"]
            for restarted in ([nodes[leader.number % 3 + 1]], nodes.alive()):
                for node in restarted:
                    node.kill()
                nodes.start(EAGER)
                wait_until(
                    lambda: all(node.status()["count"] >= count for node in nodes.alive()),
                    20,
                    "expected: the whole log",
                )
                for node in restarted:
                    self.assertGreater(node.status()["applying_iterations"], 10)

    def test_old_entries_come_from_the_disk(self):
        """A new leader sends a closed and an open file of entries that it has shed."""
        with self.nodes(3, "acks=1", "noise=1", "size=300000") as nodes:
            nodes.start()
            first = nodes.wait_leader()
            away, second = (nodes[(first.number + i) % 3 + 1] for i in (0, 1))
            self.commit(nodes, 1)
            away.kill()
            for number in range(2, 41):
                first.request(f"propose {number}", "proposed 0")
            wait_until(lambda: 40 in second.ids(), 20, "expected: 12 MB of entries")
            first.kill()
            away.start()
            wait_until(lambda: 40 in away.ids(), 20, "expected: them on the node that was away")
            self.assertIn("raftlog_entries_read", second.log())
            first.start()
            self.assertEqual(self.check_all_there(nodes), 40)
            self.check_logs(nodes, 3)

    def test_diverged_node_stops(self):
        with self.nodes(3, "acks=1") as nodes:
            nodes[1].start()
            nodes[2].start()
            nodes[3].start("diverge_at=100")
            leader = nodes.wait_leader()
            if leader.number == 3:
                leader.request("transfer 30000", "transferred 1")
            nodes.wait_leader(other_than=3).send("load 1 100")
            self.assertEqual(nodes[3].wait_end(), 70)
            self.assertIn("raftlog_state_diverged", nodes[3].log())
            self.assertTrue(nodes[1].is_alive() and nodes[2].is_alive())

    def test_transfer(self):
        with self.nodes(3, "acks=1", "load=20", "size=100") as nodes:
            nodes.start()
            for _ in range(5):
                leader = nodes.wait_leader()
                time.sleep(0.5)
                leader.request("transfer 30000", "transferred 1")
                nodes.wait_leader(other_than=leader.number)
            self.check_all_there(nodes)
            self.check_logs(nodes, 3)

    def test_closing(self):
        """The log is closed under load, while the node waits for others, and when it cannot be
        opened at all."""
        with self.nodes(3, "load=20", "size=100", EAGER) as nodes:
            nodes[1].start()
            nodes[1].request("status", "^status")
            nodes[1].send("quit")
            self.assertEqual(nodes[1].wait_end(), 0)
            nodes.start()
            nodes.wait_leader()
            time.sleep(1)
            for node in nodes.alive():
                node.send("quit")
            for node in nodes.all.values():
                self.assertEqual(node.wait_end(), 0)
            with socket.create_server(("127.0.0.1", PEER_PORT + 1)):
                nodes[1].start()
                self.assertEqual(nodes[1].wait_end(), 69)
            self.assertIn("cannot listen", nodes[1].log())
            self.check_logs(nodes, 3)

    def test_frozen_leader(self):
        """A leader that stood still gives up when it hears of its successor."""
        with self.nodes(3, "acks=1", "load=5") as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            leader.kill(signal.SIGSTOP)
            nodes.wait_leader(other_than=leader.number)
            since = len(leader.lines)
            leader.kill(signal.SIGCONT)
            leader.wait_line("^deposed", since)
            nodes.wait_leader()
            self.check_all_there(nodes)
            self.check_logs(nodes, 3)

    def test_frozen_leader_without_rivals(self):
        """No other node was elected, so it goes on leading. Noticing that it stood still is the
        task of the log's user, R9 (frozen leader)."""
        with self.nodes(1, "acks=1", "load=5", EAGER) as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            since = len(leader.lines)
            leader.kill(signal.SIGSTOP)
            time.sleep(1)
            leader.kill(signal.SIGCONT)
            acks = len(leader.acks)
            wait_until(
                lambda: len(leader.acks) > acks, 10, "expected: acknowledgements after the pause"
            )
            self.assertNotIn("deposed", [text for _, text in leader.lines[since:]])
            self.check_all_there(nodes)
