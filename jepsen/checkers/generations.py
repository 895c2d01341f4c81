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

from jepsen.checkers.ops import FOREVER, Sweep
from jepsen.checkers.verdict import Violation, seconds

NEVER = -FOREVER
UUID_CHARS = 36


class Life:
    """What is known about the generations of one group."""

    def __init__(self, ops, can_vanish):
        self.can_vanish = can_vanish
        self.deletions = [op for op in ops["delete_group"] if op.kind != "fail"]
        self.instances = {}  # member id -> instance
        self.observations = []  # (ret, gen, op index, op)
        self.births = {}  # gen -> the earliest moment at which it can have begun
        self._read_joins(ops["join"])
        self._static = {op.value.get("instance") for op in ops["join"]}
        for f in ("sync", "heartbeat", "commit"):
            for op in ops[f]:
                if op.kind == "ok" and op.value["gen"] >= 0:
                    self.observations.append((op.ret, op.value["gen"], op.index, op))
        self.is_deletable = can_vanish or bool(self.deletions)
        self._deaths = self._find_deaths()
        self._gens = [gen for gen, _ in self._deaths]
        self.seen = Sweep(
            (time, (gen, -time, index, op)) for time, gen, index, op in self.observations
        )

    def _read_joins(self, joins):
        lost = min((op.call for op in joins if op.is_unknown), default=FOREVER)
        for op in joins:
            if op.kind != "ok":
                continue
            gen = op.response["gen"]
            self.observations.append((op.ret, gen, op.index, op))
            # A join whose response was lost may have begun a generation that a later join received.
            self.births[gen] = min(self.births.get(gen, FOREVER), op.call, lost)
            if op.value.get("instance"):
                self.instances[op.response["member"]] = op.value["instance"]
            for member, instance in op.response.get("members") or []:
                if instance:
                    self.instances[member] = instance

    def _find_deaths(self):
        firsts = {}
        for time, gen, _, op in self.observations:
            if gen not in firsts or time < firsts[gen][0]:
                firsts[gen] = (time, op)
        deaths, best = [], (FOREVER, None)
        for gen in sorted(firsts, reverse=True):
            deaths.append((gen, best))
            best = min(best, firsts[gen], key=lambda pair: pair[0])
        deaths.append((NEVER, best))
        return deaths[::-1]  # (g, when a generation above g was first seen), with rising g

    def death(self, gen):
        """Returns (time, op) of the first sight of a later generation."""
        if self.is_deletable:
            return FOREVER, None
        return self._deaths[bisect.bisect_right(self._gens, gen) - 1][1]

    def birth(self, gen):
        return NEVER if self.is_deletable else self.births.get(gen, NEVER)

    def name(self, member):
        """A static member keeps its place in the generation under a new member id, so it goes by
        its instance id. If the response that gave it the member id was lost, this id alone tells:
        it is the instance id, "-" and a UUID."""
        if member in self.instances:
            return self.instances[member]
        instance = member[: -UUID_CHARS - 1]
        return instance if instance in self._static else member

    def can_be_recreated(self, begin, end):
        return self.can_vanish or any(op.call <= end and op.ret >= begin for op in self.deletions)


