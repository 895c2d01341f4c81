"""Checks logins and ACLs (`access_control`, `denied_writes`), from access.jsonl of the `accounts`
workload. Each line is an Operation:

    change   the account now has [password] (None: no such user), and its ACLs if [granted]
    login    [node] has decided on [password]
    read     [node] has decided from its own ACLs
    write    a commit to [partition], which no other write uses; over HTTP with [password]
    stored   the [partitions] that have an offset at the end

[outcome] is True (accepted), False (denied) or None (unknown).

Each decision must fit a state that the account may have had during the operation. The documents
allow an older state for reads, for accepted HTTP logins, and for SASL logins that are accepted
after a second. Even that state includes all changes from before the node's start, and in the
final phase all changes.
"""

import collections
import json

from jepsen.checkers.ops import FOREVER
from jepsen.checkers.verdict import MS, Violation

Operation = collections.namedtuple(
    "Operation",
    "what user begin end outcome node via password granted partition partitions",
    defaults=(None,) * 6,
)
NO_ACCOUNT = Operation("change", "", -FOREVER, -FOREVER, True, granted=False)
LEADER_WAIT = 990 * MS  # the second for which a login waits, less the rounding of a node's clock


def read(directory):
    path = directory / "access.jsonl"
    lines = path.read_text(encoding="ascii").splitlines() if path.exists() else []
    return [Operation(**json.loads(line)) for line in lines]


def catch_ups(history):
    """Returns [(node, or None for all; a time whose state it must have before it decides)]."""
    starts = [
        (event["value"].get("node"), event["time"]) for event in history.observations("started")
    ]
    return starts + [(None, time) for time in history.phase_times("final")]


def states(changes, begin, end):
    """The changes that may have been the latest at some time in this interval."""
    # The last change that was acknowledged before the interval has replaced all earlier ones.
    first = max(i for i, change in enumerate(changes) if change.outcome and change.end < begin)
    return [change for change in changes[first:] if change.begin < end]


def may_be_stale(op):
    """Whether the node may have decided from an older state."""
    if op.what == "login":
        has_waited_for_leader = op.end - op.begin >= LEADER_WAIT
        return op.outcome and (op.via == "HTTP" or has_waited_for_leader)
    return op.what == "read"


def fits(op, state):
    """Whether the decision is right for an account whose latest change is [state]."""
    if op.what == "login":
        is_right_password = op.password == state.password
        return op.outcome == is_right_password
    if op.outcome:
        return state.granted
    has_wrong_password = op.password not in (None, state.password)
    return not state.granted or has_wrong_password


def violation(invariant, op, text):
    return Violation(
        invariant,
        "access",
        f"{op.user}: a {op.what} by {op.via} on {op.node} {text}",
        [],
        op.begin,
        op.end,
    )


def check_decision(op, changes, caught_up):
    since = op.begin
    if may_be_stale(op):
        since = max(
            (time for node, time in caught_up if node in (op.node, None) and time < op.begin),
            default=0,
        )
    possible = states(changes, since, op.end)
    if not any(fits(op, state) for state in possible):
        had = [(state.password, state.granted) for state in possible]
        yield violation(
            "access_control",
            op,
            f"was {'accepted' if op.outcome else 'denied'} (password: "
            f"{op.password}), while its (password, ACLs) were one of {had}",
        )


def check_effect(op, changes, is_stored):
    """An acknowledged write is stored, and one that was not allowed is not."""
    if op.outcome and not is_stored:
        yield violation(
            "no_lost_commits", op, f"was acknowledged, but partition {op.partition} has no offset"
        )
    is_forbidden = not any(state.granted for state in states(changes, op.begin, FOREVER))
    was_denied = op.outcome is False
    had_to_be_denied = op.outcome is None and is_forbidden
    if is_stored and (was_denied or had_to_be_denied):
        yield violation(
            "denied_writes", op, f"was not allowed, but partition {op.partition} has its offset"
        )


def check(operations, caught_up):
    """[caught_up]: catch_ups()."""
    changes = collections.defaultdict(lambda: [NO_ACCOUNT])
    stored = {op.user: op.partitions for op in operations if op.what == "stored"}
    for op in operations:
        if op.what == "change":
            changes[op.user].append(op)
    for op in operations:
        if op.node is not None and op.outcome is not None:
            yield from check_decision(op, changes[op.user], caught_up)
        if op.what == "write" and op.user in stored:
            yield from check_effect(op, changes[op.user], op.partition in stored[op.user])


def count(operations):
    found = collections.Counter((op.what, op.outcome) for op in operations)
    counts = {"account_changes": found["change", True]}
    for what in ("login", "read", "write"):
        counts[f"{what}s_accepted"] = found[what, True]
        counts[f"{what}s_denied"] = found[what, False]
    return counts
