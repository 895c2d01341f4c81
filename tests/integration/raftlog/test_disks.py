"""Real nodes whose disks are emptied, fail, are full, or have lost something."""

import os
import pathlib
import re
import shutil
import subprocess
import time

from tests.harness.timing import wait_until
from tests.integration.raftlog.cases import EAGER, Case


class DisksTest(Case):
    def test_emptied_disk_rejoins(self):
        with self.nodes(
            3, "acks=1", "load=10", "size=100", "threshold=300000", "trailing=50000", EAGER
        ) as nodes:
            nodes.start()
            for number in (2, nodes.wait_leader().number):
                leader = nodes.wait_leader()
                wait_until(
                    lambda node=leader: node.status()["taken"] > 0, 20, "expected: a snapshot"
                )
                nodes[number].kill()
                nodes[number].wipe()
                nodes[number].start()
                nodes.wait_leader()
                wait_until(
                    lambda n=number: (
                        nodes[n].status()["count"] > 0 and not nodes[n].status()["rejoining"]
                    ),
                    20,
                    "expected: the rejoin",
                )
                self.assertIn("raftlog_rejoined", nodes[number].log())
            self.check_all_there(nodes)
            self.check_logs(nodes, 3)

    def test_emptied_disk_rejoins_by_a_long_log(self):
        """The log arrives in several messages. The node must not vote before the last of them."""
        with self.nodes(3, "acks=1") as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            leader.send("load 1 16")
            wait_until(lambda: leader.status()["index"] > 5000, 20, "expected: a long log")
            victim = nodes[leader.number % 3 + 1]
            victim.kill()
            victim.wipe()
            victim.start()
            wait_until(lambda: "raftlog_rejoined" in victim.log(), 20, "expected: the rejoin")
            last = int(re.search(r"raftlog_rejoined last_index=(\d+)", victim.log()).group(1))
            self.assertGreater(last, 5000)
            self.check_all_there(nodes)
            self.check_logs(nodes, 3)

    def test_emptied_disk_does_not_start_alone(self):
        """The node has lost its disk, and another node is down. It waits, and never bootstraps
        again."""
        with self.nodes(3) as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            self.commit(nodes, 7)
            others = [n for n in (1, 2, 3) if n != leader.number]
            for number in (1, 2, 3):
                nodes[number].kill()
            nodes[others[0]].wipe()
            nodes[others[0]].start(EAGER)
            nodes[others[1]].start(EAGER)
            time.sleep(2)
            self.assertFalse(any(node.status()["elected"] for node in nodes.alive()))
            leader.start()
            nodes.wait_leader()
            nodes.wait_equal(count=3)
            self.assertEqual(nodes[others[0]].ids(), [7])
            self.check_logs(nodes, 3)

    def test_two_emptied_disks_wait_for_the_operator(self):
        """Several nodes have lost their disks. They wait for each other until one gets a copy of
        the data that is left (startup.h)."""
        with self.nodes(3) as nodes:
            nodes.start()
            self.commit(nodes, 7)
            for number in (1, 2, 3):
                nodes[number].kill()
            nodes[2].wipe()
            nodes[3].wipe()
            nodes.start(EAGER)
            wait_until(lambda: "raftlog_waiting" in nodes[2].log(), 20, "expected: the wait")
            time.sleep(2)
            self.assertFalse(any(node.status()["elected"] for node in nodes.alive()))
            for number in (1, 2, 3):
                nodes[number].kill()
            nodes[2].wipe()
            shutil.copytree(nodes[1].data, nodes[2].data)
            os.unlink(os.path.join(nodes[2].data, "identity"))
            nodes.start()
            wait_until(
                lambda: "raftlog_rejoined" in nodes[3].log(),
                20,
                "expected: the rejoin of the third",
            )
            self.commit(nodes, 8)
            self.assertEqual(nodes[3].ids(), [7, 8])
            self.check_logs(nodes, 3)

    def test_lost_end_is_noticed(self):
        """R18 (lost disks): a peer knows that the node's log was longer. The node does not vote."""
        with self.nodes(3, "acks=1") as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            victim = nodes[leader.number % 3 + 1]
            victim.request("status", "^status")
            backup = victim.data + ".old"
            self.commit(nodes, 1)
            victim.kill()
            subprocess.run(["cp", "-a", victim.data, backup], check=True)
            victim.start()
            leader.send("load 5 100")
            wait_until(lambda: victim.status()["count"] > 100, 20, "expected: a longer log")
            leader.send("load 0 100")
            time.sleep(0.5)
            nodes.wait_equal(count=3)
            time.sleep(2.5)  # the leader looks once a second
            victim.kill()
            victim.wipe()
            os.rename(backup, victim.data)
            victim.start()
            self.assertEqual(victim.wait_end(), 70)
            self.assertIn("raftlog_entries_lost", victim.log())
            victim.start()
            wait_until(lambda: "raftlog_rejoined" in victim.log(), 20, "expected: the rejoin")
            self.check_all_there(nodes)

    def test_failed_append_ends_the_process(self):
        """S3 (follower's failed write): when a write to the log fails, the node ends before any
        later write is done."""
        with self.nodes(3, "acks=1") as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            for victim in (nodes[leader.number % 3 + 1], leader):
                nodes.wait_leader().send("load 100 2000")
                # New segments have 8 MiB, so the next one cannot be allocated.
                subprocess.run(
                    ["prlimit", f"--pid={victim.process.pid}", "--fsize=4000000"], check=True
                )
                self.assertEqual(victim.wait_end(), 70)
                self.assertIn("raftlog_stopped", victim.log())
                self.assertRegex(victim.log(), "error='(a write to the log|writing)")
                time.sleep(0.5)
                victim.start()
                nodes.wait_leader()
            self.check_all_there(nodes)

    def test_full_disk_hands_leadership_away(self):
        with self.nodes(3) as nodes:
            nodes[1].start()
            nodes[2].start("free_min=1000000000000000000")
            nodes[3].start("free_min=1000000000000000000")
            wait_until(
                lambda: nodes[1].is_alive() and nodes[1].status()["elected"],
                40,
                "expected: leadership with the one that has room",
            )
            nodes[1].request("propose 1", "proposed 0")
            nodes.wait_equal(count=3)
            wait_until(
                lambda: all("raftlog_disk_low" in nodes[n].log() for n in (2, 3)),
                20,
                "expected: the warnings",
            )
            nodes[1].kill()
            # The other nodes reject leadership, which does not go to and fro.
            leader = nodes.wait_leader(other_than=1)
            term = leader.status()["term"]
            leader.request("propose 2", "proposed -2")
            time.sleep(3)
            self.assertEqual(leader.status()["term"], term)

    def test_single_node(self):
        self.check_single_node("threshold=100000", "trailing=20000")

    def test_first_snapshot_lacks_its_second_file(self):
        """A crash has left half a snapshot. The node must start from the log alone."""
        with self.nodes(1, "acks=1", "threshold=100000", "trailing=100000000") as nodes:
            nodes.start()
            nodes.wait_leader()
            files = pathlib.Path(nodes[1].data, "raft")
            first = files / "0000000000000001-0000000000000001"
            bootstrap = first.read_bytes()  # a second snapshot would remove it
            nodes[1].send("load 10 100")
            wait_until(lambda: list(files.glob("snapshot-*[0-9]")), 20, "expected: a snapshot")
            nodes[1].kill()
            first.write_bytes(bootstrap)
            for meta in files.glob("*.meta"):
                meta.unlink()
            nodes.start()
            nodes.wait_leader()
            self.assertNotIn("snapshot_restored", nodes[1].log())
            self.check_all_there(nodes)

    def test_single_node_without_snapshots(self):
        self.check_single_node()

    def check_single_node(self, *arguments):
        with self.nodes(1, "acks=1", "load=10", "size=100", *arguments) as nodes:
            for _ in range(4):
                nodes.start()
                nodes.wait_leader()
                time.sleep(0.5)
                nodes[1].kill()
            nodes.start()
            nodes.wait_leader()
            self.check_all_there(nodes)
            self.check_logs(nodes, 1)
            self.assertNotIn("install_finished", nodes[1].log())
            nodes[1].send("quit")
            self.assertEqual(nodes[1].wait_end(), 0)
            with open(os.path.join(nodes[1].data, "voter"), "w") as file:
                file.write("nonsense")
            nodes.start()
            self.assertEqual(nodes[1].wait_end(), 69)
            self.assertIn("restore a backup", nodes[1].log())
            self.assertNotIn("remove this node's", nodes[1].log())

    def test_failure_to_close_a_segment_stops_the_node(self):
        """L9 (unclosed file): it stops before the snapshot for which the segment is closed."""
        with self.nodes(1, "acks=1", "threshold=100000", "trailing=1") as nodes:
            nodes.start()
            self.commit(nodes, 1)
            segment = pathlib.Path(nodes[1].data, "raft", "open-1")
            moved = segment.rename(nodes[1].data + ".segment")  # writes to it still succeed
            nodes[1].send("load 10 100")
            self.assertEqual(nodes[1].wait_end(), 70)
            self.assertIn("error='closing a segment failed' detail='open-1: ", nodes[1].log())
            self.assertEqual(list(segment.parent.glob("snapshot-*")), [])
            moved.rename(segment)
            nodes.start()
            nodes.wait_leader()
            self.check_all_there(nodes)

    def test_interrupted_installation_is_finished(self):
        """L17 (torn installation): a node stops between writing a snapshot and removing its log."""
        with self.nodes(3, "acks=1", "threshold=100000", "trailing=1") as nodes:
            nodes.start()
            self.commit(nodes, 1)
            nodes.wait_equal(count=3)
            nodes[3].kill()
            others = (nodes[1], nodes[2])
            for node in others:
                node.send("load 10 1000")
            wait_until(
                lambda: all(node.status()["taken"] > 3 for node in others),
                20,
                "expected: snapshots",
            )
            for node in others:
                node.kill()

            nodes[3].start()
            nodes[3].status()  # it has loaded its log
            files = pathlib.Path(nodes[3].data, "raft")
            segment = min(files.glob("0*"))
            moved = segment.rename(nodes[3].data + ".segment")
            segment.mkdir()  # libraft cannot remove this
            nodes.start()
            self.assertEqual(nodes[3].wait_end(), 70)
            [snapshot] = files.glob("snapshot-*[0-9]")
            index = snapshot.name.split("-")[2]
            self.assertTrue((files / f"installing-{index}").exists())

            segment.rmdir()
            moved.rename(segment)
            nodes[3].start()
            self.check_all_there(nodes)
            self.assertIn("raftlog_install_finished", nodes[3].log())
            self.assertFalse((files / f"installing-{index}").exists())
