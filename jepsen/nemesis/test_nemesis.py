"""Tries each fault once on a real cluster: its effect can be measured, it ends, and the cluster
works again.
"""

import contextlib
import json
import pathlib
import random
import tempfile
import threading
import time
import unittest

from jepsen import history, nemesis
from jepsen.lab.dump import dump_nodes
from jepsen.lab.lab import CLIENT_PORT, Lab
from jepsen.lab.net import address
from jepsen.nemesis.base import CLIENTS, CLOCK, CPU, DISK, NET, NODES
from jepsen.nemesis.schedule import Schedule
from jepsen.testing import IN_SANDBOX, PROGRAMS
from tests.harness import groups, timing
from tests.harness.cluster import ClusterError

pytestmark = IN_SANDBOX

LASTS_S = 0.4
SETTINGS = {"raft.snapshot.threshold.bytes": 65536, "raft.snapshot.trailing.bytes": 4096}
KNOWN_CLAIMS = {NET, NODES, DISK, CPU, CLOCK, CLIENTS}


class Clients:
    """The calls that faults make to the workloads."""

    def __init__(self):
        self.calls = []

    def members(self):
        return ["m-1", "m-2"]

    def __getattr__(self, name):
        return lambda *words: self.calls.append((name, *words))


class Faults(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.TemporaryDirectory()
        out = pathlib.Path(cls.directory.name)
        cls.writer = history.Writer(out / "history.jsonl")
        cls.lab = Lab(5, PROGRAMS, out, seed=1, writer=cls.writer, clients=2, settings=SETTINGS)
        cls.lab.start()
        cls.lab.create_topic("t", 4)
        cls.lab.recovery.wait_whole()

    @classmethod
    def tearDownClass(cls):
        codes = cls.lab.stop()
        failed = dump_nodes(cls.lab)
        cls.lab.close()
        cls.writer.close()
        cls.directory.cleanup()
        assert set(codes.values()) == {0}, codes
        assert not failed, failed

    def commit(self, count=1, size_bytes=4000):
        """Makes this many commits through the leader. The first one waits until there is a
        leader."""

        def commit_the_rest():
            nonlocal count
            leader = self.lab.wait_leader(10)
            try:
                with groups.Client(address(self.lab.names[leader]), CLIENT_PORT, 5.0) as client:
                    while count > 0 and self.try_commit(client, count, size_bytes):
                        count -= 1
            except OSError:
                pass
            return count == 0

        timing.wait_until(commit_the_rest, 15, "the commits do not succeed")

    @contextlib.contextmanager
    def committing(self):
        over = threading.Event()

        def write():
            while not over.wait(0.02):
                self.commit(5)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            over.set()
            writer.join()

    @staticmethod
    def try_commit(client, number, size_bytes):
        response = client.commit("g", {("t", 0): (number, -1, "x" * size_bytes)})
        return set(response.values()) == {0}

    def inject(self, kind, seed=1):
        """Runs a fault from begin to recovery. Returns its parameters, or None if it was not
        possible."""
        running = Clients()
        fault = kind(self.lab, random.Random(f"{seed}/{kind.name}"), running)
        if not fault.prepare():
            return None
        begun = fault.begin()
        self.check_effect(fault, begun)
        for _ in range(int(LASTS_S * 10)):
            fault.tick()
            time.sleep(0.1)
        ended = fault.end() or {}
        fault.recover()
        json.dumps([begun, ended])  # raises if the history could not hold them
        return begun

    def check_effect(self, fault, begun):
        self.assertIsInstance(begun["targets"], list)
        hit = [self.lab.ids_by_name[name] for name in begun["targets"]]
        if fault.name.startswith(("partition", "isolate", "flaky", "mtu")):
            self.assertTrue(self.lab.net.rules)
        if fault.name.startswith(("kill", "power", "restart-storm")):
            self.assertTrue(all(not self.lab.is_alive(i) for i in hit))
        if fault.name.startswith(("pause", "starve", "disk")):
            self.assertTrue(all(not self.lab.health.is_healthy(i) for i in hit))

        if fault.name.startswith(("leader-", "follower-")):
            self.assertEqual([i for i in self.lab.ids if not self.lab.health.is_healthy(i)], hit)

    def check_whole(self):
        self.assertEqual(self.lab.net.rules, {})
        self.lab.wait_leader(10)
        for i in self.lab.ids:
            self.lab.recovery.wait_back(i, 20)
        # A node with an old directory responds until a peer tells it so. Then it ends, and rejoins.
        self.lab.wait_agreed(self.lab.ids)
        for i in self.lab.ids:
            self.assertTrue(self.lab.health.is_healthy(i), (i, self.lab.health.impairments))
        self.assertEqual(self.lab.health.core(), list(self.lab.nodes))
        self.commit()
        self.lab.recovery.wait_whole()

    def run_family(self, family):
        for kind in nemesis.FAMILIES[family]:
            with self.subTest(fault=kind.name):
                if kind.missing() is not None:
                    self.skipTest(f"it needs {kind.missing()}")
                self.assertLessEqual(kind.claims, KNOWN_CLAIMS)
                self.assertIsNotNone(self.inject(kind), "it was not possible")
                self.check_whole()

    def test_partition(self):
        self.run_family("partition")

    def test_flaky(self):
        self.run_family("flaky")

    def test_mtu(self):
        self.run_family("mtu")

    def test_connections(self):
        self.run_family("connections")

    def test_crash(self):
        for kind in nemesis.FAMILIES["crash"]:
            with self.subTest(fault=kind.name):
                with self.committing():  # so that there is a snapshot to hit, and something to lose
                    self.assertIsNotNone(self.inject(kind))
                self.check_whole()

    def test_pause(self):
        self.run_family("pause")

    def test_cpu(self):
        self.run_family("cpu")

    def test_disks(self):
        self.run_family("disks")

    def test_corruption(self):
        self.commit(80)
        for kind in nemesis.FAMILIES["corruption"]:
            with self.subTest(fault=kind.name):
                if kind.name in ("truncate-segment", "flip-segment"):
                    for i in self.lab.ids:  # what was open is closed
                        self.lab.kill(i)
                        self.lab.run(i)
                    self.check_whole()
                rejected = self.lab.watch.counts.get("cannot_start", 0)
                for _ in range(10):  # a snapshot may just have closed the file that the fault needs
                    self.commit(6)
                    if (begun := self.inject(kind)) is not None:
                        break
                self.assertIsNotNone(begun, "it was not possible")
                if begun.get("must_reject"):
                    self.assertGreater(self.lab.watch.counts.get("cannot_start", 0), rejected)
                self.check_whole()

    def test_clocks(self):
        self.run_family("clocks")

    def test_clients(self):
        self.run_family("clients")

    def test_restart(self):
        self.run_family("restart")

    def test_minority(self):
        self.run_family("minority")

    def test_operator(self):
        self.run_family("operator")


class Order(unittest.TestCase):
    """The schedule, without a cluster."""

    class Fake:
        claims = frozenset({NET})
        seconds = (0, 0)
        majority = None

        def __init__(self, *_):
            pass

        def prepare(self):
            return True

    def schedule(self, seed, count=5):
        kinds = [type(f"F{i}", (self.Fake,), {"name": f"f{i}"}) for i in range(count)]
        return Schedule(None, kinds, seed, None, say=lambda _: None)

    def test_the_same_seed_draws_the_same(self):
        some, same, other = (
            [schedule.draw().name for _ in range(20)]
            for schedule in (self.schedule(1), self.schedule(1), self.schedule(2))
        )
        self.assertEqual(some, same)
        self.assertNotEqual(some, other)

    def test_each_comes_once_before_any_comes_twice(self):
        schedule = self.schedule(3)
        for _ in range(4):
            self.assertEqual(len({schedule.draw().name for _ in range(5)}), 5)

    def test_two_at_a_time_share_no_claim(self):
        self.assertIsNone(self.schedule(4).draw(frozenset({NET})))
        self.assertIsNotNone(self.schedule(4).draw(frozenset({DISK})))

    def test_what_the_cluster_does_not_do_is_a_problem_and_not_the_end(self):
        schedule = self.schedule(5)

        def fail():
            raise ClusterError("node 1 does not come back\nlogs")

        self.assertIsNone(schedule._guarded("kill-one", fail))
        self.assertEqual(schedule.problems, ["kill-one: node 1 does not come back"])

    def test_wildcards_in_names(self):
        names = [fault.name for fault in nemesis.named(["*-disk-stall"])]
        self.assertEqual(names, ["leader-disk-stall", "follower-disk-stall"])
        self.assertRaises(KeyError, nemesis.named, ["*-disk-stalls"])

    def test_names_of_faults_are_unique(self):
        listed = [fault.name for faults in nemesis.FAMILIES.values() for fault in faults]
        self.assertEqual(len(listed), len(set(listed)))
