"""Checks an operator's procedures (../operations, ../nemesis/disaster.py). It reads these
`observed` events:

    changed           the `command`, started at the time `began` under `leader`, has `removed` and
                      `added` nodes, and reports `members`
    transferred       the leadership was transferred to the node
    backup            a backup has the state `hash` at `index`; the `replicas` checker compares it
    restored          all nodes are down, and will start from a file with `index` and `offsets`. A
                      recovery has made it from the logs of `survivors`
    procedure_failed  a command did not succeed, or a backup is invalid: `message`

A restore discards commits and members, so split() divides the history for the checkers of offsets
and sessions. All other checkers see it whole.
"""

import bisect

from jepsen.checkers.ops import SINGLE
from jepsen.checkers.verdict import Violation


def split(events):
    """Returns a list of events for each cluster. An operation belongs to the cluster of its invoke,
    since no connection outlives a restore. All lists have the faults and observations, and events
    keep their indexes. A restored cluster begins with acknowledged commits of the file's offsets,
    so a read there must return exactly these, or a later commit."""
    clusters = [[]]
    shared = []  # the events so far that every later cluster gets, too
    invoked_in = {}  # process -> the cluster of its last invoke
    for event in events:
        if event["f"] in SINGLE:
            shared.append(event)
            for cluster in clusters:
                cluster.append(event)
            if event["value"].get("event") == "restored":
                clusters.append([*shared, *_initial_commits(event)])
        else:
            if event["type"] == "invoke":
                invoked_in[event["process"]] = clusters[-1]
            invoked_in.get(event["process"], clusters[-1]).append(event)
    return clusters


def _initial_commits(restore):
    commit = {**restore, "f": "commit", "node": restore["value"]["node"]}
    for group, parts in restore["value"]["offsets"].items():
        yield {
            **commit,
            "type": "invoke",
            "value": {"group": group, "gen": -1, "member": "", "parts": parts},
        }
        results = [[topic, partition, 0] for topic, partition, *_ in parts]
        yield {**commit, "type": "ok", "value": {"parts": results}}


def check(history):
    for event in history.observations("procedure_failed"):
        yield _violation(event, "administration", event["value"]["message"])
    yield from _check_members(history)
    if restores := history.observations("restored"):
        yield from _check_fencing(history, [event["time"] for event in restores])
    for restore in restores:
        yield from _check_nothing_invented(history, restore)
        yield from _check_survivors(history, restore)


def _violation(event, invariant, text):
    return Violation.at(event["time"], invariant, "procedures", text, [event["index"]])


def _check_members(history):
    """No acknowledged change is lost, and no other one happens."""
    members = set(range(1, len(history.options.get("nodes") or ()) + 1))
    for event in history.observations("changed"):
        change = event["value"]
        wanted = members.difference(change["removed"]).union(change["added"])
        members = set(change["members"])
        if members != wanted:
            yield _violation(
                event,
                "administration",
                f"after {change['command']} the members are {sorted(members)} "
                f"instead of {sorted(wanted)}",
            )


def _check_fencing(history, restore_times):
    """Only one cluster accepts a member id or a generation. The `generations` checker checks that
    generations rise."""
    firsts = {}  # (group, member or generation) -> (the cluster that accepted it, the operation)
    for op in history.ops:
        identity = op.response if op.f == "join" else op.value
        if op.kind != "ok" or identity.get("gen", -1) < 0:
            continue
        cluster = bisect.bisect(restore_times, op.call)
        for what in (f"member {identity['member']}", f"generation {identity['gen']}"):
            before, first = firsts.setdefault((op.group, what), (cluster, op))
            if before != cluster:
                firsts[op.group, what] = cluster, op
                yield Violation(
                    "restore",
                    "procedures",
                    f"{op.group}: a {op.f} succeeded with {what}, which is from before a restore",
                    first.events() + op.events(),
                    op.call,
                    op.ret,
                )


def _check_nothing_invented(history, restore):
    """A recovery may keep unacknowledged commits, but no rejected ones."""
    for group, parts in restore["value"]["offsets"].items():
        if group not in history.by_group:
            continue  # a group of workers, which the `owners` checker checks
        sent = set()
        for op in history.by_group[group]["commit"]:
            if op.kind != "fail" and op.call < restore["time"]:
                sent.update(map(tuple, op.value["parts"]))
        for part in parts:
            if tuple(part) not in sent:
                yield _violation(
                    restore,
                    "restore",
                    f"{group}: {restore['value']['node']} has {part}, which "
                    "was rejected or never committed",
                )


def _check_survivors(history, restore):
    """A recovery has all that a survivor has applied."""
    file = restore["value"]
    applied = 0
    for event in history.observations("state"):
        if event["value"]["node"] in file["survivors"] and event["time"] < restore["time"]:
            applied = max(applied, event["value"]["index"])
    if file["index"] < applied:
        yield _violation(
            restore,
            "restore",
            f"{file['node']} ends at index {file['index']}, but a survivor had applied {applied}",
        )


def count(history):
    changes = [
        {**event["value"], "ended": event["time"]} for event in history.observations("changed")
    ]
    backups, restores = history.observations("backup"), history.observations("restored")
    recoveries = sum(bool(event["value"]["survivors"]) for event in restores)
    return {
        "node_changes": len(changes),
        "node_changes_in_faults": sum(
            history.fault_time(change["began"], change["ended"]) > 0 for change in changes
        ),
        "leaders_removed": sum(change["leader"] in change["removed"] for change in changes),
        "transfers": len(history.observations("transferred")),
        "backups": len(backups),
        "backups_in_faults": sum(history.in_fault(event["time"]) for event in backups),
        "restores": len(restores) - recoveries,
        "recoveries": recoveries,
    }
