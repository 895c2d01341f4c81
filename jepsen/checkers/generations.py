"""Checks `fencing` and `generations`, and the time in which each generation can have existed.

A generation is *seen* when an ok has arrived that presupposes it. When a later generation is
first seen, the earlier one is over. Requests that name it afterwards must be rejected, and what
was accepted under it was accepted before. When a group is deleted its generations start over, so
nothing is concluded across a deletion.

A node serves heartbeats and SyncGroups from what it knows. A leader that has been replaced and
does not know it yet may say ok to an old generation. This does no harm, and is no violation.
"""

import bisect
import collections

from jepsen.checkers.ops import FOREVER, RunningMaximum
from jepsen.checkers.verdict import Violation, seconds

NEVER = -FOREVER
UUID_CHARS = 36

# The response to [op] has shown at [time] that the generation [gen] exists.
Observation = collections.namedtuple("Observation", "time gen op")


class GroupFacts:
    """What is known about the generations of one group. [ops]: {f: its operations}. [can_expire]:
    the group may be deleted without a request."""

    def __init__(self, ops, can_expire):
        self.can_expire = can_expire
        self.deletions = [op for op in ops["delete_group"] if op.kind != "fail"]
        self.instances = {}  # member id -> instance
        self.observations = []
        self._earliest_begins = {}  # gen -> the earliest moment at which it can have begun
        self._read_joins(ops["join"])
        self._instance_ids = {op.value.get("instance") for op in ops["join"]}
        for f in ("sync", "heartbeat", "commit"):
            for op in ops[f]:
                if op.kind == "ok" and op.value["gen"] >= 0:
                    self.observations.append(Observation(op.ret, op.value["gen"], op))
        self.is_deletable = can_expire or bool(self.deletions)
        self._latest_ends = self._find_latest_ends()
        self._gens = sorted(self._latest_ends)
        # The highest generation that was seen before a time, by its first observation.
        self.seen = RunningMaximum(
            ((seen.time, seen) for seen in self.observations),
            key=lambda seen: (seen.gen, -seen.time, seen.op.index),
        )

    def _read_joins(self, joins):
        lost = min((op.call for op in joins if op.is_unknown), default=FOREVER)
        for op in joins:
            if op.kind != "ok":
                continue
            gen = op.response["gen"]
            self.observations.append(Observation(op.ret, gen, op))
            # A join whose response was lost may have begun a generation that a later join received.
            self._earliest_begins[gen] = min(self._earliest_begins.get(gen, FOREVER), op.call, lost)
            if op.value.get("instance"):
                self.instances[op.response["member"]] = op.value["instance"]
            for member, instance in op.response.get("members") or []:
                if instance:
                    self.instances[member] = instance

    def _find_latest_ends(self):
        """Returns {gen: when a higher one was first seen}. NEVER stands for those below all."""
        first_seen = {}
        for time, gen, _ in self.observations:
            first_seen[gen] = min(first_seen.get(gen, FOREVER), time)
        ends = {}
        higher_seen = FOREVER
        for gen in sorted(first_seen, reverse=True):
            ends[gen] = higher_seen
            higher_seen = min(higher_seen, first_seen[gen])
        ends[NEVER] = higher_seen
        return ends

    def latest_end(self, gen):
        """The time by which the generation was certainly over."""
        if self.is_deletable:
            return FOREVER
        nearest_seen = self._gens[bisect.bisect_right(self._gens, gen) - 1]
        return self._latest_ends[nearest_seen]

    def earliest_begin(self, gen):
        return NEVER if self.is_deletable else self._earliest_begins.get(gen, NEVER)

    def name(self, member):
        """A static member keeps its place in the generation under a new member id, so it goes by
        its instance id. If the response that gave it the member id was lost, this id alone tells:
        it is the instance id, "-" and a UUID."""
        if member in self.instances:
            return self.instances[member]
        instance = member[: -UUID_CHARS - 1]
        return instance if instance in self._instance_ids else member

    def can_be_recreated(self, begin, end):
        """Whether the group may have been deleted between these times."""
        return self.can_expire or any(op.call <= end and op.ret >= begin for op in self.deletions)


