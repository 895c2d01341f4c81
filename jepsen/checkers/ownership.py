"""`partition_ownership`: a partition has one owner.

In each generation of a classic group, SyncGroup gives each member the part that the elected
leader has sent for it. The parts do not overlap, and cover the partitions of all topics to which
members subscribe. Real clients report in callbacks what they own. Two clients never own a
partition at the same time, unless one was stopped or cut off and does not know yet that it was
removed. Nobody commits records that it has not processed.
"""

import collections

from jepsen.checkers.generations import partitions_of
from jepsen.checkers.ops import FOREVER
from jepsen.checkers.verdict import MS, Violation, seconds

SLACK = 300 * MS  # the callbacks of two programs reach the history through two pipes
EARLIER_SPANS_MAX = 20  # with which each span of a partition is compared


class Rebalances:
    """What the joins and syncs of one group say. Members go by GroupFacts.name()."""

    def __init__(self, facts, ops):
        self.topics = {}  # member -> its subscription
        self.leaders = {}  # generation -> member
        self.members = {}  # generation -> the set of its members
        self.sent = collections.defaultdict(list)  # generation -> syncs that carried assignments
        self.received = collections.defaultdict(list)  # generation -> [(member, its sync)]
        for op in ops["join"]:
            if op.kind == "ok":
                gen = op.response["gen"]
                self.topics[facts.name(op.response["member"])] = op.value.get("topics") or []
                self.leaders[gen] = facts.name(op.response["leader"])
                if op.response.get("members"):
                    self.members[gen] = {facts.name(member) for member, _ in op.response["members"]}
        for op in ops["sync"]:
            if op.value.get("assignments") and op.kind != "fail":
                self.sent[op.value["gen"]].append(op)
            if op.kind == "ok":
                self.received[op.value["gen"]].append((facts.name(op.value["member"]), op))


