"""Breaks a valid history in one place, as a broken server would. Each mutation takes (events,
rng) and returns new events, or None if it finds no place. The mutations in NEUTRAL only
remove knowledge, and must not change the verdict.
"""

import collections
import copy
import random

from jepsen import kafka_errors
from jepsen.checkers.verdict import MS

WITHIN_SESSION = 1500 * MS

# One partition of a fetch. [completion]: the index of its event. [row]: its index in the parts.
# [key]: (group, topic, partition).
Read = collections.namedtuple("Read", "completion row key offset leader_epoch metadata")
# One partition of an accepted commit.
Commit = collections.namedtuple("Commit", "began ended offset leader_epoch metadata")


class View:
    """Pairs the events. Its methods know an operation by the [index] of its completion."""

    def __init__(self, events):
        self.events = events
        self.invoke_of = {}  # the index of a completion -> that of its invoke
        open_ = {}
        for index, event in enumerate(events):
            if event["type"] == "invoke":
                open_[event["process"]] = index
            elif event["process"] in open_:
                self.invoke_of[index] = open_.pop(event["process"])

    def completions(self, f, outcome="ok"):
        return [
            index
            for index in self.invoke_of
            if self.events[index]["f"] == f and self.events[index]["type"] == outcome
        ]

    def request(self, index):
        return self.events[self.invoke_of[index]]["value"]

    def began(self, index):
        return self.events[self.invoke_of[index]]["time"]

    def ended(self, index):
        return self.events[index]["time"]

    def generation(self, index):
        """The (group, generation) that the request names."""
        return self.request(index)["group"], self.request(index)["gen"]


def _pick(rng, candidates):
    return rng.choice(candidates) if candidates else None


def _edit(events, index, change):
    """Returns a copy of [events] in which change(event) was applied to one of them."""
    edited = list(events)
    edited[index] = copy.deepcopy(events[index])
    change(edited[index])
    return edited


def _edit_read(events, read, offset, leader_epoch, metadata):
    """Returns a copy of [events] in which [read] has returned these values."""
    _, topic, partition = read.key

    def change(event):
        row = [topic, partition, offset, leader_epoch, metadata, kafka_errors.NONE]
        event["value"]["parts"][read.row] = row

    return _edit(events, read.completion, change)


def _reads(view):
    """All Reads that have found an offset."""
    reads = []
    for index in view.completions("fetch"):
        for row, part in enumerate(view.events[index]["value"].get("parts") or []):
            topic, partition, offset, leader_epoch, metadata, error = part
            if error == 0 and offset >= 0:
                key = (view.request(index)["group"], topic, partition)
                reads.append(Read(index, row, key, offset, leader_epoch, metadata))
    return reads


def _commits(view):
    """Returns {(group, topic, partition): its Commits, ordered by their end}."""
    commits = collections.defaultdict(list)
    for index in sorted(view.completions("commit"), key=view.ended):
        request = view.request(index)
        results = view.events[index]["value"].get("parts") or []
        errors = {(topic, partition): error for topic, partition, error in results}
        for topic, partition, offset, leader_epoch, metadata in request["parts"]:
            if errors.get((topic, partition), 0) == 0:
                commit = Commit(
                    view.began(index), view.ended(index), offset, leader_epoch, metadata
                )
                commits[request["group"], topic, partition].append(commit)
    return commits


def _acknowledged_before(view, commits, read):
    return [commit for commit in commits[read.key] if commit.ended < view.began(read.completion)]


def stale_read(events, rng):
    """A fetch returns an offset that had certainly been overwritten when the fetch was sent."""
    view = View(events)
    commits = _commits(view)
    candidates = []
    for read in _reads(view):
        acknowledged = _acknowledged_before(view, commits, read)
        for old in acknowledged[:-1]:
            is_overwritten = any(old.ended < newer.began for newer in acknowledged)
            if is_overwritten and old.metadata != read.metadata:
                candidates.append((read, old))
    if not candidates:
        return None
    read, old = rng.choice(candidates)
    return _edit_read(events, read, old.offset, old.leader_epoch, old.metadata)


def none_read(events, rng):
    """A fetch finds no offset although there was one."""
    view = View(events)
    commits = _commits(view)
    candidates = [read for read in _reads(view) if _acknowledged_before(view, commits, read)]
    read = _pick(rng, candidates)
    if read is None:
        return None
    return _edit_read(events, read, offset=-1, leader_epoch=-1, metadata=None)


def other_offset(events, rng):
    """A fetch returns an offset that nobody has committed, with the metadata of some commit."""
    read = _pick(rng, _reads(View(events)))
    if read is None:
        return None
    return _edit_read(events, read, read.offset + 1, read.leader_epoch, read.metadata)


