"""A history that was broken in one place must get another verdict, at the rates below. If a
mutation only hides something, the verdict must stay. The history is the beginning of a recorded
run.
"""

import gzip
import json
import pathlib
import unittest

from jepsen.checkers import check, mutate
from jepsen.checkers.ops import History

RECORDED = pathlib.Path(__file__).resolve().parent / "goldens/recorded/smoke.jsonl.gz"
EACH = 8

# The least share of mutations that must change the verdict. If a read returns an older value or
# none, concurrent commits can hide this. A generation of one is what the first join of a group
# receives.
RATES = {
    "stale_read": 1.0,
    "none_read": 1.0,
    "other_offset": 1.0,
    "rejected_but_read": 1.0,
    "older_generation": 1.0,
    "generation_falls": 1.0,
    "other_assignment": 1.0,
    "evicted": 1.0,
    "unknown_error": 1.0,
}


def recorded():
    with gzip.open(RECORDED, "rt", encoding="utf-8") as file:
        return [json.loads(line) for line in file]


def violations_of(events):
    result = check.evaluate(History(events, {"floors": {}}))
    return [violation.text for violation in result.violations]


class Mutations(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.events = recorded()

    def test_unchanged(self):
        self.assertEqual(violations_of(self.events), [])

    def test_breaking(self):
        for mutation in mutate.BREAKING:
            flipped, tried = 0, 0
            for seed in range(EACH):
                events = mutate.mutate(self.events, mutation, seed)
                self.assertIsNotNone(events, f"{mutation.__name__} finds no place")
                tried += 1
                if violations_of(events):
                    flipped += 1
            with self.subTest(mutation=mutation.__name__):
                self.assertGreaterEqual(flipped / tried, RATES[mutation.__name__])

    def test_neutral(self):
        for mutation in mutate.NEUTRAL:
            for seed in range(EACH):
                events = mutate.mutate(self.events, mutation, seed)
                with self.subTest(mutation=mutation.__name__, seed=seed):
                    self.assertEqual(violations_of(events), [])
