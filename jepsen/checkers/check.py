"""Checks a run from its directory: check.py DIR [--no-porcupine]. README.md lists the files that it
reads. check.py --prepare builds what needs a network.

Exit status 0: the run is valid; 1: there is a violation; 2: the run proves nothing.
"""

import argparse
import collections
import json
import pathlib
import sys
import time

from jepsen import history as history_format
from jepsen.checkers import (
    access,
    atomic,
    delivery,
    health,
    owners,
    pauses,
    porcupine,
    procedures,
    regress,
    replicas,
    search,
    vacuity,
    zones,
)
from jepsen.checkers import dumps as dumps_module
from jepsen.checkers import log as log_module
from jepsen.checkers.generations import Generations
from jepsen.checkers.liveness import Liveness
from jepsen.checkers.ops import History
from jepsen.checkers.ownership import Ownership
from jepsen.checkers.registers import Registers
from jepsen.checkers.sessions import Sessions
from jepsen.checkers.verdict import MS, S, Violation
from jepsen.report import report

VALID, VIOLATION, INVALID = 0, 1, 2
VERDICTS = {VALID: "valid", VIOLATION: "violation", INVALID: "invalid"}
# A fault with one of these words in its name may damage a disk.
DISK_WORDS = (
    "disk",
    "power",
    "torn",
    "lost",
    "flip",
    "corrupt",
    "truncate",
    "eio",
    "enospc",
    "full",
    "write",
    "restore",
)
LOG_COVERAGE = 0.9  # share of the acknowledged commits that the `log` checker has to cover
REPORTED_MAX = 50  # reported violations of one checker and invariant
PRINTED_MAX = 20  # violations on the terminal


class CheckResult:
    """What all checkers have found. `invalid` lists the reasons why the run proves nothing."""

    def __init__(self, history):
        self.history = history
        self.violations, self.invalid = [], []
        self.checkers = {}
        self.counts = {}
        self.unavailability = []
        self.coverage = {}
        self.porcupine = {}
        self.pauses = []

    def run(self, name, checker):
        """Collects what a checker yields, and measures its time."""
        begin = time.monotonic()
        found = list(checker())
        reported = collections.Counter()
        for violation in found:
            reported[violation.invariant] += 1
            if reported[violation.invariant] <= REPORTED_MAX:
                self.violations.append(violation)
        entry = self.checkers.setdefault(name, {"seconds": 0, "violations": 0})
        entry["seconds"] = round(entry["seconds"] + time.monotonic() - begin, 3)
        entry["violations"] += len(found)

    @property
    def status(self):
        if self.violations:
            return VIOLATION
        if self.invalid:
            return INVALID
        return VALID

    def as_dict(self):
        """The content of results.json."""
        by_invariant = collections.Counter(violation.invariant for violation in self.violations)
        return {
            "verdict": VERDICTS[self.status],
            "seconds": round((self.history.end - self.history.begin) / S, 1),
            "options": self.history.options,
            "violations": [violation.as_dict() for violation in self.violations],
            "invalid": self.invalid,
            "counts": self.counts,
            "unavailability": self.unavailability,
            "pauses": self.pauses,
            "log": self.coverage,
            "porcupine": self.porcupine,
            "checkers": self.checkers,
            "invariants": dict(by_invariant),
        }


def check_registers(history, registers):
    """Checks `linearizability` and `no_lost_commits`."""
    origin = history.begin
    retention_ms = history.options.get("retention_ms")
    retention = None if retention_ms is None else retention_ms * MS
    by_group = {}
    for register in registers.registers.values():
        # The zones are much faster, but need each value to be written only once.
        if register.is_ambiguous or retention is not None:
            found = search.check_register(register, retention, origin)
        else:
            found = zones.check_register(register, origin)
            by_group.setdefault(register.key.group, []).append(register)
        if found:
            yield found
        yield from regress.check_register(register, retention is not None, origin)
    for of_group in by_group.values():
        yield from atomic.check_group(of_group, origin)


def check_cluster(result, history, path):
    """Runs the checkers whose guarantees end with a restore."""
    generations = Generations(history)
    registers = Registers(history, generations)
    result.run("registers", lambda: registers.violations)
    result.run("registers", lambda: check_registers(history, registers))
    result.run("sessions", Sessions(history, generations).check)
    if path is not None:
        try:
            result.run("porcupine", lambda: porcupine.check(path, history, result.porcupine))
        except porcupine.Unavailable as reason:
            result.invalid.append(f"Porcupine could not run: {reason}")


def check_log(result, history, log):
    """Compares the last cluster's [history] with its dumps.Log, which must cover most of it."""
    checker = log_module.LogCheck(history, log)
    result.run("log", checker.check)
    result.coverage = checker.coverage
    result.invalid += [f"the dump of {name} has no end" for name in log.incomplete]
    least = result.history.options.get("log_share", LOG_COVERAGE)
    if result.coverage["share"] < least:
        result.invalid.append(
            f"the nodes' logs cover {result.coverage['share']:.0%} of the acknowledged "
            f"commits, at least {least:.0%} are required"
        )


