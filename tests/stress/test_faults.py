"""Faults and maintenance under load. Members must keep their sessions, generations and commits."""

import collections
import concurrent.futures
import json
import random
import signal
import statistics
import time
import urllib.request

import pytest

from tests.benchmarks import status
from tests.benchmarks.generator import TOPIC, pairs
from tests.harness import timing
from tests.harness.cluster import Cluster
from tests.harness.programs import ROSTERCTL, ROSTERD
from tests.harness.timing import IS_FULL, wait_until
from tests.stress import membership_changes
from tests.stress.load import (
    ONE_ADDRESS,
    active_members,
    measured_fault,
    offsets,
    rosterctl,
)
from tests.stress.partitionable import PartitionableCluster

pytestmark = pytest.mark.slow

PORT = 24400
RECOVERY_S = 60 * timing.TIMEOUT_FACTOR


class Scenario:
    """A subclass defines inject(generator), which runs while the members are active."""

    load = {"members": 5000 if IS_FULL else 1000}  # arguments of active_members()
    stored_groups = 0  # groups with ten offsets each, which are stored first

    def __init__(self, directory):
        self.directory, self.random = directory, random.Random(1)
        self.cluster = self.create_cluster()

    def create_cluster(self):
        return Cluster(3, ROSTERD, PORT, self.directory)

    def verify(self, generator):
        """Checks that all acknowledged commits are stored, and that the nodes' states are equal."""
        generator.tell("hold")
        generator.tell("verify")
        result = pairs(generator.wait_for("verified"))
        assert (result["lost"], result["invented"]) == (0, 0)
        status.wait_equal(self.cluster, 120)
        generator.tell("resume")

    def longest_iteration_us(self):
        """The longest loop iteration of any node since its last status line."""
        return max(
            status.ask(self.cluster, i)["longest_iteration_cpu_us"] for i in self.cluster.ids
        )

    def finish(self):
        """Further checks, after the members have stopped."""


class Failover(Scenario):
    """The leader is killed, stopped, and partitioned from its peers."""

    FAULT_S = 10
    MEDIAN_MS, P95_MS = 650, 1200  # after SIGKILL, with the default timeouts

    def create_cluster(self):
        return PartitionableCluster(3, ROSTERD, directory=self.directory)

    def fail_leader(self, generator, kind):
        leader = self.cluster.wait_leader()
        with measured_fault(generator, kind) as fault:
            if kind == "kill":
                self.cluster.kill(leader)
            elif kind == "stop":
                self.cluster.kill(leader, signal.SIGSTOP)
                time.sleep(self.FAULT_S)
                self.cluster.kill(leader, signal.SIGCONT)
            else:
                self.cluster.isolate(leader)
                time.sleep(self.FAULT_S)
                self.cluster.heal(leader)
        self.cluster.restart(leader)
        return fault

    def inject(self, generator):
        kinds = ["kill", "stop", "isolate"] * (20 if IS_FULL else 2)
        self.random.shuffle(kinds)
        self.faults = []
        for kind in kinds:
            time.sleep(self.random.uniform(1.5, 3.5))
            self.faults.append(self.fail_leader(generator, kind))
        time.sleep(2)

    def finish(self):
        times = collections.defaultdict(list)
        for fault in self.faults:
            for name in "heartbeat_ms", "commit_ms", "everyone_ms":
                times[fault["kind"], name].append(fault[name])
        for (kind, name), values in times.items():
            print(f"{kind} {name}: median {statistics.median(values):.0f}, max {max(values):.0f}")
        if not IS_FULL:
            return
        hits = [f for f in self.faults if f["joining"] or f["syncing"] or f["commits_in_flight"]]
        assert 3 * len(hits) >= len(self.faults), "too few faults hit a rebalance or a commit"
        for values in times["kill", "heartbeat_ms"], times["kill", "commit_ms"]:
            assert statistics.median(values) <= self.MEDIAN_MS
            assert 20 * sum(ms > self.P95_MS for ms in values) <= len(values)


class Outage(Scenario):
    """All nodes are killed at once."""

    load = {"members": 1000, "churning": 20, "commits": 10_000}

    def stall_commits(self):
        """At a random moment, no commit would be in flight. Stopped followers leave entries that
        only the leader has on disk. A stopped leader leaves entries that a majority has, but that
        were not acknowledged."""
        leader = self.cluster.wait_leader()
        followers = [i for i in self.cluster.ids if i != leader]
        for i in self.random.choice(([leader], followers)):
            self.cluster.kill(i, signal.SIGSTOP)
        time.sleep(0.05)  # shorter than any timeout of the cluster

    def inject(self, generator):
        outages, hits = 20 if IS_FULL else 2, 0
        for _ in range(outages):
            time.sleep(self.random.uniform(1, 3))
            self.stall_commits()
            with measured_fault(generator, "outage") as fault:
                for process in self.cluster.processes.values():
                    process.kill()
                for process in self.cluster.processes.values():
                    process.wait()
                self.cluster.start(60)
            self.verify(generator)
            if fault["commits_in_flight"]:
                hits += 1
        assert 2 * hits >= outages, "too few outages hit a commit in flight"


