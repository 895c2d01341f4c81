"""Tests that the builds for amd64 and arm64 agree. The foreign one runs under qemu-user.

The foreign build plays all transcripts. Then the programs of both tarballs form one cluster.
It needs Debian 12, and builds what it tests.
"""

import pathlib
import random
import shlex
import signal
import subprocess
import tempfile
import unittest
from unittest import mock

import pytest

from tests.harness import base, programs, worker_api
from tests.harness.lifecycle import LifecycleTest
from tests.harness.programs import ROOT, need

pytestmark = pytest.mark.slow

EMULATORS = {
    "amd64": ["qemu-x86_64-static"],
    "arm64": ["qemu-aarch64-static", "-cpu", "cortex-a72"],
}
OTHER = {"amd64": "arm64", "arm64": "amd64"}
NATIVE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
FOREIGN = OTHER[NATIVE]
SETTINGS = {
    "raft.snapshot.threshold.bytes": 65536,
    "raft.snapshot.trailing.bytes": 4096,
    "raft.election.timeout.ms": 7500,
    "group.min.session.timeout.ms": 30_000,
    "group.max.rebalances.per.minute": 0,
}
# Their order and their hashes would differ if they depended on the sign of char.
NAMES = ["zone", "zürich", "東京", "🙂"]


def run(*command):
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 0, f"{command[0]}: status {done.returncode}\n{done.stdout}"
    return done.stdout.strip()


def setUpModule():
    need("qemu-user-static")


def unpack(tarball, architecture, directory):
    """Unpacks into [directory], and writes scripts rosterd and rosterctl there. They run the
    programs with the bundled libraries, although these are not in /opt/roster."""
    directory.mkdir()
    run("tar", "-xzf", tarball, "--strip-components=1", "-C", directory)
    home = directory / "opt/roster"
    if architecture == NATIVE:
        loader = [*home.glob("lib/ld-*"), "--inhibit-rpath", "", "--library-path", home / "lib"]
    else:
        loader = [*EMULATORS[architecture], "-L", directory]
    for program in home.glob("bin/*"):
        script = directory / program.name
        script.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, [*loader, program]))} "$@"\n')
        script.chmod(0o755)


class Transcripts(unittest.TestCase):
    def test_the_foreign_build_plays_all(self):
        tree = pathlib.Path(run(ROOT / "deploy/build", "--arch", FOREIGN)).parents[1]
        run("cmake", "--build", tree, "--target", "run_scenarios")
        files = list(ROOT.glob("tests/scenarios/*/*.txt"))
        run(
            *EMULATORS[FOREIGN],
            "-L",
            tree / "sysroot",
            tree / "tests/scenarios/run_scenarios",
            *sorted(files),
        )


class MixedCluster(LifecycleTest, worker_api.Case):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        run(ROOT / "deploy/package", "--out", self.folder, "tarball")
        for architecture in OTHER:
            (tarball,) = self.folder.glob(f"*-{architecture}.tar.gz")
            unpack(tarball, architecture, self.folder / architecture)
        self.architectures = {1: NATIVE, 2: FOREIGN, 3: NATIVE}
        self.random, self.workers, self.offsets = random.Random(1), [], {}

    def spawn(self, *nodes):
        for i in nodes:
            self.cluster.binary = str(self.folder / self.architectures[i] / "rosterd")
            self.cluster.spawn(i)
        for i in nodes:
            self.wait_probe(i)

    def write_groups(self, topic):
        """Adds groups of all three protocols, with offsets and loads."""
        for name, weight in zip("abcd", (999_000, 999_127, 999_128, 1_000_000)):
            self.ctl("shard", "create", topic, name, "--weight", weight)
        for name in NAMES:
            group, offset = f"{topic}-{name}", self.random.getrandbits(62)
            self.assertEqual(
                self.commit(group, {("jobs", 0): (offset, -1, name)}, *self.classic(group)), {0}
            )
            self.offsets[group] = {("jobs", 0): offset}
        self.assigned(f"{topic}-κ", 2)
        workers = [worker_api.Member(self.cluster, f"{topic}-ω", topics=[topic]) for _ in range(2)]
        self.settle(workers[:1], [4])
        self.settle(workers, [2, 2])
        for worker in workers:
            worker.send_heartbeat(load={shard: self.random.random() for shard in worker.shards})
        self.workers += workers

    def write(self, topic):
        """Causes many kinds of records."""
        self.write_groups(topic)
        self.ctl("shard", "split", topic, "a=1700", "--children", "e,f")
        self.ctl("group", "set", f"{topic}-ω", "--max-shards", 200)
        self.commit(f"{topic}-é", {("jobs", 1): 7})
        self.ctl("group", "pause", f"{topic}-é", "--all", "--reason", " ".join(NAMES))
        for name in NAMES:
            self.ctl("user", "add", topic + name, "--generate")
            self.ctl("quota", "set", f"user={topic}{name}", "request_percentage=33.3")

    def compact(self, leader):
        """Writes until the leader's log no longer has the entries that it has now."""

        def snapshots():
            return base.log_text(self.cluster, leader).count("raftlog_snapshot_taken")

        def fill():
            self.commit("filler", {("jobs", 0): (1, -1, self.random.randbytes(2000).hex())})
            return snapshots() > before + 2

        before = snapshots()
        self.wait(fill, 60, "the leader takes no snapshots")

    def assert_agreed(self, after):
        self.assertEqual({group: self.stored(group) for group in self.offsets}, self.offsets)
        for worker in self.workers:
            worker.send_heartbeat()
        found = base.settled(self.cluster)
        self.assertEqual(len(set(found.values())), 1, f"the states differ after {after}: {found}")
        print(f"\nequal index and hash after {after}: {found[1]}", end=" ", flush=True)

    def test_states_are_equal(self):
        cluster = self.make(3, SETTINGS)
        self.spawn(1, 2, 3)
        cluster.create_topic("jobs", 2)
        for leader, follower in (1, 2), (2, 1):
            architecture = self.architectures[leader]
            rosterctl = self.folder / architecture / "rosterctl"
            self.enterContext(mock.patch.object(programs, "ROSTERCTL", rosterctl))
            self.ctl("cluster", "transfer", leader)
            self.write(architecture)
            self.assert_agreed(f"the log of {architecture}")
            self.assertEqual(cluster.kill(follower, signal.SIGTERM), 0)
            self.compact(leader)
            self.spawn(follower)
            self.assert_agreed(f"a snapshot of {architecture}")
            self.assertNotEqual(base.status(cluster, follower)["snapshots_installed"], "0")
            self.assertEqual(cluster.wait_leader(), leader)

        self.write("last")
        for i in cluster.ids:
            cluster.kill(i)
            self.architectures[i] = OTHER[self.architectures[i]]
        self.spawn(1, 2, 3)
        self.assert_agreed("a restart on the files of the other architecture")