def evaluate(
    history, dumps=(), logs=None, clusters=None, earlier=(), fleet=None, records=None, accounts=()
):
    """Runs all checkers. [clusters]: read_clusters(); by default one, without Porcupine. [dumps]
    are of the last one. [earlier]: dumps.Log. [fleet]: owners.read(). [records]: delivery.read().
    [accounts]: access.read()."""
    result = CheckResult(history)
    result.run("format", lambda: history.problems)
    clusters = clusters or [(history, None)]
    for part, path in clusters:
        check_cluster(result, part, path)
    generations = Generations(history)
    result.run("generations", generations.check)
    result.run("ownership", Ownership(history, generations).check)
    liveness = Liveness(history)
    result.run("liveness", liveness.check)
    result.unavailability = liveness.table()
    if history.options.get("each_client"):
        each_client = pauses.Pauses(history, fleet or {})
        result.run("pauses", each_client.check)
        result.pauses = each_client.table()
    if dumps:
        node_count = len(history.options.get("nodes") or dumps)
        last_cluster, _ = clusters[-1]
        check_log(result, last_cluster, dumps_module.Log(list(dumps), node_count, earlier))
    result.run("replicas", lambda: replicas.check(history, dumps, logs))
    result.run("health", lambda: health.check(history, logs))
    result.run("owners", lambda: owners.check(fleet or {}))
    result.run("delivery", lambda: delivery.check(records))
    result.run("access", lambda: access.check(accounts, access.catch_ups(history)))
    result.run("procedures", lambda: procedures.check(history))
    result.violations += list(durability(history, result.violations))
    result.violations.sort(key=lambda violation: (violation.begin, violation.invariant))
    result.counts = vacuity.count(history, logs, fleet, records, accounts)
    result.invalid += vacuity.check(history, logs, fleet, records, accounts)
    return result


def durability(history, violations):
    """`durability`: offsets that were lost or invented while disks were damaged."""
    faults = [fault for fault in history.faults if fault.name_contains(DISK_WORDS)]
    for violation in violations:
        if violation.invariant not in ("linearizability", "no_lost_commits", "no_phantom_reads"):
            continue
        for fault in faults:
            has_no_time = not violation.end
            overlaps = fault.begin <= violation.end and fault.end >= violation.begin
            if has_no_time or overlaps:
                yield Violation(
                    "durability",
                    violation.checker,
                    f"{fault.name} of {', '.join(map(str, fault.targets))}, and: {violation.text}",
                    fault.events + violation.events,
                    violation.begin,
                    violation.end,
                )
                break


def read_dumps(directory):
    found = []
    for path in sorted((directory / "logdump").glob("*.jsonl")):
        found.append(dumps_module.read_dump(path))
    return found


def read_earlier(directory):
    paths = (directory / "logdump/earlier").glob("*.jsonl")
    return [dumps_module.read_dump(p) for p in sorted(paths, key=lambda path: int(path.stem))]


def read_logs(directory):
    """Returns {node: lines} of all files below nodes/NODE whose name begins with "log"."""
    logs = {}
    for folder in sorted((directory / "nodes").glob("*")):
        lines = []
        for path in sorted(folder.glob("log*")):
            if path.is_file():
                lines += path.read_text(encoding="utf-8", errors="replace").splitlines()
        logs[folder.name] = lines
    return logs


def read_clusters(path, history):
    """Yields (history, its file for Porcupine) for each cluster of a run. A restore starts one."""
    if not history.observations("restored"):
        yield history, path
        return
    for number, events in enumerate(procedures.split(history_format.read(path))):
        part = path.with_name(f"cluster-{number}.jsonl")
        part.write_text("".join(json.dumps(event) + "\n" for event in events), encoding="utf-8")
        yield History(events, history.options), part


def check_directory(directory, with_porcupine=True):
    """Checks a run, and writes its results.json and report.html. Returns the CheckResult."""
    options = {}
    if (directory / "options.json").exists():
        options = json.loads((directory / "options.json").read_text())
    path = directory / "history.jsonl"
    history = History(history_format.read(path), options)
    dumps = read_dumps(directory)
    logs = read_logs(directory)
    clusters = [
        (part, file if with_porcupine else None) for part, file in read_clusters(path, history)
    ]
    result = evaluate(
        history,
        dumps,
        logs,
        clusters,
        read_earlier(directory),
        owners.read(directory),
        delivery.read(directory),
        access.read(directory),
    )
    (directory / "results.json").write_text(json.dumps(result.as_dict(), indent=1) + "\n")
    (directory / "report.html").write_text(report.render(history, result), encoding="utf-8")
    return result


def print_result(result, directory):
    for violation in result.violations[:PRINTED_MAX]:
        print(f"{violation.invariant} ({violation.checker}): {violation.text}")
    if len(result.violations) > PRINTED_MAX:
        print(f"and {len(result.violations) - PRINTED_MAX} more: results.json")
    for reason in result.invalid:
        print(f"coverage: {reason}")
    if result.pauses:
        print(pauses.format_table(result.pauses))
    print(
        f"{directory}: {VERDICTS[result.status]}; {result.history.count} events, "
        f"{result.counts['ok']} ok, {result.counts['faults']} faults"
    )


def prepare():
    try:
        porcupine.build()
    except porcupine.Unavailable as reason:
        print(f"Porcupine: {reason}", file=sys.stderr)
        return INVALID
    return VALID


def main(arguments):
    parser = argparse.ArgumentParser(description="Checks a run: its history, logs and dumps.")
    parser.add_argument("directory", type=pathlib.Path, nargs="?")
    parser.add_argument(
        "--prepare", action="store_true", help="build Porcupine, which needs a network"
    )
    parser.add_argument(
        "--no-porcupine", action="store_true", help="skip Porcupine, which needs Go"
    )
    parsed = parser.parse_args([str(a) for a in arguments])
    if parsed.prepare:
        return prepare()
    if parsed.directory is None or not (parsed.directory / "history.jsonl").exists():
        print(f"{parsed.directory}: no history.jsonl", file=sys.stderr)
        return INVALID
    result = check_directory(parsed.directory, not parsed.no_porcupine)
    print_result(result, parsed.directory)
    return result.status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
