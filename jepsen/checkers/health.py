"""The processes of the nodes are healthy (`process_health`), and nodes reject damaged disks (a part
of `durability`).

If a line of a node's log tells of a crash, a sanitizer's report or a fatal end, a fault that has
hit this node must explain it. The fault itself names patterns for this (`explains`), or they are
listed here by the kind of fault. Nothing explains a broken invariant or a sanitizer's report.
"""

import re
from signal import SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV

from jepsen.checkers.verdict import S, Violation, seconds

ALWAYS_WRONG = re.compile(
    r"Assertion|assertion failed|ensure failed|broken_invariant|raftlog_states_differ"
    r"|ERROR: \w*Sanitizer|AddressSanitizer|runtime error:"
    r"|LeakSanitizer|Segmentation fault|stack smashing|double free|core dumped"
    r"|free\(\): invalid"
)
FATAL = re.compile(r" fatal |\bfatal message=|\bAborted\b|\babort\(\)|terminated by signal")

DISK_WORDS = ("disk", "eio", "enospc", "full", "write", "torn", "lost")
DAMAGE_WORDS = ("flip", "corrupt", "truncate", "copy", "restore", "damage")
# By words in the name of a fault: what the node may log when it stops, and when it comes back.
EXPLAINED = {
    DISK_WORDS: r"fatal message=.*(disk|space|write|append|I/O|IO|raftlog_)",
    DAMAGE_WORDS: r"fatal message=.*(corrupt|checksum|damage|raftlog_|start_failed)",
    ("power",): r"fatal message=.*raftlog_start_failed",
}

RSS_FACTOR = 4  # growth beyond the first reading that is allowed
RSS_SLACK_KB = 512 * 1024
FDS_MAX = 4096
CRASH_SIGNALS = (SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGSEGV)
EXIT_DELAY = 30 * S  # a fault explains an exit for this long after its end


def explained_by(fault):
    """The patterns of the fatal lines that the fault's targets may log."""
    patterns = list(fault.value.get("explains") or [])
    for words, pattern in EXPLAINED.items():
        if fault.name_contains(words):
            patterns.append(pattern)
    return patterns


def check(history, logs=None):
    """[logs]: {node: lines}."""
    allowed = [re.compile(pattern) for pattern in history.options.get("allow") or []]
    for node, lines in (logs or {}).items():
        patterns = []
        for fault in history.faults:
            if _hits(fault, node):
                patterns += map(re.compile, explained_by(fault))
        for line in lines:
            if any(pattern.search(line) for pattern in allowed):
                continue
            if ALWAYS_WRONG.search(line):
                yield Violation("process_health", "health", f"{node} says: {line.strip()[:300]}")
            elif FATAL.search(line) and not any(pattern.search(line) for pattern in patterns):
                yield Violation(
                    "process_health",
                    "health",
                    f"{node} ended, and no fault explains it: {line.strip()[:300]}",
                )
    yield from _check_exits(history)
    yield from _check_resources(history)
    yield from _check_rejections(history)


def _hits(fault, node):
    return not fault.targets or node in fault.targets or "all" in fault.targets


def _was_hit(history, node, time):
    recent = [fault for fault in history.faults if fault.begin <= time <= fault.end + EXIT_DELAY]
    return any(_hits(fault, node) for fault in recent)


def _check_exits(history):
    """A node has ended, and neither the harness nor a fault has ended it."""
    for event in history.observations("exited"):
        value = event["value"]
        signal, status = value.get("signal"), value.get("status")
        is_clean = not status and not signal
        if value.get("core") or signal in CRASH_SIGNALS:
            yield _violation(
                event, "process_health", f"{value['node']} crashed with signal {signal}"
            )
        elif value.get("expected") or is_clean:
            continue
        elif not _was_hit(history, value["node"], event["time"]):
            yield _violation(
                event,
                "process_health",
                f"{value['node']} ended with status {status}, signal {signal} at "
                f"{seconds(event['time'], history.begin)}, and no fault had hit it",
            )


def _check_resources(history):
    """No process leaks memory or descriptors."""
    first = {}  # node -> the first reading of its present process's memory
    for event in history.observed:
        value = event["value"]
        if value.get("event") in ("started", "exited"):
            first.pop(value.get("node"), None)
        if value.get("event") != "resources":
            continue
        node = value["node"]
        rss = value.get("rss_kb", 0)
        fds = value.get("fds", 0)
        base = first.setdefault(node, rss)
        if rss > base * RSS_FACTOR + RSS_SLACK_KB:
            yield _violation(event, "process_health", f"{node} grew from {base} to {rss} kB")
        if fds > FDS_MAX:
            yield _violation(event, "process_health", f"{node} holds {fds} descriptors")


def _check_rejections(history):
    """A node whose disk was damaged does not serve before the damage is repaired."""
    for fault in history.faults:
        if not fault.value.get("must_reject"):
            continue
        for event in history.observations("ready", "leader"):
            value = event["value"]
            is_during_fault = fault.begin < event["time"] < fault.end
            if is_during_fault and value.get("node") in fault.targets:
                yield _violation(
                    event,
                    "durability",
                    f"{value['node']} serves at "
                    f"{seconds(event['time'], history.begin)} from a disk that {fault.name} had "
                    f"damaged",
                )


def _violation(event, invariant, text):
    return Violation.at(event["time"], invariant, "health", text, [event["index"]])
