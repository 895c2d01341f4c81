"""The `delivery` checker on small journals of one group and one partition."""

import unittest

from jepsen.checkers import delivery

WITHOUT_GROUP = ("produced", "input", "done")
FIVE = "commit 5 1, committed 5 1"
NINE = "commit 9 2, committed 9 2"
INPUT = "produced 0 70, produced 1 71, input 0 70, input 1 71, finished"
PROCESSED = f"{INPUT}, processed 0, processed 1"


def violated(steps, group="plain", end=", done"):
    """[steps]: `WHAT [OFFSET [NUMBER]]`, with commas, in the order of time."""
    lines = []
    for time, step in enumerate((steps + end).split(","), 1):
        what, *numbers = step.split()
        offset, number, *_ = [*numbers, 0, 0]
        owner = "-" if what in WITHOUT_GROUP else group
        lines.append(f"{time} {what} {owner} 0 {offset} {number}")
    return [violation.invariant for violation in delivery.check(delivery.parse(lines))]


def fetch(offset):
    return f"fetch 0 3, fetched {offset} 3"


class Offsets(unittest.TestCase):
    def test_valid(self):
        for why, steps in {
            "no commit yet": fetch(0),
            "the last commit": f"{FIVE}, {NINE}, {fetch(9)}",
            "a commit during the fetch": f"{FIVE}, fetch 0 3, {NINE}, fetched 5 3",
            "an unanswered commit is lost": f"{FIVE}, commit 9 2, {fetch(5)}",
            "an unanswered commit arrives late": f"commit 5 1, {NINE}, {fetch(5)}",
            "concurrent commits": f"commit 5 1, {NINE}, committed 5 1, {fetch(5)}",
            "a member commits a lower offset": f"{NINE}, {FIVE}, {fetch(5)}",
        }.items():
            self.assertEqual(violated(steps), [], why)

    def test_invalid(self):
        for why, steps in {
            "the offset is lost": f"{FIVE}, {fetch(0)}",
            "a move rewinds": f"{FIVE}, {NINE}, moved_to_kafka, {fetch(5)}",
            "another commit is unanswered": f"{FIVE}, commit 7 4, {NINE}, {fetch(5)}",
            "an aborted offset": f"{FIVE}, aborted, {fetch(9)}",
            "the offset of an open transaction": f"{FIVE}, {fetch(9)}, {NINE}",
        }.items():
            self.assertEqual(violated(steps), ["resume_offset"], why)


class Records(unittest.TestCase):
    def test_a_plain_group_may_repeat_but_not_skip(self):
        self.assertEqual(violated(f"{PROCESSED}, processed 1"), [])
        self.assertEqual(violated(f"{INPUT}, processed 1, processed 1"), ["no_lost_records"])
        self.assertEqual(violated(INPUT), ["no_lost_records"])

    def test_a_transactional_group_copies_each_record_once(self):
        for offsets, wrong in (("01", 0), ("0", 1), ("011", 1), ("012", 1), ("00", 2)):
            steps = PROCESSED + "".join(f", output {offset}" for offset in offsets)
            self.assertEqual(violated(steps, "transactional"), ["exactly_once"] * wrong, offsets)

    def test_the_input_has_each_acknowledged_record_once(self):
        self.assertEqual(violated("input 0 70"), [])
        self.assertEqual(violated("produced 0 70"), ["no_lost_records"])
        self.assertEqual(violated("produced 0 70, input 0 70, input 1 70"), ["exactly_once"])

    def test_the_clients_must_finish(self):
        self.assertEqual(violated(PROCESSED, end=""), ["liveness"])
