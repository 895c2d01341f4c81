"""R22 (divergence alarm): no release gets another state from a node's log than the last one had.
The other release is that of other_release.c."""

import json
import os
import random
import signal
import subprocess

from tests.harness import base, hash_file, http_api
from tests.harness.lifecycle import LifecycleTest
from tests.harness.programs import REJECTED, ROSTERD

OTHER = os.environ.get("ROSTERD_OTHER", f"{ROSTERD}_other")
OTHER_RELEASE = "0.0.9+the-longest-name-that-fits"
FAILED, FATAL, MISMATCH = 1, 70, 78
JOB = ("jobs", 0)
OFFSETS = {"billing": 100, "mail": 200, "search": 300}


class ReplayTest(LifecycleTest):
    def begin(self, count, binary, topic="extra-id"):
        """Starts a cluster with three groups. The releases differ from the creation of the topic
        "extra-id" on."""
        self.make(count)
        self.cluster.expected_exits |= {MISMATCH}
        self.cluster.binary = binary
        self.cluster.start()
        self.cluster.create_topic("jobs", 1)
        self.cluster.create_topic(topic, 1)
        for group in OFFSETS:
            self.assertEqual(self.commit(group, {JOB: 0}), {0})
        # Only these records name their groups by id.
        for group, offset in OFFSETS.items():
            self.assertEqual(self.commit(group, {JOB: offset}), {0})
        base.settled(self.cluster)

    def hash_file(self, i):
        return self.cluster.node_dir(i) / "data/raft/state_hash"

    def saved_index(self, i):
        return hash_file.saved_index(self.hash_file(i))

    def wait_saved(self, i):
        index = int(base.status(self.cluster, i)["index"])
        self.wait(lambda: self.saved_index(i) >= index, 10, f"node {i} does not save its hash")

    def stop_all(self):
        for i in self.cluster.alive():
            self.assertEqual(self.cluster.kill(i, signal.SIGTERM), 0)

    def spawn(self, binary, *nodes):
        self.cluster.binary = binary
        for i in nodes:
            self.cluster.spawn(i)

    def wait_exit(self, i):
        self.wait(lambda: not self.cluster.is_alive(i), 10, f"node {i} does not exit")
        return self.cluster.processes[i].returncode

    def assert_names_the_cure(self, text, i=1):
        self.assertIn(f"run {OTHER_RELEASE} again", text)
        self.assertIn(f"create a backup with {OTHER_RELEASE} and restore it", text)
        self.assertIn(f"delete {self.hash_file(i)} ", text)

    def assert_rejects_start(self):
        self.spawn(ROSTERD, 1)
        self.assertEqual(self.wait_exit(1), MISMATCH)
        self.assert_names_the_cure(base.log_text(self.cluster, 1).splitlines()[-1])

    def assert_serves(self, binary):
        self.cluster.binary = binary
        self.cluster.start()
        self.assertEqual({group: self.stored(group)[JOB] for group in OFFSETS}, OFFSETS)


