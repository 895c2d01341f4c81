"""On generated histories the zones and the search agree. They find no fault in a correct server,
and most of the bugs. (agree.py compares with Porcupine on 1,000 histories.)
"""

import collections
import unittest

from jepsen.checkers import check, generate, search, zones
from jepsen.checkers.generations import Generations
from jepsen.checkers.ops import History
from jepsen.checkers.registers import Registers

SEEDS = 20
OPERATIONS = 300

# The share of histories with a bug in which it must be found. If a wrong or lost value is not read
# before the next commit, the history does not show it. The `log` checker finds it in the log.
RATES = {
    "lost": 0.3,
    "rollback": 0.8,
    "stale": 0.8,
    "nofence": 1.0,
    "rejected": 0.4,
    "invented": 1.0,
}


def evaluate(events):
    """Returns whether the zones find a violation, whether the search does, and all violations."""
    history = History(events)
    generations = Generations(history)
    registers = Registers(history, generations)
    by_zones, by_search = False, False
    for register in registers.registers.values():
        if not register.is_ambiguous:
            by_zones |= zones.check_register(register) is not None
            by_search |= search.check_register(register) is not None
    registers = Registers(history, generations)
    found = history.problems + registers.violations
    found += list(check.check_registers(history, registers))
    found += [v for v in generations.check() if v.invariant == "fencing"]
    return by_zones, by_search, found


class Generated(unittest.TestCase):
    def test_correct(self):
        for kind in ("members", "simple"):
            for seed in range(SEEDS):
                events, _ = generate.generate(seed, None, OPERATIONS, kind)
                _, _, found = evaluate(events)
                with self.subTest(kind=kind, seed=seed):
                    self.assertEqual([v.text for v in found], [])

    def test_bugs(self):
        for bug in generate.MEMBERS_BUGS:
            counts = collections.Counter()
            for seed in range(SEEDS):
                events, fired = generate.generate(seed, bug, OPERATIONS)
                by_zones, by_search, found = evaluate(events)
                with self.subTest(bug=bug, seed=seed):
                    self.assertEqual(by_zones, by_search, "zones and search differ")
                counts["fired"] += fired
                counts["found"] += fired and bool(found)
            with self.subTest(bug=bug):
                self.assertGreaterEqual(counts["fired"], SEEDS // 2)
                self.assertGreaterEqual(counts["found"] / counts["fired"], RATES[bug])

    def test_simple_bugs(self):
        """Few of these bugs are visible in a history, but some of all kinds together must be."""
        found = collections.Counter()
        for bug in generate.SIMPLE_BUGS:
            for seed in range(SEEDS):
                events, fired = generate.generate(seed, bug, OPERATIONS, "simple")
                _, _, violations = evaluate(events)
                if fired and violations:
                    found[bug] += 1
        for bug in generate.SIMPLE_BUGS:
            self.assertGreater(found[bug], 0, bug)
