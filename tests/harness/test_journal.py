"""Tests that the checker of journal.py finds each fault."""

import unittest

from tests.harness import journal

# Worker a does items 5 and 6, and is killed at 12.5 while it does item 7. Worker b goes on with
# item 7.
GOOD = """begin 0 5 10 a 1 11.0
end 0 5 10 a 1 11.5
begin 0 6 10 a 1 11.5
end 0 6 10 a 1 12.0
begin 0 7 10 a 1 12.0
begin 0 7 11 b 2 14.0
end 0 7 11 b 2 14.5
"""


def evaluate(text, partitions=(0,), kills={"a": 12.5}, now=15.0, limit_s=2.0, redone_s=0.3):
    return journal.evaluate(text, partitions, kills, now, limit_s, redone_s)


class Checker(unittest.TestCase):
    def check(self, text, phrase, **how):
        found = evaluate(text, **how)
        self.assertEqual(len(found), 1, found)
        self.assertIn(phrase, found[0])

    def test_good(self):
        self.assertEqual(evaluate(GOOD), [])
        self.assertAlmostEqual(journal.longest_alone(GOOD, {"a": 12.5}), 1.5)

    def test_conflict(self):
        self.check(GOOD + "conflict 0 7 12 c 3 14.2\n", "conflict")

    def test_overlap(self):
        self.check(GOOD.replace("begin 0 7 11 b 2 14.0", "begin 0 7 11 b 2 11.9"), "is at work")

    def test_epoch(self):
        self.check(GOOD.replace(" 11 b ", " 10 b "), "owner epoch 10 after 10")
        self.check(GOOD.replace(" 11 b ", " 9 b "), "owner epoch 9 after 10")
        self.assertEqual(evaluate(GOOD.replace(" 11 b ", " 10 a ")), [])

    def test_left_out(self):
        self.check(GOOD.replace("0 7 11", "0 8 11"), "7 is left out")

    def test_done_again(self):
        self.check(GOOD.replace("0 7 11", "0 6 11"), "6 is done again, 0.50 s old")
        self.assertEqual(evaluate(GOOD.replace("0 7 11", "0 6 11"), redone_s=0.6), [])
        self.check(GOOD.replace("0 7 11", "0 6 11"), "6 is done again though nobody", kills={})

    def test_alone(self):
        self.check(GOOD, "alone for 1.50 s", limit_s=1.4)
        self.check(GOOD, "alone at the end", now=17.0)
        self.check(GOOD, "partition 1 was never worked on", partitions=(0, 1))