def rejected_but_read(events, rng):
    """A commit was rejected, and its value was read nevertheless."""
    view = View(events)
    read_op_ids = {read.metadata for read in _reads(view)}
    candidates = [
        index
        for index in view.completions("commit")
        if any(op_id in read_op_ids for *_, op_id in view.request(index)["parts"])
    ]
    index = _pick(rng, candidates)
    if index is None:
        return None

    def change(event):
        event.update(type="fail", error=kafka_errors.ILLEGAL_GENERATION, value={})

    return _edit(events, index, change)


def older_generation(events, rng):
    """A commit was accepted under a generation that was over."""
    view = View(events)
    seen = {}  # (group, generation) -> when a join first received it
    for index in view.completions("join"):
        key = (view.request(index)["group"], events[index]["value"]["gen"])
        seen[key] = min(seen.get(key, events[index]["time"]), events[index]["time"])
    candidates = []
    for index in view.completions("commit"):
        seen_at = seen.get(view.generation(index))
        was_seen_before = seen_at is not None and seen_at < view.began(index)
        if was_seen_before and view.request(index)["gen"] > 1:
            candidates.append(index)
    index = _pick(rng, candidates)
    if index is None:
        return None

    def change(event):
        event["value"]["gen"] -= 1

    return _edit(events, view.invoke_of[index], change)


def generation_falls(events, rng):
    """A join receives a lower generation than another client received before the join was sent."""
    view = View(events)
    joins = view.completions("join")
    beyond_first = [index for index in joins if events[index]["value"]["gen"] > 1]
    candidates = []
    for index in joins:
        for other in beyond_first:
            is_same_group = view.request(index)["group"] == view.request(other)["group"]
            if is_same_group and view.ended(other) < view.began(index):
                candidates.append(index)
    index = _pick(rng, candidates)
    if index is None:
        return None

    def change(event):
        event["value"]["gen"] = 1
        event["value"]["members"] = []

    return _edit(events, index, change)


def other_assignment(events, rng):
    """A member gets a partition that its leader has not assigned to it."""
    view = View(events)
    syncs = view.completions("sync")
    assigned = {view.generation(index) for index in syncs if view.request(index)["assignments"]}
    candidates = [index for index in syncs if view.generation(index) in assigned]
    index = _pick(rng, candidates)
    if index is None:
        return None

    def change(event):
        event["value"]["assignment"] = [*event["value"]["assignment"], ["other", [0]]]

    return _edit(events, index, change)


def evicted(events, rng):
    """A heartbeat within the session gets UNKNOWN_MEMBER_ID."""
    view = View(events)
    last = {}
    candidates = []
    for index in sorted(view.completions("heartbeat")):
        request = view.request(index)
        key = (request["group"], request["member"])
        if key in last:
            follows_previous = view.began(index) > view.ended(last[key])
            longest_silence = view.ended(index) - view.began(last[key])
            if follows_previous and longest_silence < WITHIN_SESSION:
                candidates.append(index)
        last[key] = index
    index = _pick(rng, candidates)
    if index is None:
        return None

    def change(event):
        event.update(type="fail", error=kafka_errors.UNKNOWN_MEMBER_ID, value={})

    return _edit(events, index, change)


def unknown_error(events, rng):
    """A response has an error that no server of this kind gives."""
    view = View(events)
    index = _pick(rng, list(view.invoke_of))

    def change(event):
        event.update(type="info", error=999, value={})

    return None if index is None else _edit(events, index, change)


def lost_response(events, rng):
    """Neutral: the response to a commit was lost."""
    view = View(events)
    index = _pick(rng, view.completions("commit"))
    if index is None:
        return None
    process = events[index]["process"]
    # After an unknown outcome, a process must continue under another name.
    edited = list(events)
    for later in range(index + 1, len(events)):
        if events[later]["process"] == process:
            edited[later] = {**events[later], "process": f"{process}+"}
    return _edit(edited, index, lambda event: event.update(type="info", error="timeout", value={}))


def unseen_read(events, rng):
    """Neutral: a fetch failed."""
    index = _pick(rng, View(events).completions("fetch"))
    if index is None:
        return None

    def change(event):
        event.update(type="fail", error=kafka_errors.NOT_COORDINATOR, value={})

    return _edit(events, index, change)


BREAKING = (
    stale_read,
    none_read,
    other_offset,
    rejected_but_read,
    older_generation,
    generation_falls,
    other_assignment,
    evicted,
    unknown_error,
)
NEUTRAL = (lost_response, unseen_read)


def mutate(events, mutation, seed):
    return mutation(events, random.Random(f"{seed}/{mutation.__name__}"))
