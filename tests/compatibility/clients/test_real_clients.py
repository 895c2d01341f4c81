"""Tests the checker: builds rosterd with mutations, and expects the scenarios to reveal each of
them.

    tests/compatibility/clients/test_real_clients.py            all three bugs
    tests/compatibility/clients/test_real_clients.py 8          only this one

For each bug, one client plays the scenarios that should show it. One of the named rules must
complain. If the run passes, or only other rules complain, this counts as a failure.
"""

import json
import os
import pathlib
import subprocess
import sys

from tests.mutation.build import PLACE, build

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]


CLIENT = "franz-go"

# Number of the bug in tests/mutation/edits.txt -> (what is wrong, options of run, rules of which
# one must complain).
BUGS = {
    6: (
        "OffsetCommit does not check the generation",
        ["--scenarios", "churn", "--idle", "0", "--no-failover"],
        {"zombie"},
    ),
    8: (
        "a new leader does not re-arm the sessions",
        ["--scenarios", "churn,static", "--idle", "0"],
        {"calm", "settled"},
    ),
    13: (
        "SyncGroup answers with another assignment than the member's of this generation",
        ["--scenarios", "churn", "--idle", "0", "--no-failover"],
        {"settled", "exclusive"},
    ),
}


def problems(bug, options):
    """Returns the rules that have complained about a server with this bug."""
    directory = ROOT / ".cache" / "clients" / f"bug-{bug}"
    (directory / "results.json").unlink(missing_ok=True)
    binary = build(bug, {"rosterd"}, PLACE / "clients") / "server/rosterd"
    subprocess.run(
        [HERE / "run", CLIENT, "--binary", binary, "--directory", directory, *options],
        env={**os.environ, "ROSTER_TIMES": "judge"},  # does not wait long in vain
        stdout=subprocess.DEVNULL,
    )
    results = json.loads((directory / "results.json").read_text())
    return {rule for _, found in results for rule, _ in found}


def main():
    failed = 0
    wanted = [int(word) for word in sys.argv[1:]] or list(BUGS)
    for bug in wanted:
        what, options, rules = BUGS[bug]
        found = problems(bug, options)
        is_caught = bool(found & rules)
        failed += not is_caught
        print(
            f"{'ok' if is_caught else 'FAILED':7}bug {bug}, {what}:"
            f" {'caught by ' + ', '.join(sorted(found)) if found else 'not noticed'}",
            flush=True,
        )
    print(f"{len(wanted) - failed} passed, {failed} failed")
    return 1 if failed else 0


sys.exit(main())
