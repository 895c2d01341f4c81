"""`coverage`: did the run test anything? A run in which nothing happened proves nothing, and is
invalid.

Each number of `count()` may have a lower limit. The limits are in DEFAULTS, and in the run's
options under `floors`, which can also lower them. `calm` in the options stands for a run without
faults.
"""

import bisect
import collections
import re

from jepsen import kafka_errors
from jepsen.checkers import access, delivery, owners, procedures
from jepsen.checkers.verdict import MS, S

DEFAULTS = {"ok_per_s_calm": 50, "faults": 1, "final_reads": 1, "history_events": 1}
CALM = {"ok_per_s_calm": 50, "faults": 0, "final_reads": 0, "history_events": 1}
INSTALLED = re.compile(r"snapshots_installed=(\d+)")
SETTLE = 2 * S  # how long the effects of a fault may outlast it
FENCING_ERRORS = frozenset(
    {
        kafka_errors.ILLEGAL_GENERATION,
        kafka_errors.UNKNOWN_MEMBER_ID,
        kafka_errors.FENCED_INSTANCE_ID,
        kafka_errors.FENCED_MEMBER_EPOCH,
        kafka_errors.STALE_MEMBER_EPOCH,
    }
)


def count(history, logs=None, fleet=None, records=None, accounts=()):
    """Returns {name: how often it happened}. The arguments are those of check.evaluate()."""
    leaders = history.leaders()
    started = collections.Counter(
        event["value"].get("node") for event in history.observations("started")
    )
    commits = history.by_f["commit"]
    return {
        "history_events": history.count,
        "faults": len(history.faults),
        "leader_changes": max(0, len(leaders) - 1),
        "rebalances_in_faults": _rebalances(history),
        "unknown": sum(op.is_unknown for op in commits),
        "fenced": sum(map(_is_fenced, commits)),
        "snapshot_installs": _installs(history, logs or {}),
        "restarts": sum(n - 1 for n in started.values()),
        "ok_per_s_calm": round(_calm_rate(history), 1),
        "ok": sum(op.kind == "ok" for op in history.ops),
        "acknowledged": sum(op.kind == "ok" for op in commits),
        "final_reads": _final_reads(history),
        **procedures.count(history),
        **owners.count(fleet or {}),
        **delivery.count(records),
        **access.count(accounts),
    }


def floors(options):
    base = dict(CALM if options.get("calm") else DEFAULTS)
    base.update(options.get("floors") or {})
    return base


def check(history, logs=None, fleet=None, records=None, accounts=()):
    """Returns the reasons why the run is invalid, as lines of text."""
    counts = count(history, logs, fleet, records, accounts)
    reasons = []
    for name, floor in sorted(floors(history.options).items()):
        if name not in counts:
            reasons.append(f"there is a floor for {name}, which nobody counts")
        elif counts[name] < floor:
            reasons.append(f"{name} is {counts[name]}, at least {floor} are required")
    if history.options.get("each_client"):
        injected = {fault.name for fault in history.faults}
        wanted = history.options.get("faults", ())
        reasons += [
            f"the fault {name} was never injected" for name in wanted if name not in injected
        ]
    return reasons


def _is_fenced(op):
    return op.kind == "fail" and bool(op.all_errors() & FENCING_ERRORS)


def _rebalances(history):
    """The number of generations that were first seen during a fault."""
    first = {}
    for op in history.by_f["join"]:
        if op.kind == "ok":
            key = (op.group, op.response["gen"])
            first[key] = min(first.get(key, op.ret), op.ret)
    return sum(history.in_fault(time) for time in first.values())


def _installs(history, logs):
    """The number of snapshots that nodes have installed."""
    total = 0
    for lines in logs.values():
        previous = 0
        for line in lines:
            match = INSTALLED.search(line)
            if not match:
                continue
            counter = int(match[1])
            if counter < previous:  # a new process has started to count at zero
                total += previous
            previous = counter
        total += previous
    # The events and the counters describe the same installations, and each may miss some.
    return max(total, len(history.observations("snapshot_installed")))


def _calm_spans(history):
    """Returns (begin, end) of the times before the last phase that no fault has affected."""
    final = min(history.phase_times("final", "end"), default=history.end)
    reached = history.begin
    spans = []
    for fault in sorted(history.faults, key=lambda fault: fault.begin):
        if fault.begin > reached:
            spans.append((reached, min(fault.begin, final)))
        reached = max(reached, fault.end + SETTLE)
    spans.append((reached, final))
    return [(begin, end) for begin, end in spans if end - begin >= 10 * MS]


def _calm_rate(history):
    """Operations per second that ended with ok in calm times."""
    spans = _calm_spans(history)
    calm = sum(end - begin for begin, end in spans)
    if not calm:
        return 0.0
    ends = sorted(op.ret for op in history.ops if op.kind == "ok")
    total = 0
    for begin, end in spans:
        total += bisect.bisect_right(ends, end) - bisect.bisect_right(ends, begin)
    return total * S / calm


def _final_reads(history):
    final = min(history.phase_times("final"), default=None)
    if final is None:
        return 0
    return sum(op.kind == "ok" and op.call >= final for op in history.by_f["fetch"])
