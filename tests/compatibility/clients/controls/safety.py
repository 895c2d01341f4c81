"""What must never happen. Each rule takes a History, and yields Violations."""

import dataclasses
import itertools

from tests.compatibility.clients.controls.history import NEVER, covers


@dataclasses.dataclass(frozen=True)
class Violation:
    rule: str
    time: float
    text: str
    member: str = None  # of two owners, the earlier one
    partition: str = None


def rule_exclusive(history):
    """No partition has two owners."""
    for partition, ownerships in history.ownerships.items():
        for first, second in itertools.combinations(ownerships, 2):
            if second.began < min(first.ended, second.ended):
                text = f"{second.member} gets {partition} while {first.member} has it"
                yield Violation("exclusive", second.began, text, first.member, partition)


@dataclasses.dataclass(frozen=True)
class Write:
    """An offset that was stored between two times. If [done] is NEVER, it may not have been."""

    offset: int
    began: float
    done: float


def _writes(history, partition, time):
    """The writes that an owner who gets the partition at [time] may rely on."""
    created, first_offset = history.created[partition]
    writes = [Write(first_offset, created, created)]
    seeks = [seek for seek in history.controls("seek") if partition in seek["partitions"]]
    writes += [
        Write(seek["offset"], seek.began, seek.succeeded)
        for seek in seeks
        if seek.response.get("status") != "cancelled"
    ]
    # Whoever got the partition before a seek began must not undo it.
    last_seek = max((seek.began for seek in seeks if seek.succeeded < time), default=0)
    for member, consumer in history.consumers.items():
        grants = [one.began for one in history.ownerships[partition] if one.member == member]
        for call in consumer.calls:
            if partition not in (call["offsets"] or ()):
                continue
            if any(last_seek <= grant <= call.began for grant in grants):
                writes.append(Write(call["offsets"][partition], call.began, call.succeeded))
    return writes


def _committed_offsets(history, ownership):
    """The offsets that the group may have had between the grant and the owner's first use."""
    first_use = ownership.uses[0][0]
    writes = _writes(history, ownership.partition, ownership.began)
    latest = max(write.began for write in writes if write.done < ownership.began)
    return {w.offset for w in writes if w.began <= first_use and w.done >= latest}


def _kept_position(history, ownership):
    """The offsets at which a member may go on that gets its own partition back in a rebalance."""
    partition = ownership.partition
    earlier = [o for o in history.ownerships[partition] if o.began < ownership.began and o.uses]
    if not earlier or earlier[-1].member != ownership.member:
        return range(0)
    for seek in history.controls("seek"):
        is_between = earlier[-1].began < seek.began and seek.succeeded < ownership.uses[0][0]
        if partition in seek["partitions"] and is_between:
            return range(0)
    return range(earlier[-1].uses[0][1], earlier[-1].uses[-1][1] + 2)


def rule_start(history):
    """Each new owner starts at the committed offset, which is that of a seek until a later owner
    commits."""
    for ownership in itertools.chain(*history.ownerships.values()):
        if not ownership.uses:
            continue
        time, offset = ownership.uses[0]
        committed = _committed_offsets(history, ownership)
        if offset not in committed and offset not in _kept_position(history, ownership):
            member, partition = ownership.member, ownership.partition
            text = f"{member} starts {partition} at {offset}, and not at {sorted(committed)}"
            yield Violation("start", time, text, member, partition)


def rule_position(history):
    """An owner neither skips records nor goes back."""
    for ownership in itertools.chain(*history.ownerships.values()):
        for (_, before), (time, offset) in itertools.pairwise(ownership.uses):
            if offset not in (before, before + 1):
                member, partition = ownership.member, ownership.partition
                text = f"{member} jumps from {before} to {offset} in {partition}"
                yield Violation("position", time, text, member, partition)


def rule_alive(history):
    """No consumer ends, gets an error, or finds that it has lost its partitions."""
    for event in history.events["exited"]:
        text = f"{event['member']} has ended: {event['status']}"
        yield Violation("alive", event["wall_ms"], text, event["member"])
    for event in history.events["error"]:
        text = f"{event['member']} gets {event['text']}"
        yield Violation("error", event["wall_ms"], text, event["member"])
    for event in history.events["lost"]:
        # Java calls its partitions lost if it is closed during a rebalance.
        is_closing = history.consumers[event["member"]].closing <= event["wall_ms"]
        if is_closing:
            continue
        for partition in event["partitions"]:
            text = f"{event['member']} has lost {partition}"
            yield Violation("lost", event["wall_ms"], text, event["member"], partition)


def resumed(history, pause, partition):
    """When the operator began to end this pause of the partition."""
    resumes = [one for one in history.controls("resume") if one.began >= pause.accepted]
    ending = [one.began for one in resumes if covers(one["scope"], pause["scope"] or partition)]
    return min(ending, default=NEVER)


def rule_pause(history):
    """Nobody has a partition from the success of its pause until the resume."""
    for pause, partition in itertools.product(history.controls("pause"), history.created):
        if not covers(pause["scope"], partition):
            continue
        for ownership in history.ownerships[partition]:
            time = max(ownership.began, pause.succeeded)
            if time < min(ownership.ended, resumed(history, pause, partition)):
                text = f"{ownership.member} has {partition}, which is paused"
                yield Violation("pause", time, text, ownership.member, partition)


def _kept_through(history, control):
    """The ownerships from before a control that have outlasted its success."""
    return [
        ownership
        for ownership in itertools.chain(*history.ownerships.values())
        if ownership.began < control.began and control.succeeded < ownership.ended
    ]


def rule_release(history):
    """A seek, a drain, a removal and a move succeed only when the owners have let go."""
    for control in history.controls("seek", "drain", "remove", "move"):
        for ownership in _kept_through(history, control):
            if _must_release(history, control, ownership):
                member, partition = ownership.member, ownership.partition
                text = f"{member} still has {partition} when the {control['name']} succeeds"
                yield Violation(control["name"], control.succeeded, text, member, partition)


def _must_release(history, control, ownership):
    consumer = history.consumers[ownership.member]
    if control["name"] == "seek":
        return ownership.partition in control["partitions"]
    if control["name"] == "move":
        # A move to where the group is, such as one that cancels another, takes nothing away.
        served = [call for call in consumer.calls if call.succeeded <= ownership.began]
        return bool(served) and served[-1].response["side"] != control["to"]
    return consumer.member_id(ownership.began) == control["member_id"]


def rule_outcome(history):
    """No control waits for ever. Only a drain may, while no other member can take over."""
    for control in history.all_controls():
        if control.response.get("status") == "timeout" and control["name"] != "drain":
            yield Violation("outcome", control.ended, f"the {control['name']} does not end")


RULES = [
    rule_exclusive,
    rule_start,
    rule_position,
    rule_alive,
    rule_pause,
    rule_release,
    rule_outcome,
]
