"""Checks real records behind the gateway, from the journal of the `records` workload.

A line is `TIME WHAT GROUP PARTITION OFFSET NUMBER`, with the history's clock. Offsets are those of
the input topic. Unused fields are - or 0.

    produced            Kafka has acknowledged the record with the value NUMBER
    processed           a member has received the record
    commit, committed   operation NUMBER begins, and succeeds. Without the second line it may take
                        effect at any later time. For a transaction it is the request to commit
    fetch, fetched      the same for a member that asks where to resume; 0: there is no offset
    aborted             a transaction with offsets was aborted
    moved_to_kafka, moved_to_roster
    input               at the end, the input has the record with the value NUMBER
    finished            the group has committed all input
    output              at the end, the output has a committed copy of the record
    done                both topics have been read
"""

import collections

from jepsen.checkers.ops import FOREVER, RunningMaximum
from jepsen.checkers.verdict import Violation

Line = collections.namedtuple("Line", "time what group partition offset number")
COUNTED = ("produced", "fetched", "aborted", "output", "moved_to_kafka", "moved_to_roster")


def parse(texts):
    """Returns {what: its lines}."""
    journal = collections.defaultdict(list)
    for time, what, group, *numbers in map(str.split, texts):
        journal[what].append(Line(int(time), what, group, *map(int, numbers)))
    return journal


def read(directory):
    """The journal of a run, or None if it has none."""
    path = directory / "records/journal"
    return parse(path.read_text(encoding="ascii").splitlines()) if path.exists() else None


def count(journal):
    if journal is None:
        return {}
    moves = journal["moved_to_kafka"] + journal["moved_to_roster"]
    return {
        **{what: len(journal[what]) for what in COUNTED},
        "moved_running": sum("-running-" in line.group for line in moves),
    }


def check(journal):
    if journal is None:
        return
    yield from _check_offsets(journal)
    groups = {line.group for line in journal["processed"] + journal["finished"]}
    if not journal["done"]:
        stuck = sorted(groups - {line.group for line in journal["finished"]})
        yield Violation(
            "liveness",
            "delivery",
            "after the last heal, not all records were read by "
            + (", ".join(stuck) or "the reader of the output")
            + "; see records/log",
        )
        return
    yield from _check_input(journal)
    for group in sorted(groups):
        yield from _check_records(journal, group)


def _by_partition(lines):
    found = collections.defaultdict(list)
    for line in lines:
        found[line.group, line.partition].append(line)
    return found


def _check_offsets(journal):
    """A fetch returns the offset of a commit that no acknowledged one had replaced before."""
    began = {(line.number, line.partition): line.time for line in journal["fetch"]}
    ended = {(line.number, line.partition): line.time for line in journal["committed"]}
    commits = _by_partition(journal["commit"])
    for (group, partition), fetches in _by_partition(journal["fetched"]).items():
        # Offset -> (begin, end) of its commits. Offset 0 counts as committed from the start.
        spans = collections.defaultdict(list, {0: [(0, 0)]})
        for line in commits[group, partition]:
            spans[line.offset].append((line.time, ended.get((line.number, partition), FOREVER)))
        acknowledged = RunningMaximum(
            (end, (begin, offset))
            for offset, intervals in spans.items()
            for begin, end in intervals
        )
        for line in fetches:
            text = f"{group} resumed partition {partition} at {line.offset}"
            latest_began, latest = acknowledged.before(began[line.number, partition])
            ends = [end for begin, end in spans[line.offset] if begin < line.time]
            if not ends:
                problem = f"{text}, which nobody had committed"
                yield Violation.at(line.time, "resume_offset", "delivery", problem)
            elif max(ends) < latest_began:
                yield Violation(
                    "resume_offset",
                    "delivery",
                    f"{text}, after a commit of {latest} was acknowledged",
                    [],
                    latest_began,
                    line.time,
                )


def _check_input(journal):
    """The producer is idempotent. The response to a retry may have no offset, so values count."""
    copies = collections.Counter(line.number for line in journal["input"])
    for line in journal["produced"]:
        if copies[line.number] != 1:
            yield Violation.at(
                line.time,
                "exactly_once" if copies[line.number] else "no_lost_records",
                "delivery",
                f"the input has the acknowledged record {line.number} {copies[line.number]} times",
            )


def _check_records(journal, group):
    """The group has processed all input. A transactional one has also copied each record once."""

    def records(what, of_group):
        return collections.Counter(
            (line.partition, line.offset) for line in journal[what] if line.group == of_group
        )

    wanted = records("input", "-")
    problems = [("no_lost_records", "skipped", wanted - records("processed", group))]
    if "transactional" in group:
        output = records("output", group)
        problems += [
            ("exactly_once", "did not copy", wanted - output),
            ("exactly_once", "made surplus copies of", output - wanted),
        ]
    for invariant, verb, wrong in problems:
        if wrong:
            partition, offset = min(wrong)
            yield Violation(
                invariant,
                "delivery",
                f"{group} {verb} {len(wrong)} records, first offset "
                f"{offset} of partition {partition}",
            )
