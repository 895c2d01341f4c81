"""An entry that crashes apply: the crash names it, and a stopped node's directory gives a backup
that ends before it. The nodes are those of tests/mutation/crashing_apply.c."""

import hashlib
import pathlib
import random
import re
import resource
import signal
import subprocess

from tests.harness import base, consumers, http_api
from tests.harness.programs import CRASHING_ROSTERD, ROSTERCTL, ROSTERD
from tests.integration.admin.test_backup import JOB, LEAP, UNKNOWN_MEMBER_ID, BackupTest

FAILED, USAGE = 1, 64


def contents(directory):
    """All that a change of [directory] would show in."""
    return {
        path: (path.stat().st_mtime_ns, path.is_file() and hashlib.sha1(path.read_bytes()).digest())
        for path in [directory, *directory.rglob("*")]
    }


class CrashTest(BackupTest):
    def setUp(self):
        super().setUp()
        limits = resource.getrlimit(resource.RLIMIT_CORE)
        resource.setrlimit(resource.RLIMIT_CORE, (0, limits[1]))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_CORE, limits)

    def data(self, i):
        return self.cluster.node_dir(i) / "data"

    def kill_all(self):
        for i in self.cluster.alive():
            self.cluster.kill(i)

    def run_on(self, binary, *nodes):
        self.kill_all()
        self.cluster.binary = binary
        for i in nodes:
            self.cluster.spawn(i)

    def take_crash(self, i):
        """Waits for node i to crash, and returns the signal's name and the index from its log.
        The log and the exit status are then forgotten, since they would fail the test."""
        self.wait(lambda: not self.cluster.is_alive(i), 20, f"node {i} does not crash")
        status = self.cluster.processes.pop(i).returncode
        text = base.log_text(self.cluster, i)
        self.cluster.log(i).write_text("")
        lines = re.findall(r"ERROR crashed signal=(\w+) raft_index=(\d+) advice=", text)
        self.assertEqual(len(lines), 1, text[-3000:])
        name, index = lines[0]
        if "ERROR: AddressSanitizer" not in text:  # which chooses the status itself
            self.assertEqual(status, -signal.Signals[name])
        return name, int(index)

    def back_up_offline(self, i, index, status=0, binary=ROSTERD):
        """Returns the output. The directory must not change, and only the backup may appear."""
        self.path = self.cluster.directory / f"before-{index}.backup"
        expected = set(self.cluster.directory.iterdir()) | ({self.path} if status == 0 else set())
        before = contents(self.data(i))
        done = self.rosterd(i, "--backup-to", self.path, "--before-index", index, binary=binary)
        self.assertEqual(done.returncode, status, done)
        self.assertEqual(contents(self.data(i)), before)
        self.assertEqual(set(self.cluster.directory.iterdir()), expected)
        return done.stdout + done.stderr

    def rosterd(self, i, *arguments, binary=ROSTERD):
        command = [binary, "--config", self.cluster.config(i), *map(str, arguments)]
        return subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)

    def last_index(self, i):
        return http_api.get(self.cluster, i, "/node/log").json["last_index"]


class Crash(CrashTest):
    def test_the_product_has_no_way_to_crash(self):
        self.assertIn(b"crash-by-", pathlib.Path(CRASHING_ROSTERD).read_bytes())
        self.assertNotIn(b"crash-by-", pathlib.Path(ROSTERD).read_bytes())

    def test_assertion(self):
        self.crash_in_a_recovery_and_at_a_start("crash-by-assertion", signal.SIGABRT)

    def test_segmentation_fault(self):
        self.crash_in_a_recovery_and_at_a_start("crash-by-segmentation-fault", signal.SIGSEGV)

    def test_bus_error(self):
        self.crash_in_a_recovery_and_at_a_start("crash-by-bus-error", signal.SIGBUS)

    def test_stack_overflow(self):
        self.crash_in_a_recovery_and_at_a_start("crash-by-stack-overflow", signal.SIGSEGV)

    def crash_in_a_recovery_and_at_a_start(self, word, expected):
        """Two nodes have the entry. One alone cannot commit it, and applies it in a recovery."""
        self.begin(2)
        self.cluster.create_topic(word, 1)
        self.run_on(CRASHING_ROSTERD, 1)
        self.wait_probe(1, "/livez")
        self.wait(lambda: self.last_index(1), 10, "the log is not loaded")
        saved = self.cluster.directory / "saved"
        command = [ROSTERCTL, "-b", self.bootstrap([1]), "cluster", "recover", saved]
        recovery = self.enterContext(subprocess.Popen([*command, "--timeout", "150s"]))
        self.addCleanup(recovery.kill)
        name, index = self.take_crash(1)
        self.assertEqual(name, expected.name)
        recovery.kill()  # or it would ask again after the restart

        self.run_on(CRASHING_ROSTERD, 1, 2)
        self.wait(lambda: len(self.cluster.alive()) < 2, 20, "no node crashes")
        crashed = next(i for i in (1, 2) if not self.cluster.is_alive(i))
        self.assertEqual(self.take_crash(crashed), (name, index))

    def test_a_crash_outside_apply_names_no_entry(self):
        """The node has applied entries, and cannot commit more without its peer."""
        self.begin(2)
        self.cluster.expected_exits.add(-signal.SIGABRT)
        self.cluster.kill(2)
        self.wait_probe(1, "/readyz", 503)
        self.assertEqual(self.cluster.kill(1, signal.SIGABRT), -signal.SIGABRT)
        self.assertIn("ERROR crashed signal=SIGABRT\n", base.log_text(self.cluster, 1))