class Generations:
    def __init__(self, history):
        self.history = history
        can_vanish = history.options.get("retention_ms") is not None
        self.lives = {group: Life(ops, can_vanish) for group, ops in history.by_group.items()}

    def clip(self, op):
        """Returns (lo, hi), between which an accepted commit took effect."""
        gen = op.value["gen"]
        life = self.lives[op.group]
        if gen < 0:
            return op.call, op.ret
        lo, hi = max(op.call, life.birth(gen)), min(op.ret, life.death(gen)[0])
        # a violation of `fencing`, which is reported elsewhere
        return (lo, hi) if lo <= hi else (op.call, op.ret)

    def last_moment(self, op):
        """The latest moment at which a commit of unknown outcome may have taken effect."""
        gen = op.value["gen"]
        return FOREVER if gen < 0 else max(op.call, self.lives[op.group].death(gen)[0])

    def check(self):
        for group, life in self.lives.items():
            ops = self.history.by_group[group]
            yield from self._fencing(group, life, ops)
            yield from self._instances(group, life, ops)
            yield from self._left(group, life, ops)
            yield from self._simple(group, life, ops)
            yield from self._monotonic(group, life, ops)
            yield from self._contents(group, life, ops)

    def _at(self, time):
        return seconds(time, self.history.begin)

    # ---- fencing ----

    def _fencing(self, group, life, ops):
        for op in ops["commit"]:
            gen = op.value["gen"]
            if op.kind != "ok" or gen < 0:
                continue
            seen = life.seen.before(op.call)
            if seen and seen[0] > gen and not life.can_be_recreated(seen[3].call, op.ret):
                other = seen[3]
                yield Violation(
                    "fencing",
                    "generations",
                    f"{group}: a commit of generation {gen} was accepted; it was sent at "
                    f"{self._at(op.call)}, when generation {seen[0]} had been seen at "
                    f"{self._at(other.ret)} ({other.f})",
                    other.events() + op.events(),
                    other.ret,
                    op.ret,
                )
            elif op.ret < life.birth(gen):
                yield Violation(
                    "fencing",
                    "generations",
                    f"{group}: a commit of generation {gen} was accepted at "
                    f"{self._at(op.ret)}, before anybody had sent the join that began it",
                    op.events(),
                    op.call,
                    op.ret,
                )

    def _instances(self, group, life, ops):
        """A member whose instance id went to another member is fenced forever."""
        joins = collections.defaultdict(list)
        for op in ops["join"]:
            if op.kind == "ok" and op.value.get("instance"):
                joins[op.value["instance"]].append(op)
        replaced = {}  # member -> the first join that certainly came after all joins of this member
        for those in joins.values():
            last = {}
            for op in those:
                last[op.response["member"]] = max(last.get(op.response["member"], NEVER), op.ret)
            for op in sorted(those, key=lambda op: op.ret):
                for member, ret in last.items():
                    if member != op.response["member"] and ret < op.call:
                        replaced.setdefault(member, op)
        for op in ops["commit"]:
            by = replaced.get(op.value.get("member"))
            if (
                op.kind == "ok"
                and by is not None
                and by.ret < op.call
                and not life.can_be_recreated(by.call, op.ret)
            ):
                yield Violation(
                    "fencing",
                    "generations",
                    f"{group}: a commit of member {op.value['member']} was accepted after "
                    f"{by.response['member']} had taken its place as {by.value['instance']} at "
                    f"{self._at(by.ret)}",
                    by.events() + op.events(),
                    by.ret,
                    op.ret,
                )

    def _left(self, group, life, ops):
        """A member that has left cannot commit."""
        last_join = collections.defaultdict(lambda: NEVER)
        for op in ops["join"]:
            for member in {op.value.get("member"), op.response.get("member")} - {None, ""}:
                last_join[member] = max(last_join[member], op.call)
        gone = {}
        for op in ops["leave"]:
            member = op.value.get("member")
            if op.kind == "ok" and last_join[member] < op.call and member not in gone:
                gone[member] = op
        for op in ops["commit"]:
            leave = gone.get(op.value.get("member"))
            if op.kind == "ok" and op.value["gen"] >= 0 and leave and leave.ret < op.call:
                yield Violation(
                    "fencing",
                    "generations",
                    f"{group}: a commit of member {op.value['member']} was accepted after "
                    f"it had left at {self._at(leave.ret)}",
                    leave.events() + op.events(),
                    leave.ret,
                    op.ret,
                )

    def _simple(self, group, life, ops):
        """Commits without a generation are only accepted while the group has no members."""
        simple = [op for op in ops["commit"] if op.kind == "ok" and op.value["gen"] < 0]
        if not simple:
            return
        leaves = collections.defaultdict(list)
        for op in ops["leave"]:
            leaves[op.value.get("member")].append(op.call)
        signs = collections.defaultdict(list)
        for f in ("join", "heartbeat", "sync"):
            for op in ops[f]:
                if op.kind == "ok":
                    signs[op.response.get("member") or op.value.get("member")].append(op)
        for op in simple:
            for member, those in signs.items():
                before = max(
                    (o for o in those if o.ret < op.call), key=lambda o: o.ret, default=None
                )
                after = min(
                    (o for o in those if o.call > op.ret and o.f != "join"),
                    key=lambda o: o.call,
                    default=None,
                )
                if (
                    before
                    and after
                    and not any(before.call <= t <= after.ret for t in leaves[member])
                ):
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

    def _monotonic(self, group, life, ops):
        joins = [op for op in ops["join"] if op.kind == "ok"]
        seen = Sweep((op.ret, (op.response["gen"], -op.index, op)) for op in joins)
        for op in joins:
            best = seen.before(op.call)
            if (
                best
                and best[0] > op.response["gen"]
                and not life.can_be_recreated(best[2].call, op.ret)
            ):
                other = best[2]
                yield Violation(
                    "generations",
                    "generations",
                    f"{group}: a join sent at {self._at(op.call)} received generation "
                    f"{op.response['gen']}, when generation {best[0]} had been returned at "
                    f"{self._at(other.ret)}",
                    other.events() + op.events(),
                    other.ret,
                    op.ret,
                )

    def _contents(self, group, life, ops):
        first = {}
        for op in sorted(ops["join"] + ops["sync"], key=lambda op: op.ret):
            if op.kind != "ok":
                continue
            for key, what in self._facts(life, op):
                if key not in first:
                    first[key] = (what, op)
                    continue
                before, other = first[key]
                if before != what and not life.can_be_recreated(other.call, op.ret):
                    gen, aspect = key[0], key[1]
                    yield Violation(
                        "generations",
                        "generations",
                        f"{group} generation {gen}: {aspect} was {_plain(before)} at "
                        f"{self._at(other.ret)} on {other.node} and {_plain(what)} at "
                        f"{self._at(op.ret)} on {op.node}",
                        other.events() + op.events(),
                        other.ret,
                        op.ret,
                    )
        yield from self._non_members(group, life, ops, first)

    def _facts(self, life, op):
        if op.f == "sync":
            member = life.name(op.value["member"])
            yield (op.value["gen"], f"the assignment of {member}"), flat(op.response["assignment"])
            return
        gen = op.response["gen"]
        yield (gen, "the protocol"), op.response["protocol"]
        yield (gen, "the leader"), life.name(op.response["leader"])
        if op.response.get("members"):
            names = [life.name(member) for member, _ in op.response["members"]]
            yield (gen, "the member set"), frozenset(names)

    def _non_members(self, group, life, ops, first):
        for op in ops["join"]:
            if op.kind != "ok":
                continue
            members, leader = first.get((op.response["gen"], "the member set"), (None, None))
            if (
                members is None
                or life.name(op.response["member"]) in members
                or life.can_be_recreated(min(op.call, leader.call), max(op.ret, leader.ret))
            ):
                continue
            yield Violation(
                "generations",
                "generations",
                f"{group} generation {op.response['gen']}: {op.response['member']} received "
                f"that it belongs to it, the leader's list is {_plain(members)}",
                leader.events() + op.events(),
                op.call,
                op.ret,
            )


def flat(assignment):
    """Turns [[topic, [p...]]...] into a set of (topic, partition)."""
    return frozenset((topic, p) for topic, partitions in assignment or [] for p in partitions)


def _plain(what):
    if isinstance(what, frozenset):
        return (
            "{"
            + ", ".join(sorted(f"{w[0]}/{w[1]}" if isinstance(w, tuple) else str(w) for w in what))
            + "}"
        )
    return str(what)