class Snapshots(Scenario):
    """A node is killed in each phase of a snapshot. The method of a phase returns whether the kill
    came before the phase had ended."""

    load = {"members": 200, "churning": 0}
    stored_groups = 100_000 if IS_FULL else 20_000
    ATTEMPTS = 8
    RESTORED = "raftlog_snapshot_restored"

    def create_cluster(self):
        # A group takes about 90 bytes of log, so storing them all causes several snapshots.
        threshold = self.stored_groups * 20
        settings = {
            "raft.snapshot.threshold.bytes": threshold,
            "raft.snapshot.trailing.bytes": threshold // 8,
        }
        return Cluster(3, ROSTERD, PORT, self.directory, settings)

    def snapshot_files(self, i):
        return set((self.cluster.node_dir(i) / "data").rglob("*snapshot*"))

    def watch_log(self, i):
        """Returns a function that tells whether the node has logged an event since this call."""
        start = self.cluster.log(i).stat().st_size

        def has_logged(event):
            with open(self.cluster.log(i), "rb") as log:
                log.seek(start)
                return event.encode() in log.read()

        return has_logged

    @staticmethod
    def wait_phase(condition):
        """Polls often, because a phase lasts only milliseconds."""
        wait_until(condition, RECOVERY_S, "the phase is not reached", interval_s=0.002, factor=1)

    def wipe_follower(self):
        follower = min(set(self.cluster.ids) - {self.cluster.wait_leader()})
        self.cluster.kill(follower)
        self.cluster.wipe(follower)
        has_logged = self.watch_log(follower)
        self.cluster.spawn(follower)
        return follower, has_logged

    def install(self):
        _, has_logged = self.wipe_follower()
        self.wait_phase(lambda: has_logged(self.RESTORED))
        return True

    def kill_while_taking(self):
        leader = self.cluster.wait_leader()
        before, has_logged = self.snapshot_files(leader), self.watch_log(leader)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(offsets, self.cluster, self.stored_groups)
            self.wait_phase(lambda: self.snapshot_files(leader) - before)
            self.cluster.kill(leader)
            is_hit = not has_logged("raftlog_snapshot_taken")
            self.cluster.restart(leader)
            writer.result()
        return is_hit

    def kill_while_sending(self):
        leader = self.cluster.wait_leader()
        _, has_logged = self.wipe_follower()
        self.wait_phase(lambda: has_logged("raftlog_started") and has_logged("leader node="))
        self.cluster.kill(self.cluster.leader() or leader)
        return not has_logged(self.RESTORED)

    def kill_while_receiving(self):
        follower, has_logged = self.wipe_follower()
        self.wait_phase(lambda: self.snapshot_files(follower) or has_logged(self.RESTORED))
        self.cluster.kill(follower)
        return not has_logged(self.RESTORED)

    def kill_after_installing(self):
        follower, has_logged = self.wipe_follower()
        self.wait_phase(lambda: has_logged(self.RESTORED))
        self.cluster.kill(follower)
        return True

    def inject(self, generator):
        self.verify(generator)
        for phase in (
            self.install,
            self.kill_while_taking,
            self.kill_while_sending,
            self.kill_while_receiving,
            self.kill_after_installing,
        ):
            for _ in range(self.ATTEMPTS):
                is_hit = phase()
                for i in self.cluster.ids:
                    self.cluster.restart(i)
                self.cluster.wait_leader()
                self.verify(generator)
                print(f"{phase.__name__}: {'done' if is_hit else 'too late'}", flush=True)
                if is_hit:
                    break
            assert is_hit, f"{phase.__name__}: all {self.ATTEMPTS} kills came after the phase"


