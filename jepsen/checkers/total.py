"""Adds up many runs: total.py DIR...

Each DIR is the directory of a run (with results.json), or contains such directories. Prints
metrics for all of them, and the unavailability by fault. Exit status 1 if any run found a
violation, 2 if any was invalid.
"""

import argparse
import collections
import json
import pathlib
import statistics
import sys

SUMMED = (
    "faults",
    "leader_changes",
    "rebalances_in_faults",
    "restarts",
    "snapshot_installs",
    "ok",
    "acknowledged",
    "unknown",
    "fenced",
    "node_changes",
    "backups",
    "restores",
    "recoveries",
)


def find(directories):
    """Yields (directory, the content of its results.json) for each run."""
    for directory in directories:
        direct = directory / "results.json"
        paths = [direct] if direct.exists() else sorted(directory.glob("*/results.json"))
        for path in paths:
            result = json.loads(path.read_text(encoding="utf-8"))
            add_lab(path.with_name("lab.json"), result)
            yield path.parent, result


def add_lab(path, result):
    """Complaints of the lab, and the number of processes that wanted to run (the machine's
    load)."""
    if not path.exists():
        return
    lab = json.loads(path.read_text(encoding="utf-8"))
    result["load"] = lab.get("load", [])
    for problem in lab["problems"]:
        result["verdict"] = "violation"
        result["violations"].append({"invariant": "lab", "text": problem})


def add_up(runs):
    """Returns the sums of the runs' counts, and the number of runs with each verdict."""
    total = collections.Counter()
    verdicts = collections.Counter()
    for _, result in runs:
        verdicts[result["verdict"]] += 1
        total["seconds"] += result.get("seconds", 0)
        for name in SUMMED:
            total[name] += result["counts"].get(name, 0)
    return total, verdicts


def report(runs):
    """Yields the lines to print. [runs]: a list from find()."""
    total, verdicts = add_up(runs)
    yield f"{len(runs)} runs, {total['seconds'] / 3600:.2f} hours: " + ", ".join(
        f"{n} {verdict}" for verdict, n in sorted(verdicts.items())
    )
    yield ", ".join(f"{total[name]:,} {name.replace('_', ' ')}" for name in SUMMED)
    loads = [load for _, result in runs for load in result.get("load", [])]
    if loads:
        yield f"the machine's load: median {statistics.median(loads):.1f}, worst {max(loads):.1f}"
    shares = [result["log"]["share"] for _, result in runs if "share" in result.get("log", {})]
    if shares:
        yield (
            f"acknowledged commits that the nodes' logs cover: {statistics.mean(shares):.1%}, "
            f"least {min(shares):.1%}"
        )
    for directory, result in runs:
        for violation in result["violations"][:3]:
            yield f"{directory}: {violation['invariant']}: {violation['text']}"
        for reason in result["invalid"][:3]:
            yield f"{directory}: coverage: {reason}"
    yield ""
    yield from unavailability_table(runs)


def unavailability_table(runs):
    counts = collections.Counter()
    gaps_by_fault = collections.defaultdict(list)  # the checked ones, in election timeouts
    for _, result in runs:
        for row in result["unavailability"]:
            timeout_ms = result["options"].get("election_timeout_ms", 300)
            counts[row["fault"]] += row["count"]
            gaps_by_fault[row["fault"]] += [ms / timeout_ms for ms in row.get("checked_ms", [])]
    yield "| fault | times | checked | median | worst |"
    yield "|---|---|---|---|---|"
    for fault, count in sorted(counts.items()):
        gaps = gaps_by_fault[fault]
        median = f"{statistics.median(gaps):.2f}" if gaps else "–"
        worst = f"{max(gaps):.2f}" if gaps else "–"
        yield f"| {fault} | {count} | {len(gaps)} | {median} | {worst} |"
    every = [gap for gaps in gaps_by_fault.values() for gap in gaps]
    if every:
        yield f"| all | | {len(every)} | {statistics.median(every):.2f} | {max(every):.2f} |"
    yield "\nUnavailability in election timeouts, where a healthy majority stayed connected."


def main(arguments):
    parser = argparse.ArgumentParser(description="Many runs together.")
    parser.add_argument("directories", type=pathlib.Path, nargs="+")
    parsed = parser.parse_args(arguments)
    runs = list(find(parsed.directories))
    for line in report(runs):
        print(line)
    verdicts = {result["verdict"] for _, result in runs}
    if "violation" in verdicts:
        return 1
    if "invalid" in verdicts or not runs:
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