class Ownership:
    def __init__(self, history, generations):
        self.history, self.generations = history, generations

    def _at(self, time):
        return seconds(time, self.history.begin)

    def check(self):
        for group, ops in self.history.by_group.items():
            facts = self.generations.facts_by_group[group]
            # After a deletion, one number may stand for two generations.
            if not facts.is_deletable:
                yield from self._check_assignments(group, facts, ops)
        yield from self._check_callbacks()
        yield from self._check_processed()

    # ---- Assignments ----

    def _check_assignments(self, group, facts, ops):
        rebalances = Rebalances(facts, ops)
        for gen, received in rebalances.received.items():
            sent = rebalances.sent[gen]
            leader = rebalances.leaders.get(gen)
            yield from self._check_as_sent(group, gen, sent, received, leader, facts)
            yield from self._check_disjoint(group, gen, received)
        for gen, members in rebalances.members.items():
            received = rebalances.received[gen]
            have_all_synced = members <= {member for member, _ in received}
            if have_all_synced:
                yield from self._check_complete(group, gen, received, members, rebalances.topics)

    def _check_as_sent(self, group, gen, sent, received, leader, facts):
        """All assignments that members received fit one of the leader's requests."""
        by_leader = [
            op for op in sent if leader is None or facts.name(op.value["member"]) == leader
        ]
        if not by_leader:
            if sent and any(partitions_of(op.response["assignment"]) for _, op in received):
                yield Violation(
                    "partition_ownership",
                    "ownership",
                    f"{group} generation {gen}: assignments were handed out, "
                    f"but the leader {leader} sent none",
                    sent[0].events(),
                    sent[0].call,
                    sent[0].ended,
                )
            return
        problems = []
        for op in by_leader:
            wanted = {
                facts.name(member): partitions_of(parts)
                for member, parts in op.value["assignments"].items()
            }
            wrong = [
                (member, sync)
                for member, sync in received
                if partitions_of(sync.response["assignment"]) != wanted.get(member, frozenset())
            ]
            if not wrong:
                return
            problems.append((op, wrong[0], wanted))
        op, (member, sync), wanted = problems[0]
        received_partitions = partitions_of(sync.response["assignment"])
        yield Violation(
            "partition_ownership",
            "ownership",
            f"{group} generation {gen}: {member} got {_describe(received_partitions)} at "
            f"{self._at(sync.ret)}, the leader sent it {_describe(wanted.get(member, ()))}",
            op.events() + sync.events(),
            op.call,
            sync.ret,
        )

    def _check_disjoint(self, group, gen, received):
        """No partition is given to two members."""
        owner = {}
        for member, op in received:
            for topic, partition in partitions_of(op.response["assignment"]):
                holder, other = owner.setdefault((topic, partition), (member, op))
                if holder != member:
                    yield Violation(
                        "partition_ownership",
                        "ownership",
                        f"{group} generation {gen}: {topic}/{partition} was given to "
                        f"{other.value['member']} and to {op.value['member']}",
                        other.events() + op.events(),
                        min(op.call, other.call),
                        max(op.ret, other.ret),
                    )
                    return

    def _check_complete(self, group, gen, received, members, topics):
        """Each partition of a subscribed topic is given to some member."""
        counts = self.history.options.get("topics") or {}
        wanted = set()
        for member in members:
            for topic in topics.get(member, []):
                wanted.update((topic, partition) for partition in range(counts.get(topic, 0)))
        given = set().union(*(partitions_of(op.response["assignment"]) for _, op in received))
        missing = sorted(wanted - given)
        if missing:
            last = max((op for _, op in received), key=lambda op: op.ret)
            examples = ", ".join(f"{topic}/{partition}" for topic, partition in missing[:5])
            yield Violation(
                "partition_ownership",
                "ownership",
                f"{group} generation {gen}: nobody was given {examples}",
                last.events(),
                last.call,
                last.ret,
            )

    # ---- Callbacks of real clients ----

    def _check_callbacks(self):
        """No two real clients own a partition at once, unless a fault excuses it."""
        for (group, topic, partition), spans in self._spans().items():
            for earlier, later in _overlapping(spans):
                detail = self._unexcused(earlier, later)
                if detail:
                    yield Violation(
                        "partition_ownership",
                        "ownership",
                        f"{group}: {topic}/{partition} was assigned to {later.process} at "
                        f"{self._at(later.begin)} while {earlier.process} owned it since "
                        f"{self._at(earlier.begin)}{detail}",
                        [earlier.event, later.event],
                        earlier.begin,
                        later.begin,
                    )

    def _spans(self):
        """Returns {(group, topic, partition): its Spans}."""
        spans = collections.defaultdict(list)
        owned = collections.defaultdict(dict)  # process -> {the same key: its open Span}
        for event in self._events():
            value, process = event["value"], event["process"]
            if event["f"] == "life":
                if value["what"] in ("kill", "close"):
                    for ended in (process, event.get("client")):
                        for span in owned[ended].values():
                            span.end = event["time"]
                        owned[ended].clear()
                continue
            for topic, partitions in value.get("parts") or []:
                for partition in partitions:
                    key = (value["group"], topic, partition)
                    previous = owned[process].pop(key, None)
                    if previous is not None:
                        previous.end = event["time"]
                    if event["f"] == "assigned":
                        span = Span(event)
                        owned[process][key] = span
                        spans[key].append(span)
        return spans

    def _events(self):
        return sorted(self.history.callbacks + self.history.life, key=lambda event: event["index"])

    def _unexcused(self, earlier, later):
        """Returns why two owners at once are a violation, or None if one of them could not know
        that it was removed."""
        if earlier.gen is not None and earlier.gen == later.gen:
            return f", both in generation {later.gen}"
        # A client that was disturbed before this time must have noticed its removal.
        recently = later.begin - int(self.history.options.get("zombie_ms", 60_000) * MS)
        for fault in self.history.faults:
            if fault.begin <= later.begin and fault.end >= max(earlier.begin, recently):
                return None
        for event in self.history.life:
            is_pause = event["value"]["what"] in ("pause", "resume")
            is_of_an_owner = event["process"] in (earlier.process, later.process)
            if is_pause and is_of_an_owner and recently <= event["time"] <= later.begin:
                return None
        return ", and nothing had stopped or cut off either"

    def _check_processed(self):
        """A real client commits only records that it has processed."""
        reached = {}  # (group, topic, partition) -> the highest offset processed so far
        groups = {event["value"]["group"] for event in self.history.processed}
        commits = [op for op in self.history.by_f["commit"] if op.group in groups]
        reports = collections.deque(sorted(self.history.processed, key=lambda event: event["time"]))
        for op in sorted(commits, key=lambda op: op.call):
            while reports and reports[0]["time"] <= op.call:
                value = reports.popleft()["value"]
                key = (value["group"], value["topic"], value["partition"])
                reached[key] = max(reached.get(key, -1), value["offset"])
            for topic, partition, offset, _, _ in op.value["parts"]:
                done = reached.get((op.group, topic, partition), -1)
                if offset > done:
                    yield Violation(
                        "partition_ownership",
                        "ownership",
                        f"{op.group}: process {op.process} commits {offset} on "
                        f"{topic}/{partition}, but only {done} has been processed",
                        op.events(),
                        op.call,
                        op.ended,
                    )


class Span:
    """The time in which a process owned a partition, by its own report. It begins with [event]."""

    __slots__ = ("process", "gen", "begin", "end", "event")

    def __init__(self, event):
        self.process = event["process"]
        self.gen = event["value"].get("gen")
        self.begin = event["time"]
        self.end = FOREVER
        self.event = event["index"]


def _overlapping(spans):
    """Yields (earlier, later) for Spans of different processes that overlap by more than SLACK."""
    spans = sorted(spans, key=lambda span: span.begin)
    for index, later in enumerate(spans):
        for earlier in spans[max(0, index - EARLIER_SPANS_MAX) : index]:
            overlap = min(earlier.end, later.end) - later.begin
            if earlier.process != later.process and overlap > SLACK:
                yield earlier, later


def _describe(partitions):
    return "{" + ", ".join(f"{topic}/{number}" for topic, number in sorted(partitions)) + "}"
