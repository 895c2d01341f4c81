"""The operations of a history. Each is one request: invoke, send, check the response, complete.

Every function takes the process that asks and the link that it uses, and returns an Outcome. If
the link is lost before the request could be sent, there is no event, and the type is "unsent".
"""

import asyncio
import collections

from jepsen.history import DEFINITE
from tests.harness import groups

from .link import Lost


class Options(dict):
    """The keyword arguments of a call, given as its last argument."""


# [type] and [error] are those of the completion in the history.
Outcome = collections.namedtuple("Outcome", "type error value")
# One partition of a commit. [metadata] is its op id.
CommitRow = collections.namedtuple("CommitRow", "topic partition offset leader_epoch metadata")

NO_LEADER_EPOCH = -1
NO_MEMBER = (-1, "", None)  # the generation, member id and instance id of a simple consumer


def classify(error, value, also_definite=()):
    """[error] is Kafka's. [also_definite]: errors that reject this request, although they are not
    definite in general."""
    if error == 0:
        return Outcome("ok", None, value)
    kind = "fail" if error in DEFINITE or error in also_definite else "info"
    return Outcome(kind, error, value)


async def perform(process, link, f, value, call, evaluate, timeout_s):
    """Sends one request, and records it as the operation [f] with [value]. [call]: (name,
    arguments..., Options) of Link.call. [evaluate] turns its result into an Outcome."""
    name, *args = call
    options = {}
    if args and isinstance(args[-1], Options):
        options = args.pop()
    try:
        result = await link.call(
            name,
            *args,
            **options,
            timeout_s=timeout_s,
            before_send=lambda: process.invoke(f, value, link.node),
        )
        outcome = evaluate(result)
    except Lost as lost:
        if process.open is None:
            return Outcome("unsent", lost.reason, {})
        outcome = Outcome("info", lost.reason, {})
    except asyncio.CancelledError:
        if process.open is not None:
            process.complete("info", {}, link.node, "closed")
        raise
    process.complete(outcome.type, outcome.value, link.node, outcome.error)
    return outcome


# Offsets


def classify_parts(errors):
    """[errors]: [(topic, partition, error)...] of a write whose partitions belong together."""
    value = {"parts": [list(row) for row in errors]}
    codes = [code for _, _, code in errors]
    if not codes:
        return Outcome("info", "garbled", value)
    if 0 in codes:
        return Outcome("ok", None, value)
    indefinite = [code for code in codes if code not in DEFINITE]
    if indefinite:
        return Outcome("info", indefinite[0], value)
    return Outcome("fail", codes[0], value)


async def commit(process, link, group, identity, rows, timeout_s):
    """[identity]: (generation, member id, instance id). [rows]: CommitRows."""
    generation, member, instance = identity
    value = {
        "group": group,
        "gen": generation,
        "member": member,
        "instance": instance,
        "parts": [list(row) for row in rows],
    }
    offsets = {
        (topic, partition): (offset, epoch, op) for topic, partition, offset, epoch, op in rows
    }

    def evaluate(errors):
        rows = [(topic, partition, error) for (topic, partition), error in errors.items()]
        return classify_parts(rows)

    call = ("commit", group, offsets, generation, member, instance)
    return await perform(process, link, "commit", value, call, evaluate, timeout_s)


async def fetch(process, link, group, partitions, timeout_s):
    """[partitions]: pairs, or None for all."""
    wanted = None if partitions is None else [list(pair) for pair in partitions]
    value = {"group": group, "parts": wanted}

    def evaluate(result):
        error, rows = result
        parts = {"parts": [list(row) for row in rows]}
        codes = [code for *_, code in rows]
        have_all_failed = bool(codes) and 0 not in codes
        if error == 0 and have_all_failed:
            error = codes[0]
        return classify(error, parts if error == 0 else {})

    call = ("fetch", group, partitions)
    return await perform(process, link, "fetch", value, call, evaluate, timeout_s)


async def delete_offsets(process, link, group, partitions, timeout_s):
    value = {"group": group, "parts": [list(pair) for pair in partitions]}

    def evaluate(result):
        error, rows = result
        return classify(error, {}) if error else classify_parts(rows)

    call = ("delete_offsets", group, partitions)
    return await perform(process, link, "delete_offsets", value, call, evaluate, timeout_s)


