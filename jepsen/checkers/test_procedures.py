"""Membership changes, backups and restores, on histories that were written by hand."""

import unittest

from jepsen.checkers import check, notation, procedures
from jepsen.checkers.ops import History

BEFORE = (
    "A 0-1 join m1 @1 | A 2-3 commit a | A 4-5 commit b | A 6-7 commit c !22 | A 8-9 commit d ?"
)


def observed(time, event, node=None, **more):
    return {
        "time": time,
        "process": "lab",
        "type": "info",
        "f": "observed",
        "value": {"node": node, "event": event, **more},
    }


def restored(letter, time=20, index=9, survivors=()):
    offset = notation.offset_of(letter)
    return observed(
        time,
        "restored",
        "1.backup",
        index=index,
        survivors=survivors,
        offsets={"g": [["t", 0, offset, -1, letter]]},
    )


def changed(time, members, removed=(), added=()):
    return observed(
        time,
        "changed",
        command="cluster",
        began=(time - 1) * notation.MS,
        leader=1,
        removed=removed,
        added=added,
        members=members,
    )


def evaluate(lines, *raw):
    case = notation.Case(True, "")
    case.lines = filter(None, f"{BEFORE} | {lines}".split(" | "))
    case.raw = raw
    events = case.events()
    clusters = [(History(some), None) for some in procedures.split(events)]
    return check.evaluate(History(events, {"nodes": 3}), clusters=clusters)


class Procedures(unittest.TestCase):
    def expect(self, wanted, lines, *raw):
        found = evaluate(lines, *raw).violations
        with self.subTest(lines=lines, raw=raw):
            self.assertEqual({one.invariant for one in found}, set(wanted.split()), found)

    def test_a_restored_cluster_has_exactly_the_offsets_of_the_backup(self):
        self.expect("", "B 30-31 fetch a", restored("a"))
        self.expect("", "B 19-21 fetch b", restored("a"))
        self.expect("", "B 30-31 fetch a | B 50-51 fetch b", restored("a"), restored("b", 40))
        self.expect("no_phantom_reads", "B 30-31 fetch a", restored("b"))
        self.expect("no_phantom_reads", "B 30-31 fetch b", restored("a"))
        self.expect("linearizability no_lost_commits", "B 30-31 fetch -", restored("a"))

    def test_a_restore_excuses_no_other_loss(self):
        self.expect("linearizability no_lost_commits", "B 10-11 fetch a", restored("a"))
        self.expect(
            "linearizability no_lost_commits",
            "B 30-31 commit e @-1 | B 32-33 fetch a",
            restored("a"),
        )

    def test_a_restore_fences_members_and_generations(self):
        self.expect(
            "",
            "A 10-11 heartbeat m1 @1 | A 30-31 heartbeat m1 @1 !25 | A 32-33 join m2 @9",
            restored("a"),
        )
        self.expect("restore", "A 30-31 heartbeat m1 @1", restored("a"))
        self.expect("restore", "A 30-31 join m1 @9", restored("a"))
        self.expect("restore", "B 30-31 commit e @1 by=m2", restored("a"))
        self.expect("generations", "A 10-11 join m1 @3 | B 30-31 join m2 @2", restored("a"))

    def test_a_recovery_has_what_survivors_had_and_invents_nothing(self):
        state = "lab 10 observed state n1 index=10 hash=ff"
        self.expect("", state, restored("d", index=10, survivors=["n1"]))
        self.expect("", state, restored("a", survivors=["n2"]))
        self.expect("restore", state, restored("a", survivors=["n1"]))
        self.expect("restore", "", restored("c"))
        self.expect("restore", "", restored("z"))

    def test_a_backup_has_the_state_of_the_nodes(self):
        state = observed(10, "state", "n1", index=5, hash="ff")
        self.expect("", "", state, observed(11, "backup", "1.backup", index=5, hash="ff"))
        self.expect(
            "replica_consistency", "", state, observed(11, "backup", "1.backup", index=5, hash="ee")
        )

    def test_members_follow_from_the_changes(self):
        replaced = changed(10, [1, 2, 4], [3], [4])
        self.expect("", "", replaced, changed(12, [1, 2, 4], [4], [4]))
        self.expect("administration", "", replaced, changed(12, [1, 2, 3]))
        self.expect("administration", "", changed(10, [1, 2, 3], added=[4]))
        self.expect("administration", "", observed(10, "procedure_failed", message="timed out"))

    def test_counts(self):
        result = evaluate(
            "N 11-15 nemesis kill n1",
            changed(10, [2, 3], [1]),
            changed(14, [2, 3, 4], added=[4]),
            restored("a"),
            observed(12, "transferred"),
            observed(16, "backup", index=1, hash="ff"),
        )
        self.assertEqual(
            procedures.count(result.history),
            {
                "node_changes": 2,
                "node_changes_in_faults": 1,
                "leaders_removed": 1,
                "transfers": 1,
                "backups": 1,
                "backups_in_faults": 0,
                "restores": 1,
                "recoveries": 0,
            },
        )