class Start(ReplayTest):
    def test_a_release_with_the_same_result_starts(self):
        self.begin(1, OTHER, topic="plain")
        for binary in (ROSTERD, OTHER):
            self.stop_all()
            self.assert_serves(binary)

    def test_a_clean_stop_saves_the_last_entry(self):
        self.begin(1, OTHER, topic="plain")
        self.wait_saved(1)
        self.cluster.create_topic("extra-id", 1)
        self.stop_all()
        self.assert_rejects_start()
        self.assert_rejects_start()
        self.assert_serves(OTHER)

    def test_the_timer_saves_before_a_crash(self):
        self.begin(1, OTHER)
        self.wait_saved(1)
        self.cluster.kill(1)
        self.assert_rejects_start()
        self.assert_serves(OTHER)

    def test_a_backup_is_the_way_forward(self):
        self.begin(1, OTHER)
        backup = self.cluster.directory / "backup"
        self.ctl("backup", "create", backup)
        self.stop_all()
        self.restore(backup)

    def test_nodes_that_restart_together(self):
        self.begin(3, OTHER)
        self.stop_all()
        self.spawn(ROSTERD, 1, 2, 3)
        # The first to exit may take the majority with it, before the others have replayed.
        self.wait(lambda: len(self.cluster.alive()) < 2, 20, "a majority is still running")
        for i in set(self.cluster.ids) - set(self.cluster.alive()):
            self.assertEqual(self.wait_exit(i), MISMATCH)
        for i in self.cluster.alive():
            self.cluster.kill(i)
        self.assert_serves(OTHER)

    def test_nothing_is_saved_before_the_replay_is_checked(self):
        """Without a majority, node 1 applies nothing after its snapshot."""
        self.make(3, {"raft.snapshot.threshold.bytes": 65536})
        self.cluster.expected_exits |= {MISMATCH}
        self.cluster.binary = OTHER
        self.cluster.start()
        self.cluster.create_topic("jobs", 1)
        self.write_bytes(1 << 17)
        self.wait_log(self.cluster, 1, "raftlog_snapshot_taken")
        self.cluster.reconfigure({"raft.snapshot.threshold.bytes": 1 << 26})
        self.stop_all()
        self.cluster.start()
        self.cluster.create_topic("extra-id", 1)
        base.settled(self.cluster)
        self.stop_all()
        saved = self.hash_file(1).read_bytes()

        self.spawn(ROSTERD, 1)
        self.wait_probe(1, "/livez")
        self.stop_all()
        self.assertEqual(self.hash_file(1).read_bytes(), saved)

    def test_a_follower_with_a_long_log_is_checked_before_anything_else(self):
        """A follower replays a long log in several steps, after each of which a snapshot is due.
        The divergence alarm must not end it first, since that would remove the file."""
        self.begin(3, OTHER)
        self.write_bytes(4 << 20)
        base.settled(self.cluster)
        self.assertEqual(self.cluster.kill(1, signal.SIGTERM), 0)
        self.cluster.reconfigure({"raft.snapshot.threshold.bytes": 65536}, nodes=[1])
        self.assert_rejects_start()
        self.assertEqual(list(self.hash_file(1).parent.glob("raft/snapshot-*")), [])

        self.assert_serves(OTHER)
        self.wait_log(self.cluster, 1, "raftlog_snapshot_taken")

    def test_the_same_release_logs_an_error_and_goes_on(self):
        self.begin(1, ROSTERD)
        self.stop_all()
        hash_file.change_hash(self.hash_file(1))
        self.assert_serves(ROSTERD)
        self.stop_all()
        self.assert_serves(ROSTERD)
        self.assertEqual(base.log_text(self.cluster, 1).count("ERROR raftlog_replay_differs"), 1)

    def test_a_missing_or_damaged_file_is_ignored(self):
        self.begin(1, OTHER, topic="plain")
        for damage in (
            lambda path: path.unlink(),
            lambda path: path.write_bytes(path.read_bytes()[:20]),
            lambda path: path.write_bytes(path.read_bytes()[:12] + bytes(44)),
        ):
            self.stop_all()
            damage(self.hash_file(1))
            self.assert_serves(ROSTERD)
            self.wait_saved(1)
        self.assertNotIn("ERROR", base.log_text(self.cluster, 1))

    def test_a_file_that_cannot_be_opened_is_not_ignored(self):
        self.begin(1, ROSTERD)
        self.stop_all()
        self.hash_file(1).unlink()
        self.hash_file(1).mkdir()
        self.cluster.expected_exits |= {FAILED}
        self.spawn(ROSTERD, 1)
        self.assertEqual(self.wait_exit(1), FAILED)
        self.assertIn(f"cannot use {self.hash_file(1)}: ", base.log_text(self.cluster, 1))

    def test_a_new_cluster_ignores_the_file_of_an_old_one(self):
        self.begin(1, OTHER)
        self.stop_all()
        saved_index, saved = self.saved_index(1), self.hash_file(1).read_bytes()
        self.cluster.wipe(1)
        self.cluster.start()
        self.stop_all()
        for name in ("voter", "hard_state", "config_epoch", "raft"):
            subprocess.run(["rm", "-r", self.hash_file(1).parent / name], check=True)
        self.hash_file(1).write_bytes(saved)

        self.cluster.binary = ROSTERD
        self.cluster.start()
        self.cluster.create_topic("jobs", 1)
        for offset in range(saved_index):
            self.assertEqual(self.commit("group", {JOB: offset}), {0})

    def test_the_right_release_starts_after_a_divergence(self):
        self.begin(3, ROSTERD, topic="plain")
        self.cluster.expected_exits |= {FATAL}
        self.assertEqual(self.cluster.kill(3, signal.SIGTERM), 0)
        self.spawn(OTHER, 3)
        self.wait_probe(3)

        self.cluster.create_topic("extra-id", 1)

        def has_diverged():
            self.commit("filler", {JOB: 1})  # hashes are compared only after a later second
            return not self.cluster.is_alive(3)

        self.wait(has_diverged, 20, "node 3 does not exit")
        self.assertIn("raftlog_state_diverged", base.log_text(self.cluster, 3))
        self.assertFalse(self.hash_file(3).exists())
        self.assert_serves(ROSTERD)
        self.assertEqual(len(set(base.settled(self.cluster).values())), 1)

    def write_bytes(self, count):
        for _ in range(count // 4000):
            self.commit("filler", {JOB: (1, -1, random.randbytes(2000).hex())})

    def restore(self, backup):
        about = self.ctl("backup", "verify", backup, "-o", "json")
        self.cluster.reconfigure({"cluster.id": json.loads(about)["restore_as"]})
        self.spawn(ROSTERD, 1)
        self.ctl("backup", "restore", backup)
        self.assert_serves(ROSTERD)


class Recovery(ReplayTest):
    def start_survivor(self, topic):
        """Leaves node 1 alone with this release. It has loaded its log, and applied nothing."""
        self.begin(3, OTHER, topic)
        self.stop_all()
        self.spawn(ROSTERD, 1)
        self.wait_probe(1, "/livez")
        self.wait(
            lambda: http_api.get(self.cluster, 1, "/node/log").json["last_index"],
            10,
            "the log is not loaded",
        )

    def back_up_offline(self, before_index):
        self.path = self.cluster.directory / f"before-{before_index}.backup"
        command = [ROSTERD, "--config", self.cluster.config(1), "--backup-to", self.path]
        command += ["--before-index", str(before_index)]
        return subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)

    def stop_before_an_unsaved_entry(self, topic):
        """Leaves a single node's directory whose last entry follows the saved index, as after a
        crash in that entry. Returns Raft's index of that entry."""
        self.begin(1, OTHER, topic)
        self.stop_all()
        saved = self.hash_file(1).read_bytes()
        self.cluster.start()
        self.commit("late", {JOB: 1})
        last_index = http_api.get(self.cluster, 1, "/node/log").json["last_index"]
        self.stop_all()
        self.hash_file(1).write_bytes(saved)
        return last_index

    def test_recover_rejects_another_state(self):
        self.start_survivor("extra-id")
        path = self.cluster.directory / "saved"
        output = self.ctl("cluster", "recover", path, status=REJECTED, nodes=[1])
        self.assert_names_the_cure(output)
        self.assertFalse(path.exists())

    def test_recover_accepts_the_same_state(self):
        self.start_survivor("plain")
        self.assertEqual(http_api.get(self.cluster, 1, "/node/backup").status, 200)

    def test_an_offline_backup_rejects_another_state(self):
        done = self.back_up_offline(self.stop_before_an_unsaved_entry("extra-id"))
        self.assertEqual(done.returncode, MISMATCH, done)
        self.assert_names_the_cure(done.stderr)
        self.assertFalse(self.path.exists())

    def test_an_offline_backup_must_reach_the_saved_index(self):
        last_index = self.stop_before_an_unsaved_entry("plain")
        self.assertEqual(self.back_up_offline(last_index).returncode, 0)
        self.assertEqual(self.back_up_offline(5).returncode, MISMATCH)
