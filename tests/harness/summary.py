"""Prints the last line of tests/run.

    summary.py LOGS VERDICT

The directory LOGS has ctest's lists of all tests (*.json), and the results of its runs (*.xml).
A test counts once, and has failed if it failed in any build.
"""

import collections
import json
import pathlib
import sys
from xml.etree import ElementTree

KINDS = ("unit", "scenario", "simulation", "integration", "lint")


def kinds_of(listing):
    """Maps the name of each test in ctest's JSON listing to its label of KINDS, or to None."""
    kinds = {}
    for test in json.loads(listing)["tests"]:
        properties = {entry["name"]: entry["value"] for entry in test["properties"]}
        labels = properties.get("LABELS", ())
        kinds[test["name"]] = next((kind for kind in KINDS if kind in labels), None)
    return kinds


def outcome(case):
    """Returns "passed", "skipped" or "failed" for a JUnit testcase element."""
    if case.get("status") == "run":
        return "passed"
    # ctest also reports a test as skipped if its program is missing.
    skipped = case.find("skipped")
    if skipped is not None and skipped.get("message").startswith("SKIP_"):
        return "skipped"
    return "failed"


def counted(words):
    """Returns a text like "5 passed, 1 failed"."""
    return ", ".join(f"{n} {word}" for word, n in collections.Counter(words).most_common())


def summary(logs, verdict):
    kinds, outcomes = {}, {}
    for path in logs.glob("*.json"):
        kinds |= kinds_of(path.read_text())
    for path in logs.glob("*.xml"):
        for case in ElementTree.parse(path).iter("testcase"):
            if outcomes.get(case.get("name")) != "failed":
                outcomes[case.get("name")] = outcome(case)
    if not outcomes:
        return f"{verdict}: no test results."
    line = f"{verdict}: {counted(outcomes.values())} of {len(kinds)} tests."
    omitted = [kind or "unlabelled" for name, kind in kinds.items() if name not in outcomes]
    if omitted:
        return f"{line} Not run: {counted(omitted)} (tests/run --all)."
    return f"{line} Not run: the slower suites (.ci/full)."


if __name__ == "__main__":
    print(summary(pathlib.Path(sys.argv[1]), sys.argv[2]))
