"""The `owners` checker on journals that were written by hand."""

import unittest

from jepsen.checkers import owners

BEFORE = "begin a 0 5 0; did a 0 5 1; did a 0 5 2; "


def group(entries, log=""):
    """[entries]: `WHAT WORKER SHARD OWNER_EPOCH NUMBER`, with semicolons, in the order of time."""
    text = "".join(f"{time} {line}\n" for time, line in enumerate(entries.split(";")))
    return {"g": (owners.parse(text), log)}


class Owners(unittest.TestCase):
    def test_verdicts(self):
        released = "INFO released shard=t/0 owner_epoch=5 saved=2\n"
        for wanted, entries, log in (
            ([], "begin b 0 6 1", ""),
            ([], "begin a 0 5 2; begin b 0 6 1", ""),  # a restart proves nothing stored
            ([], "saved - 0 0 2; begin b 0 6 2", released),
            ([], "run a 1 5 70; run b 1 6 72", ""),
            ([], "gone - 0 0 0; make - 0 0 0; begin b 0 6 0", released),
            ([], "seen a 0 5 5; seen - 0 0 7; listed a 0 5 5; seen b 0 9 9", ""),
            ([], "withheld h 0 6 4; begin b 0 7 2", ""),  # it begins at the time 4
            (["mutual_exclusion"], "withheld h 0 6 5; begin b 0 7 2", ""),
            (["mutual_exclusion"], "begin b 0 7 2; withheld h 0 6 4", ""),
            ([], "paused - 0 0 0; begin a 1 6 0; resume - 0 0 0; begin b 0 6 2", ""),
            (["pause"], "paused - 0 0 0; did a 0 5 3", ""),
            (["pause"], "paused - 0 0 0; begin b 0 6 2", ""),
            ([], "seek - 0 0 1; sought - 0 0 1; begin b 0 6 1", released),
            ([], "seek - 0 0 9; begin b 0 6 9", released),
            ([], "seek - 0 0 9; begin b 0 6 2", released),
            (["saved_progress"], "seek - 0 0 1; sought - 0 0 1; begin b 0 6 2", released),
            (["saved_progress"], "seek - 0 0 9; sought - 0 0 9; begin b 0 6 2", released),
            ([], "drained b - 0 0; did a 0 5 3; undrain b - 0 0; lasted b - 0 0", ""),
            ([], "drained b - 0 0; begin b 0 6 2; undrain b - 0 0", ""),  # it has rejoined
            (["drain"], "drained b - 0 0; begin b 0 6 2; undrain b - 0 0; lasted b - 0 0", ""),
            (["drain"], "drained a - 0 0; did a 0 5 3; undrain a - 0 0; lasted a - 0 0", ""),
            ([], "saved - 0 0 2; restored - 0 0 1; saved - 0 0 1; begin b 0 6 1", released),
            ([], "run a 1 5 72; restored - 1 0 70000; run b 1 6 71", ""),
            (["mutual_exclusion"], "withheld h 0 6 9; restored - 0 0 1; begin b 0 7 1", ""),
            ([], "seen b 0 6 6; restored - 0 0 1; seen b 0 6 6; seen a 0 5 8", ""),
            (
                ["watch_consistency"],
                "seen b 0 6 6; restored - 0 0 1; seen c 0 8 8; seen a 0 5 9",
                "",
            ),
            (["watch_consistency"], "seen b 0 6 6; restored - 0 0 1; seen a 0 5 5", ""),
            (
                ["watch_consistency"],
                "seen b 0 6 6; restored - 0 0 1; seen a 0 5 7; seen b 0 6 8; seen a 0 5 9",
                "",
            ),
            (["owner_epochs"], "restored - 0 0 1; begin b 0 5 1", ""),
            (["saved_progress"], "restored - 0 0 1; begin b 0 6 0", ""),
            (["cron_at_most_once"], "run a 1 5 72; restored - 1 0 70000; run b 1 6 70", ""),
            (["liveness"], "stuck - - 0 0", ""),
            (["process_health"], "kill a - 0 0", "ERROR: AddressSanitizer"),
            (["mutual_exclusion"], "conflict b 0 6 2", ""),
            (["owner_epochs"], "begin b 0 5 2", ""),
            (["owner_epochs"], "begin a 0 4 2", ""),
            (["saved_progress"], "begin b 0 6 3", ""),
            (["saved_progress"], "begin b 0 6 1", released),
            (["saved_progress"], "begin b 0 6 2; begin c 0 7 1", ""),
            (["saved_progress"], "saved - 0 0 2; begin b 0 6 1", ""),
            (["saved_progress"], "saved - 0 0 2; saved - 0 0 1", ""),
            (["cron_at_most_once"], "run a 1 5 70; run b 1 6 70", ""),
            (["watch_consistency"], "seen a 0 5 7; seen a 0 5 6", ""),
            (["watch_consistency"], "seen b 0 6 6; seen - 0 0 7; seen a 0 5 8", ""),
            (["watch_consistency"], "seen a 0 5 7; listed - 0 0 7", ""),
            (["watch_consistency"], "listed b 0 5 7", ""),
            (["watch_consistency"], "seen c 0 6 6; begin b 0 6 2", ""),
            (["shard_deletion"], "gone - 0 0 0; did a 0 5 3", ""),
            (["shard_deletion"], "gone - 0 0 0; begin b 0 6 0", ""),
            (["saved_progress"], "gone - 0 0 0; make - 0 0 0; begin b 0 6 2", ""),
        ):
            found = [
                violation.invariant for violation in owners.check(group(BEFORE + entries, log))
            ]
            self.assertEqual(found, wanted, entries)

    def test_a_takeover_ends_with_the_last_shard(self):
        groups = group(
            BEFORE + "begin a 1 5 0; kill a - 0 0; begin b 0 6 2; begin c 1 6 0; "
            "stop b - 0 0; spared b - 0 0; begin c 0 7 2"
        )
        self.assertEqual(owners.takeovers(groups), {"kill": [2]})
        self.assertEqual(
            owners.count(groups),
            {
                "worker_faults": 2,
                "handovers": 3,
                "cron_runs": 0,
                "fenced_workers": 0,
                "offsets_read": 0,
                "deletions": 0,
                "versions_seen": 0,
                "duplicates": 0,
                "withheld": 0,
                "crashed_commands": 0,
                "frozen_commands": 0,
                "failed_loads": 0,
                "failed_work": 0,
                "pauses": 0,
                "seeks": 0,
                "drains": 0,
                "policy_failovers": 0,
            },
        )