class Generations:
    def __init__(self, history):
        self.history = history
        can_expire = history.options.get("retention_ms") is not None
        self.facts_by_group = {
            group: GroupFacts(ops, can_expire) for group, ops in history.by_group.items()
        }

    def effect_interval(self, op):
        """Returns (lo, hi), between which an accepted commit took effect."""
        gen = op.value["gen"]
        facts = self.facts_by_group[op.group]
        if gen < 0:
            return op.call, op.ret
        lo = max(op.call, facts.earliest_begin(gen))
        hi = min(op.ret, facts.latest_end(gen))
        if lo > hi:
            return op.call, op.ret  # check() reports this as a violation of `fencing`
        return lo, hi

    def last_moment(self, op):
        """The latest moment at which a commit of unknown outcome may have taken effect."""
        gen = op.value["gen"]
        if gen < 0:
            return FOREVER
        return max(op.call, self.facts_by_group[op.group].latest_end(gen))

    def check(self):
        for group, facts in self.facts_by_group.items():
            ops = self.history.by_group[group]
            yield from self._check_old_generations(group, facts, ops)
            yield from self._check_replaced_members(group, facts, ops)
            yield from self._check_departed_members(group, ops)
            yield from self._check_simple_commits(group, ops)
            yield from self._check_rising(group, facts, ops)
            yield from self._check_contents(group, facts, ops)

    def _at(self, time):
        return seconds(time, self.history.begin)

    # ---- fencing ----

    def _check_old_generations(self, group, facts, ops):
        """A commit is accepted only while its generation can have existed."""
        for op in ops["commit"]:
            gen = op.value["gen"]
            if op.kind != "ok" or gen < 0:
                continue
            seen = facts.seen.before(op.call)
            was_over = seen is not None and seen.gen > gen
            if was_over and not facts.can_be_recreated(seen.op.call, op.ret):
                other = seen.op
                yield Violation(
                    "fencing",
                    "generations",
                    f"{group}: a commit of generation {gen} was accepted; it was sent at "
                    f"{self._at(op.call)}, when generation {seen.gen} had been seen at "
                    f"{self._at(other.ret)} ({other.f})",
                    other.events() + op.events(),
                    other.ret,
                    op.ret,
                )
            elif op.ret < facts.earliest_begin(gen):
                yield Violation(
                    "fencing",
                    "generations",
                    f"{group}: a commit of generation {gen} was accepted at "
                    f"{self._at(op.ret)}, before anybody had sent the join that began it",
                    op.events(),
                    op.call,
                    op.ret,
                )

    def _check_replaced_members(self, group, facts, ops):
        """A member whose instance id went to another member is fenced forever."""
        replaced = _replacements(ops["join"])
        for op in ops["commit"]:
            join = replaced.get(op.value.get("member"))
            if op.kind != "ok" or join is None:
                continue
            if join.ret < op.call and not facts.can_be_recreated(join.call, op.ret):
                yield Violation(
                    "fencing",
                    "generations",
                    f"{group}: a commit of member {op.value['member']} was accepted after "
                    f"{join.response['member']} had taken its place as {join.value['instance']} at "
                    f"{self._at(join.ret)}",
                    join.events() + op.events(),
                    join.ret,
                    op.ret,
                )

    def _check_departed_members(self, group, ops):
        """A member that has left cannot commit."""
        last_join = collections.defaultdict(lambda: NEVER)
        for op in ops["join"]:
            for member in {op.value.get("member"), op.response.get("member")} - {None, ""}:
                last_join[member] = max(last_join[member], op.call)
        gone = {}
        for op in ops["leave"]:
            member = op.value.get("member")
            never_rejoins = last_join[member] < op.call
            if op.kind == "ok" and never_rejoins:
                gone.setdefault(member, op)
        for op in ops["commit"]:
            leave = gone.get(op.value.get("member"))
            is_accepted_as_member = op.kind == "ok" and op.value["gen"] >= 0
            had_left = leave is not None and leave.ret < op.call
            if is_accepted_as_member and had_left:
                yield Violation(
                    "fencing",
                    "generations",
                    f"{group}: a commit of member {op.value['member']} was accepted after "
                    f"it had left at {self._at(leave.ret)}",
                    leave.events() + op.events(),
                    leave.ret,
                    op.ret,
                )

    def _check_simple_commits(self, group, ops):
        """Commits without a generation are only accepted while the group has no members."""
        simple = [op for op in ops["commit"] if op.kind == "ok" and op.value["gen"] < 0]
        if not simple:
            return
        leaves = collections.defaultdict(list)
        for op in ops["leave"]:
            leaves[op.value.get("member")].append(op.call)
        proofs_of = collections.defaultdict(list)  # member -> operations that prove its membership
        for f in ("join", "heartbeat", "sync"):
            for op in ops[f]:
                if op.kind == "ok":
                    proofs_of[op.response.get("member") or op.value.get("member")].append(op)
        for op in simple:
            for member, proofs in proofs_of.items():
                earlier = [proof for proof in proofs if proof.ret < op.call]
                # A later join does not show that the member has stayed.
                later = [proof for proof in proofs if proof.call > op.ret and proof.f != "join"]
                if not earlier or not later:
                    continue
                before = max(earlier, key=lambda proof: proof.ret)
                after = min(later, key=lambda proof: proof.call)
                may_have_left = any(before.call <= time <= after.ret for time in leaves[member])
                if not may_have_left:
                    yield Violation(
                        "fencing",
                        "generations",
                        f"{group}: a commit without a generation was accepted while "
                        f"{member} was a member",
                        before.events() + op.events() + after.events(),
                        before.ret,
                        op.ret,
                    )
                    break

    # ---- generations ----

    def _check_rising(self, group, facts, ops):
        """A join receives no lower generation than one that had ended before it was sent."""
        joins = [op for op in ops["join"] if op.kind == "ok"]
        highest = RunningMaximum(
            ((op.ret, op) for op in joins), key=lambda op: (op.response["gen"], -op.index)
        )
        for op in joins:
            other = highest.before(op.call)
            if other is None:
                continue
            other_gen = other.response["gen"]
            if other_gen > op.response["gen"] and not facts.can_be_recreated(other.call, op.ret):
                yield Violation(
                    "generations",
                    "generations",
                    f"{group}: a join sent at {self._at(op.call)} received generation "
                    f"{op.response['gen']}, when generation {other_gen} had been returned at "
                    f"{self._at(other.ret)}",
                    other.events() + op.events(),
                    other.ret,
                    op.ret,
                )

    def _check_contents(self, group, facts, ops):
        """All responses agree on a generation's protocol, leader, members and assignments."""
        first = {}  # (generation, aspect) -> (its value, the first operation that reported it)
        for op in sorted(ops["join"] + ops["sync"], key=lambda op: op.ret):
            if op.kind != "ok":
                continue
            for key, value in self._claims_of(facts, op):
                if key not in first:
                    first[key] = (value, op)
                    continue
                before, other = first[key]
                if before != value and not facts.can_be_recreated(other.call, op.ret):
                    gen, aspect = key
                    yield Violation(
                        "generations",
                        "generations",
                        f"{group} generation {gen}: {aspect} was {_describe(before)} at "
                        f"{self._at(other.ret)} on {other.node} and {_describe(value)} at "
                        f"{self._at(op.ret)} on {op.node}",
                        other.events() + op.events(),
                        other.ret,
                        op.ret,
                    )
        yield from self._check_listed(group, facts, ops, first)

    def _claims_of(self, facts, op):
        """Yields ((generation, aspect), its value) for all that a join or a sync has received."""
        if op.f == "sync":
            member = facts.name(op.value["member"])
            assignment = partitions_of(op.response["assignment"])
            yield (op.value["gen"], f"the assignment of {member}"), assignment
            return
        gen = op.response["gen"]
        yield (gen, "the protocol"), op.response["protocol"]
        yield (gen, "the leader"), facts.name(op.response["leader"])
        if op.response.get("members"):
            names = [facts.name(member) for member, _ in op.response["members"]]
            yield (gen, "the member set"), frozenset(names)

    def _check_listed(self, group, facts, ops, first):
        """A member that receives a generation is in the leader's list for it."""
        for op in ops["join"]:
            if op.kind != "ok":
                continue
            members, leader = first.get((op.response["gen"], "the member set"), (None, None))
            if members is None or facts.name(op.response["member"]) in members:
                continue
            if facts.can_be_recreated(min(op.call, leader.call), max(op.ret, leader.ret)):
                continue
            yield Violation(
                "generations",
                "generations",
                f"{group} generation {op.response['gen']}: {op.response['member']} received "
                f"that it belongs to it, the leader's list is {_describe(members)}",
                leader.events() + op.events(),
                op.call,
                op.ret,
            )


def _replacements(joins):
    """Returns {static member: the first join with its instance id that certainly came after all
    of its own}."""
    by_instance = collections.defaultdict(list)
    for op in joins:
        if op.kind == "ok" and op.value.get("instance"):
            by_instance[op.value["instance"]].append(op)
    replaced = {}
    for of_instance in by_instance.values():
        of_instance.sort(key=lambda op: op.ret)
        last_joined = {op.response["member"]: op.ret for op in of_instance}
        for op in of_instance:
            for member, joined in last_joined.items():
                if member != op.response["member"] and joined < op.call:
                    replaced.setdefault(member, op)
    return replaced


def partitions_of(assignment):
    """Turns [[topic, [p...]]...] into a set of (topic, partition)."""
    return frozenset((topic, p) for topic, partitions in assignment or [] for p in partitions)


def _describe(value):
    """Text for a name, a (topic, partition), or a set of either."""
    if isinstance(value, frozenset):
        return "{" + ", ".join(sorted(map(_describe, value))) + "}"
    if isinstance(value, tuple):
        topic, partition = value
        return f"{topic}/{partition}"
    return str(value)