class OfflineBackup(CrashTest):
    def test_it_ends_just_before_the_entry_and_the_restore_fences_the_rest(self):
        """As after an upgrade to a release that crashes: later entries were acknowledged."""
        self.begin(1, {"raft.snapshot.threshold.bytes": 65536})
        for _ in range(20):
            self.commit("early", {JOB: (1, -1, random.randbytes(2000).hex())})
        self.wait_line(1, "raftlog_snapshot_taken")
        self.run_with({"raft.snapshot.threshold.bytes": 1 << 26}, 1)
        self.commit("late", {JOB: 5})
        online = self.about(self.backup())
        self.cluster.create_topic("crash-by-abort", 1)
        self.commit("late", {JOB: 6})
        classic, assigned = self.classic("classic"), self.assigned("assigned", 2)
        old_epoch, old_owner_epoch = assigned.epoch, max(assigned.numbers.values())

        self.run_on(CRASHING_ROSTERD, 1)
        _, index = self.take_crash(1)
        self.assertNotEqual(index, online["index"] + 1, "the two kinds of index do not differ")
        output = self.back_up_offline(1, index + 1, -signal.SIGABRT, CRASHING_ROSTERD)
        self.assertIn(f"crashed signal=SIGABRT raft_index={index} ", output)
        self.back_up_offline(1, index, binary=CRASHING_ROSTERD)
        offline = self.about(self.path)
        for key in "cluster_id", "cluster_identity", "topic_count", "group_count", "offset_count":
            self.assertEqual(offline[key], online[key], key)

        self.run_with({"cluster.id": offline["restore_as"]}, 1)
        self.ctl("backup", "restore", self.path)
        self.assert_equal_nodes()
        self.assertEqual((self.stored("early"), self.stored("late")), ({JOB: 1}, {JOB: 5}))
        self.assertNotEqual(self.commit("classic", {JOB: 7}, *classic), {0})
        self.assertGreater(self.classic("classic")[0], LEAP)
        self.wait(lambda: assigned.send_heartbeat() == UNKNOWN_MEMBER_ID, 10, "it is a member")
        consumers.settle([assigned], 2)
        self.assertGreater(assigned.epoch, max(LEAP, old_epoch))
        self.assertGreater(min(assigned.numbers.values()), old_owner_epoch)

    def test_it_counts_what_it_leaves_out_and_rejects_other_indexes(self):
        self.begin(1, {"raft.snapshot.threshold.bytes": 65536})
        for _ in range(20):
            self.commit("early", {JOB: (1, -1, random.randbytes(2000).hex())})
        self.wait_line(1, "raftlog_snapshot_taken")
        self.run_with({"raft.snapshot.threshold.bytes": 1 << 26}, 1)
        self.commit("late", {JOB: 1})
        first = self.last_index(1) + 1
        self.commit("late", {JOB: 2})
        self.stored("late")  # a read is an entry too
        self.commit("late", {JOB: 3})
        last = self.last_index(1)
        done = self.rosterd(1, "--backup-to", self.data(1) / "x", "--before-index", first)
        self.assertEqual((done.returncode, "stop that node" in done.stderr), (FAILED, True))
        self.kill_all()

        beyond = self.back_up_offline(1, 2**62, FAILED)
        end = int(re.search(r"has no index \d+, since it ends at (\d+)", beyond)[1])
        self.assertGreaterEqual(end, last)
        self.assertIn(
            f"leaves out {end - first + 1} entries (up to index {end}), of which 2 would",
            self.back_up_offline(1, first),
        )
        self.assertIn("already exists", self.back_up_offline(1, first, FAILED))
        self.assertIn("leaves out 1 entry", self.back_up_offline(1, end))
        self.assertIn("has no index", self.back_up_offline(1, end + 1, FAILED))

        snapshots = (self.data(1) / "raft/raft").glob("snapshot-*.meta")
        covered = max(int(path.name.split("-")[2]) for path in snapshots)
        self.assertIn(f"covers index {covered},", self.back_up_offline(1, covered, FAILED))
        self.back_up_offline(1, covered + 1)

    def test_mistakes(self):
        self.make(1)
        file = self.cluster.directory / "backup"
        for arguments, status, problem in (
            (["--backup-to", file], USAGE, "needs both"),
            (["--before-index", 5], USAGE, "needs both"),
            (["--backup-to", file, "--before-index", 0], USAGE, "not a positive integer"),
            (["--backup-to", file, "--before-index", ""], USAGE, "not a positive integer"),
            (["--backup-to", file, "--before-index", 5, "--throwaway"], USAGE, "be combined"),
            (["--backup-to", file, "--before-index", 5], FAILED, "correct data.dir"),
        ):
            done = self.rosterd(1, *arguments)
            self.assertEqual((done.returncode, problem in done.stderr), (status, True), done)
        self.assertFalse(self.data(1).exists())