async def delete_group(process, link, group, timeout_s):
    def evaluate(errors):
        return classify(errors.get(group, "garbled"), {})

    call = ("delete_groups", [group])
    return await perform(process, link, "delete_group", {"group": group}, call, evaluate, timeout_s)


# Membership


async def join(
    process,
    link,
    group,
    member,
    instance,
    *,
    topics,
    session_ms,
    rebalance_ms,
    timeout_s,
    protocol="range",
):
    value = {
        "group": group,
        "member": member,
        "instance": instance,
        "topics": topics,
        "session_ms": session_ms,
        "rebalance_ms": rebalance_ms,
    }

    def evaluate(joined):
        if joined.error == groups.MEMBER_ID_REQUIRED:
            return classify(joined.error, {"member": joined.member})
        if joined.error != 0:
            return classify(joined.error, {})
        members = []
        for member_id, (instance_id, _subscription) in joined.members.items():
            members.append([member_id, instance_id])
        response = {
            "gen": joined.generation,
            "protocol": joined.protocol,
            "leader": joined.leader,
            "member": joined.member,
            "members": members,
        }
        return Outcome("ok", None, response)

    options = Options(
        instance=instance,
        session_ms=session_ms,
        rebalance_ms=rebalance_ms,
        protocols=[(protocol, groups.subscription(topics))],
    )
    call = ("join", group, member, options)
    return await perform(process, link, "join", value, call, evaluate, timeout_s)


def group_by_topic(pairs):
    """Turns (topic, partition) pairs into [[topic, [p...]]...]."""
    by_topic = collections.defaultdict(list)
    for topic, partition in sorted(pairs):
        by_topic[topic].append(partition)
    return [[topic, partitions] for topic, partitions in by_topic.items()]


async def sync(process, link, group, identity, assignments, timeout_s):
    """[assignments]: {member id: pairs} for the leader, otherwise {}. If the outcome is ok, its
    value is the set of pairs."""
    generation, member, instance = identity
    value = {
        "group": group,
        "gen": generation,
        "member": member,
        "instance": instance,
        "assignments": {
            member_id: group_by_topic(pairs) for member_id, pairs in assignments.items()
        },
    }
    encoded = {member_id: groups.assignment(pairs) for member_id, pairs in assignments.items()}
    owned = set()

    def evaluate(result):
        error, content = result
        if error != 0:
            return classify(error, {})
        owned.update(groups.assigned(content))
        return classify(error, {"assignment": group_by_topic(owned)})

    call = ("sync", group, generation, member, encoded, instance)
    outcome = await perform(process, link, "sync", value, call, evaluate, timeout_s)
    return outcome._replace(value=owned)


async def heartbeat(process, link, group, identity, timeout_s):
    generation, member, instance = identity
    value = {"group": group, "gen": generation, "member": member, "instance": instance}

    def evaluate(error):
        return classify(error, {}, also_definite=(groups.REBALANCE_IN_PROGRESS,))

    call = ("heartbeat", group, generation, member, instance)
    return await perform(process, link, "heartbeat", value, call, evaluate, timeout_s)


async def leave(process, link, group, member, instance, timeout_s):
    def evaluate(result):
        request_error, member_errors = result
        member_error = next((code for code in member_errors if code), 0)
        return classify(request_error or member_error, {})

    value = {"group": group, "member": member, "instance": instance}
    call = ("leave", group, [(member, instance)])
    return await perform(process, link, "leave", value, call, evaluate, timeout_s)


async def describe(process, link, group, timeout_s):
    def evaluate(result):
        error, state, protocol, members = result
        if error != 0:
            return classify(error, {})
        rows = []
        for member in members:
            assignment = group_by_topic(groups.assigned(member["assignment"]))
            rows.append([member["member_id"], member["instance_id"], assignment])
        return classify(error, {"state": state, "protocol": protocol, "members": rows})

    call = ("describe_group", group)
    return await perform(process, link, "describe", {"group": group}, call, evaluate, timeout_s)