class Membership(Scenario):
    """The cluster grows and shrinks between one, three and five nodes. In three of ten changes,
    nodes are killed as the configuration epoch ends."""

    load = {"members": 2000 if IS_FULL else 200}
    MEDIAN_PAUSE_MS = 500

    def create_cluster(self):
        return membership_changes.Nodes(
            3,
            ROSTERD,
            membership_changes.BASE_PORT,
            ROSTERCTL,
            directory=self.directory,
            settings=ONE_ADDRESS,
        )

    def inject(self, _generator):
        self.pauses_ms = membership_changes.run(self.cluster, self.random, 200 if IS_FULL else 6)

    def finish(self):
        median_ms = statistics.median(self.pauses_ms)
        print(f"pause: median {median_ms:.0f} ms, max {max(self.pauses_ms):.0f} ms")
        if timing.CHECKS_TIMES:
            assert median_ms <= self.MEDIAN_PAUSE_MS
        assert not [log for log in self.directory.glob("*/log") if b" ERROR " in log.read_bytes()]


class MembershipWithState(Membership):
    stored_groups = 100_000 if IS_FULL else 5000


class Upgrade(Scenario):
    """A rolling upgrade, a rollback, the upgrade with its finish, and a rolling restart."""

    def create_cluster(self):
        return Cluster(3, ROSTERD, PORT, self.directory, ONE_ADDRESS, admin_base=PORT + 30)

    def is_ready(self, i):
        url = f"http://127.0.0.1:{self.cluster.admin_ports[i]}/readyz"
        try:
            with urllib.request.urlopen(url, timeout=5):
                return True
        except OSError:
            return False

    def roll(self, generator, name, binary):
        """Restarts the leader first whenever possible, which is the worst order."""
        self.cluster.binary = binary
        remaining = list(self.cluster.ids)
        while remaining:
            leader = self.cluster.wait_leader()
            node = leader if leader in remaining else remaining[0]
            remaining.remove(node)
            with measured_fault(generator, name):
                assert self.cluster.kill(node, signal.SIGTERM) == 0
                self.cluster.spawn(node)
                self.cluster.wait_until(
                    lambda: self.is_ready(node), 20, f"node {node} is not ready"
                )

    def inject(self, generator):
        next_release = f"{ROSTERD}_next"
        self.roll(generator, "upgrade", next_release)
        self.roll(generator, "rollback", ROSTERD)
        self.roll(generator, "upgrade", next_release)
        rosterctl(self.cluster, "upgrade", "finish")
        self.roll(generator, "restart", next_release)


class Backup(Scenario):
    """rosterctl downloads backups while all nodes write their own. The last one is restored."""

    stored_groups = 100_000 if IS_FULL else 5000
    ITERATION_US_MAX = 50_000

    def create_cluster(self):
        self.file = self.directory / "backup"
        settings = {
            **ONE_ADDRESS,
            "backup.dir": self.directory,
            "backup.keep": 1,
            "backup.interval.ms": 10_000,
        }
        return Cluster(3, ROSTERD, PORT, self.directory / "old", settings, admin_base=PORT + 30)

    def inject(self, _generator):
        self.longest_iteration_us()
        for _ in range(10 if IS_FULL else 2):
            self.file.unlink(missing_ok=True)
            rosterctl(self.cluster, "backup", "create", self.file)
            time.sleep(1)
        iteration_us = self.longest_iteration_us()
        print(f"longest loop iteration: {iteration_us} us")
        if IS_FULL:
            assert iteration_us <= self.ITERATION_US_MAX

    def finish(self):
        self.cluster.stop()
        backup = json.loads(rosterctl(self.cluster, "backup", "verify", self.file, "-o", "json"))
        settings = {"cluster.id": backup["restore_as"]}
        cluster = Cluster(3, ROSTERD, PORT, self.directory / "new", settings, admin_base=PORT + 30)
        try:
            for i in cluster.ids:
                cluster.spawn(i)
            rosterctl(cluster, "backup", "restore", self.file, "--timeout", "300s")
            cluster.wait_leader()
            for i in cluster.ids:
                assert backup["state_hash"] in cluster.log(i).read_text()
            offsets(cluster, self.stored_groups, check=True)
            status.wait_equal(cluster)
        finally:
            cluster.stop()


@pytest.mark.parametrize(
    "kind",
    [
        pytest.param(Failover, marks=[pytest.mark.root, pytest.mark.namespace("unshare", "--net")]),
        Outage,
        Snapshots,
        Membership,
        MembershipWithState,
        Upgrade,
        Backup,
    ],
)
def test_members_are_unaffected(kind, tmp_path):
    scenario = kind(tmp_path)
    with scenario.cluster as cluster:
        cluster.create_topic(TOPIC, 10)
        offsets(cluster, scenario.stored_groups)
        with active_members(cluster, **scenario.load) as generator:
            scenario.inject(generator)
        offsets(cluster, scenario.stored_groups, check=True)
        status.wait_equal(cluster)
        scenario.finish()
