"""The `access` checker on journals that were written by hand. Times are in seconds."""

import unittest

from jepsen.checkers import access
from jepsen.checkers.verdict import S


def op(what, begin, outcome, seconds=0.1, **more):
    return access.Operation(what, "ann", begin * S, (begin + seconds) * S, outcome, **more)


def tried(what, begin, outcome, password=None, via="PLAIN", **more):
    return op(what, begin, outcome, node="n1", via=via, password=password, partition=0, **more)


CHANGES = [
    op("change", 10, True, password="a", granted=False),
    op("change", 20, True, password="a", granted=True),
    op("change", 30, True, password="b", granted=True),
    op("change", 40, True, password="b", granted=False),
    op("change", 50, None, password=None, granted=False),
]


def violated(*operations, caught_up=()):
    return [found.invariant for found in access.check([*operations, *CHANGES], caught_up)]


class Access(unittest.TestCase):
    def test_decisions_that_fit_the_present_state(self):
        for what, begin, password, valid in (
            ("login", 5, "a", {False}),
            ("login", 15, "a", {True}),
            ("login", 15, "b", {False}),
            ("login", 30, "a", {True, False}),
            ("login", 35, "a", {False}),
            ("login", 90, "b", {True, False}),  # the deletion's outcome is unknown
            ("read", 15, None, {False}),
            ("write", 15, None, {False}),
            ("write", 25, None, {True}),
            ("write", 25, "a", {True}),
            ("write", 35, "a", {True, False}),  # its login is checked separately
            ("write", 45, None, {False}),
        ):
            for outcome in True, False:
                attempt = tried(what, begin, outcome, password)
                wanted = [] if outcome in valid else ["access_control"]
                self.assertEqual(violated(attempt), wanted, attempt)

    def test_a_node_may_be_stale_until_it_restarts_or_the_run_ends(self):
        for attempt in (
            tried("login", 45, True, "a", seconds=1),
            tried("read", 45, True),
            tried("login", 45, True, "a", "HTTP"),
        ):
            self.assertEqual(violated(attempt, caught_up=[("n2", 44 * S), ("n1", 47 * S)]), [])
            for node in "n1", None:
                self.assertEqual(
                    violated(attempt, caught_up=[(node, 44 * S)]), ["access_control"], attempt
                )

    def test_a_stale_node_neither_rejects_a_password_nor_invents_one(self):
        self.assertEqual(
            violated(tried("login", 35, False, "b", "HTTP", seconds=2)), ["access_control"]
        )
        self.assertEqual(
            violated(tried("login", 35, True, "x", "HTTP", seconds=2)), ["access_control"]
        )

    def test_effects(self):
        for begin, outcome, if_stored, if_not in (
            (25, True, [], ["no_lost_commits"]),
            (15, False, ["denied_writes"], []),
            (15, None, [], []),
            (45, None, ["denied_writes"], []),
        ):
            for partitions, wanted in ([0], if_stored), ([], if_not):
                self.assertEqual(
                    violated(
                        tried("write", begin, outcome),
                        op("stored", 99, True, partitions=partitions),
                    ),
                    wanted,
                )
