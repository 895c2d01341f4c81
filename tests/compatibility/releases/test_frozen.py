"""This build reads the frozen data directory and backup of each release (README.md)."""

import itertools
import json
import pathlib
import shutil
import tempfile

from tests.compatibility.releases import contents, definitions, fixtures
from tests.compatibility.releases.fixtures import FOLDERS
from tests.harness import base, hash_file
from tests.harness.lifecycle import LifecycleTest

DIFFERENCES_SHOWN = 20


def native_offsets(rows):
    """Returns {group: {(topic, partition): offset}}. Kafka's topics would need a gateway."""
    topics = [row["body"] for row in rows if row["row"] == "topic"]
    names = {topic["id"]: topic["name"] for topic in topics if not topic["is_upstream"]}
    by_group = {}
    for row in rows:
        if row["row"] != "offsets" or row["body"]["topic"] not in names:
            continue
        offsets = by_group.setdefault(row["group"], {})
        for entry in row["body"]["offsets"]:
            offsets[names[row["body"]["topic"]], entry["partition"]] = entry["offset"]
    return by_group


class Frozen(LifecycleTest):
    def scratch(self):
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def make_node(self):
        """Makes self.cluster. It reuses the ports of the previous one, which has been stopped."""
        self.tearDown()
        self.clusters.clear()
        return self.make(1, fixtures.SETTINGS)

    def assert_contents(self, path, actual):
        """Compares lines of logdump with those in the file."""
        problems = []
        pairs = itertools.zip_longest(contents.load(path), actual, fillvalue="missing")
        for number, (frozen_line, actual_line) in enumerate(pairs, start=1):
            problems += contents.differences(frozen_line, actual_line, f"{path}:{number}: line")
        if problems:
            self.fail("\n".join(["The storage format has changed:", *problems[:DIFFERENCES_SHOWN]]))

    def assert_serves(self, folder):
        expected = native_offsets(contents.load(folder / "state.jsonl"))
        self.assertTrue(expected)
        self.assertEqual({group: self.stored(group) for group in expected}, expected)
        self.assertEqual(self.commit("new", {("jobs", 0): 1}), {0})

    def test_the_log_has_the_same_records_and_results(self):
        for folder in FOLDERS:
            data = fixtures.copy_without_snapshot(folder / "data", self.scratch() / "data")
            self.assert_contents(folder / "log.jsonl", contents.of_directory(data))

    def test_the_log_leads_to_the_same_state(self):
        for folder in FOLDERS:
            data = fixtures.copy_without_snapshot(folder / "data", self.scratch() / "data")
            # Another release makes no backup that ends before the index of this file.
            (data / "raft/state_hash").unlink()
            backup = self.scratch() / "backup"
            fixtures.back_up_before_last_entry(data, backup)
            self.assert_contents(folder / "state.jsonl", contents.rows(contents.of_backup(backup)))

    def test_the_snapshot_has_the_same_state(self):
        for folder in FOLDERS:
            lines = contents.of_directory(folder / "data")
            self.assert_contents(folder / "state.jsonl", contents.rows(lines))

    def test_the_backup_has_the_same_state(self):
        for folder in FOLDERS:
            lines = contents.of_backup(folder / "backup")
            self.assert_contents(folder / "state.jsonl", contents.rows(lines))

    def test_a_node_starts_from_the_snapshot_and_from_the_log(self):
        copiers = (shutil.copytree, fixtures.copy_without_snapshot)
        for folder, copy in itertools.product(FOLDERS, copiers):
            cluster = self.make_node()
            copy(folder / "data", cluster.node_dir(1) / "data")
            cluster.start()
            self.assert_serves(folder)

            # A leader changes the state at once, and what it does depends on the date. Its state
            # must equal the frozen one plus the entries that it has appended.
            index, state_hash = base.settled(cluster)[1]
            entries = contents.select(fixtures.stop_and_dump(cluster), "entry")
            hashes = {entry["index"]: entry["hash"] for entry in entries if "hash" in entry}
            frozen_end = contents.load(folder / "log.jsonl")[-1]
            self.assertEqual(hashes[frozen_end["index"]], frozen_end["hash"])
            self.assertEqual(hashes[index], state_hash)

    def test_the_feature_level_rises_to_the_highest_in_one_step(self):
        for folder in FOLDERS:
            cluster = self.make_node()
            shutil.copytree(folder / "data", cluster.node_dir(1) / "data")
            cluster.start()
            self.ctl("upgrade", "finish")
            cluster.kill(1)
            cluster.start()
            levels = json.loads(self.ctl("upgrade", "status", "-o", "json"))
            self.assertEqual(levels["feature_level"], levels["common_feature_level"])
            self.assert_serves(folder)

    def test_the_saved_hash_is_compared(self):
        """A file in another format would count as damaged, and silently disable the check."""
        for folder in FOLDERS:
            cluster = self.make_node()
            cluster.expected_exits |= {78}
            data = shutil.copytree(folder / "data", cluster.node_dir(1) / "data")
            hash_file.change_hash(data / "raft/state_hash")
            # Right after a freeze, this is still the build that has written the file.
            is_same_build = (
                fixtures.build_name().encode() in (data / "raft/state_hash").read_bytes()
            )
            cluster.spawn(1)
            event = "raftlog_replay_differs" if is_same_build else "replay_mismatch"
            self.wait_log(cluster, 1, event)
            if not is_same_build:
                cluster.processes[1].wait()

    def test_the_backup_is_restored(self):
        for folder in FOLDERS:
            cluster = self.make_node()
            fixtures.restore(cluster, folder / "backup")
            self.assert_serves(folder)
            first_snapshot = contents.rows(fixtures.stop_and_dump(cluster))
            self.assert_contents(folder / "restored.jsonl", first_snapshot)

    def test_stored_enums_keep_their_numbers(self):
        for folder in FOLDERS:
            frozen = json.loads((folder / "enums.json").read_text())
            problems = contents.differences(frozen, definitions.enums(), folder.name)
            self.assertEqual(list(problems), [])

    def test_the_next_release_will_have_all_records_and_rows(self):
        folder = self.scratch()
        fixtures.write(folder, self.scratch(), self.ports.base)
        self.assertEqual(fixtures.gaps(folder, definitions.structs()), [], "Extend history.py.")
