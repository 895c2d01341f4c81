"""What a quiet cluster does when a network drops large packets. Under load, a large log entry soon
blocks the heartbeats behind it and causes an ordinary election. Here only the probes can help."""

import json
import pathlib
import signal
import subprocess
import tempfile
import time
import unittest

from jepsen.lab.lab import WORKERS_PORT, Lab
from jepsen.nemesis.mtu import HANDOVER_S, MTU
from jepsen.testing import IN_SANDBOX, PROGRAMS
from tests.harness import timing
from tests.harness.programs import OK, REJECTED, rosterctl

pytestmark = IN_SANDBOX

LOST, RECOVERED = "raftlog_large_packets_lost", "raftlog_large_packets_recovered"
TRANSFER = "raftlog_leader_transfer_begun"
SHARDS = 60  # Their assignment does not fit into one packet.
OBSERVED_S = 15  # twice as long as a hand-over takes


class WrongMtu(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.out = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        settings = {"raft.election.timeout.ms": timing.ELECTION_MS}
        cls.lab = cls.enterClassContext(
            Lab(3, PROGRAMS, cls.out, seed=1, clients=1, settings=settings)
        )

    def setUp(self):
        """New processes remember nothing of the previous test."""
        self.lab.net.clear()
        for i in self.lab.ids:
            self.lab.kill(i)
        self.log_starts = {i: self.lab.log(i).stat().st_size for i in self.lab.ids}
        for i in self.lab.ids:
            self.lab.run(i)
        self.leader = self.lab.wait_agreed()
        self.wait(lambda: self.ctl("cluster", "health").returncode == OK, "it is not healthy")
        self.followers = [i for i in self.lab.ids if i != self.leader]

    def wait(self, condition, problem, timeout_s=HANDOVER_S):
        timing.wait_until(
            condition, timeout_s, lambda: f"{problem}\n{self.lab.tails()}", interval_s=0.1
        )

    def names(self, ids):
        return [self.lab.names[i] for i in ids]

    def saying(self, event):
        """The nodes that have logged [event] in this test."""
        return [i for i in self.lab.ids if self.lab.logs.says(i, event, self.log_starts[i])]

    def ctl(self, *words):
        """No rule of the network applies to rosterctl."""
        return rosterctl("-b", ",".join(self.lab.nodes), *words)

    def diagnosed(self):
        """The nodes for which the doctor reports the fault."""
        findings = json.loads(self.ctl("doctor", "-o", "json").stdout)["findings"]
        return [
            int(finding["name"]) for finding in findings if finding["code"] == "large_packets_lost"
        ]

    def drop_around(self, node):
        others = self.names(i for i in self.lab.ids if i != node) + self.lab.client_places
        self.lab.net.both(self.names([node]), others, mtu=MTU)

    def wait_handover(self):
        began = time.monotonic()
        self.wait(lambda: self.lab.watch.last_leader != self.leader, "the leader keeps leading")
        timing.at_most(self, "hand-over", time.monotonic() - began, HANDOVER_S)

    def start_worker(self):
        """Returns the file to which each shard's command appends ten lines a second."""
        steps = self.out / "steps"
        steps.touch()
        nodes = ",".join(
            f"{name}:{WORKERS_PORT}" for name in self.names([self.leader, *self.followers])
        )
        options = f"work -b {nodes} --group g --topic t --quiet --session-timeout 6s"
        command = (
            f'[ "$ROSTER_SHARD" = 0 ] || exec sleep 600; while sleep 0.1; do echo; done >>{steps}'
        )
        argv = [PROGRAMS.rosterctl, *options.split(), "--", "sh", "-c", command]
        worker = subprocess.Popen(self.lab.client_command(self.lab.client_places[0], argv))
        self.addCleanup(worker.wait)
        self.addCleanup(worker.terminate)
        return steps

    def test_the_leader_hands_over_and_a_worker_with_many_shards_goes_on(self):
        self.lab.create_topic("t", SHARDS)
        steps = self.start_worker()
        self.wait(lambda: steps.stat().st_size > 0, "the worker does not start")
        self.drop_around(self.leader)
        self.wait_handover()
        time.sleep(OBSERVED_S)
        known = steps.stat().st_size
        self.wait(lambda: steps.stat().st_size > known, "the worker has stopped")
        self.assertEqual(self.saying(LOST), [self.leader])
        self.assertEqual(self.diagnosed(), [self.leader])
        self.assertIn("MTU", self.ctl("doctor").stdout)
        rejected = self.ctl("cluster", "transfer", self.leader)
        self.assertEqual(rejected.returncode, REJECTED, rejected)
        self.assertIn("loses large packets", rejected.stderr)

        self.lab.net.clear()
        self.wait(lambda: self.saying(RECOVERED) == [self.leader], "it does not recover")
        self.wait(lambda: self.diagnosed() == [], "the finding stays")
        self.assertEqual(self.ctl("cluster", "transfer", self.leader).returncode, OK)

    def test_only_packets_from_the_leader_are_lost(self):
        self.lab.net.set(self.names([self.leader]), self.names(self.followers), mtu=MTU)
        self.wait_handover()

    def test_only_packets_to_the_leader_are_lost(self):
        self.lab.net.set(self.names(self.followers), self.names([self.leader]), mtu=MTU)
        self.wait_handover()

    def test_a_follower_is_reported_and_the_leader_stays(self):
        self.drop_around(self.followers[0])
        self.wait(lambda: self.diagnosed() == self.followers[:1], "the doctor does not report it")
        time.sleep(OBSERVED_S)
        self.assertEqual(self.saying(LOST), self.followers[:1])
        self.assertEqual(self.saying(TRANSFER), [])

    def test_the_leader_stays_if_all_nodes_have_the_fault(self):
        self.lab.net.both(list(self.lab.nodes), list(self.lab.nodes), mtu=MTU)
        self.wait(lambda: self.saying(LOST) == self.lab.ids, "not all nodes report it")
        time.sleep(OBSERVED_S)
        self.assertEqual(self.saying(TRANSFER), [])

    def test_the_leader_stays_until_a_dead_node_tells_who_has_the_fault(self):
        self.lab.kill(self.followers[0])
        self.drop_around(self.leader)
        self.wait(lambda: self.leader in self.saying(LOST), "the leader does not report it")
        time.sleep(OBSERVED_S)
        self.assertEqual(self.saying(TRANSFER), [])
        self.lab.run(self.followers[0])
        self.wait_handover()

    def test_a_slow_network_and_paused_or_dead_nodes_raise_no_alarm(self):
        nodes = list(self.lab.nodes)
        self.lab.net.both(nodes, nodes, delay_us=200_000, jitter_us=100_000, rate_bytes=20_000)
        time.sleep(OBSERVED_S)
        self.lab.net.clear()
        self.lab.kill(self.followers[0])
        time.sleep(OBSERVED_S / 2)
        self.lab.kill(self.followers[1], signal.SIGSTOP)
        time.sleep(OBSERVED_S / 2)
        self.lab.kill(self.followers[1], signal.SIGCONT)
        self.lab.run(self.followers[0])
        time.sleep(OBSERVED_S / 2)
        self.assertEqual(self.saying(LOST), [])
        self.assertEqual(self.saying(TRANSFER), [])
