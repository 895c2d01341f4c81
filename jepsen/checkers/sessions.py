"""`no_false_eviction`: a member that sends heartbeats is not removed. `session_expiry`: a silent
one is.

Only members whose heartbeats are in the history are checked. A member is *heard* when a response
proves that its request has arrived: ok, and for a heartbeat also REBALANCE_IN_PROGRESS. A member
is *removed* when it receives UNKNOWN_MEMBER_ID, or is missing in a generation although it has not
left and its instance id did not go to another member.

For `no_false_eviction` the removal must come after a silence of at least one session under one
leader. The silence begins with the last request that was heard, or with the last change of the
leader, since a new leader starts all sessions again. A member may also be removed because a
rebalance took longer than allowed, or because its group was deleted.
"""

import bisect
import collections

from jepsen.checkers.ops import FOREVER
from jepsen.checkers.verdict import MS, S, Violation, seconds

REAL_EVICTION = 7 * S  # 5 s for an election, and 2 s
CLOCK = 5 * MS  # a timer may fire this much early, because it counts whole ms of the loop's clock


class Member:
    """What the client with one member id has done, in order."""

    def __init__(self, name):
        self.name, self.session, self.rebalance, self.instance = name, None, None, None
        self.heard, self.joins, self.leaves, self.heartbeats, self.rejections = [], [], [], [], []
        self.words = []


def members_of(ops):
    """Returns {member id: Member} of one group."""
    found = {}
    for f in ("join", "sync", "heartbeat", "commit", "leave"):
        for op in ops[f]:
            name = (
                op.response.get("member")
                if f == "join" and op.kind == "ok"
                else op.value.get("member")
            )
            if not name:
                continue
            member = found.setdefault(name, Member(name))
            _note(member, f, op)
    for member in found.values():
        member.heard.sort(key=lambda op: op.call)
        member.words.sort()
    return found


def _note(member, f, op):
    member.words.append(op.call)
    if op.kind != "open" and f in ("join", "sync"):
        member.words.append(op.ended)
    if f == "leave":
        member.leaves.append(op)
        return
    if op.kind == "ok" or (f == "heartbeat" and op.error == 27):
        member.heard.append(op)
    if f == "join":
        member.joins.append(op)
        member.session = op.value.get("session_ms", member.session)
        member.rebalance = op.value.get("rebalance_ms", member.rebalance)
        member.instance = op.value.get("instance") or member.instance
    if f == "heartbeat":
        member.heartbeats.append(op)
    errors = [op.error] + [part[-1] for part in op.response.get("parts") or []]
    if op.kind == "fail" and 25 in errors:
        member.rejections.append(op)


class Sessions:
    def __init__(self, history, generations):
        self.history, self.generations = history, generations
        self.elections = sorted(time for time, _, _ in history.leaders())
        self.lag = int(history.options.get("observe_lag_ms", 500) * MS)

    def check(self):
        for group, ops in self.history.by_group.items():
            life = self.generations.lives[group]
            members = members_of(ops)
            yield from self._false_evictions(group, life, ops, members)
            yield from self._missing(group, life, ops, members)
            yield from self._real_evictions(group, life, ops, members)

    def _at(self, time):
        return seconds(time, self.history.begin)

    # ---- no_false_eviction ----

    def _false_evictions(self, group, life, ops, members):
        for member in members.values():
            if not member.heartbeats or member.session is None:
                continue
            reported = None
            for op in sorted(member.rejections, key=lambda op: op.ret):
                if reported is not None and not any(
                    reported.ret < j.call < op.call and j.kind == "ok" for j in member.joins
                ):
                    continue  # the same removal
                reported = op
                heard = self._last_heard(member, op)
                if heard is None or self._is_excused(life, ops, member, heard, op.ret):
                    continue
                if not self._was_silent(heard.call, op.ret, member.session * MS):
                    yield self._early(group, member, heard, op, op.ret, "received 25")

    def _last_heard(self, member, op):
        """The latest request that was certainly heard before the rejected one was sent."""
        before = [h for h in member.heard if h.ret < op.call]
        if not any(h.f == "join" for h in before):
            return None  # the client did not know yet that it was a member
        return before[-1]

    def _was_silent(self, heard, removed, session):
        """Whether one leader saw a silence of a whole session between these moments."""
        # The heartbeat may have reached a leader that had been replaced and did not know it yet.
        near = bisect.bisect_left(self.elections, heard - S)
        begin = heard
        if near < len(self.elections) and self.elections[near] <= heard:
            begin = self.elections[near] - self.lag
        for election in self.elections[bisect.bisect_right(self.elections, heard) :]:
            if election >= removed:
                break
            if election - begin >= session - CLOCK:
                return True
            # The node began to lead up to this long before it was seen to lead.
            begin = election - self.lag
        return removed - begin >= session - CLOCK

    def _is_excused(self, life, ops, member, heard, removed):
        since = heard.call
        if any(leave.call <= removed and leave.ret >= since for leave in member.leaves):
            return True
        if life.can_be_recreated(since, removed):
            return True
        if member.instance and any(
            j.value.get("instance") == member.instance
            and j.call <= removed
            and j.ret >= since
            and j.kind != "fail"
            and (j.response.get("member") or j.value.get("member")) != member.name
            for j in ops["join"]
        ):
            return True
        return self._missed_round(ops, member, since, removed)

    def _missed_round(self, ops, member, since, removed):
        """A member that does not join or sync again within the rebalance timeout is removed
        although it sends heartbeats. The rebalance cannot have begun before the last heartbeat
        or join without an error. A commit proves nothing, since it succeeds during a rebalance."""
        if member.rebalance is None:
            return True
        proofs = member.heartbeats + member.joins
        calm = max((p.call for p in proofs if p.kind == "ok" and p.ret < removed), default=since)
        return removed - calm >= member.rebalance * MS

    def _early(self, group, member, heard, op, removed, how):
        election = [t for t in self.elections if heard.call < t < removed]
        detail = f", a leader was elected at {self._at(election[-1])}" if election else ""
        return Violation(
            "no_false_eviction",
            "sessions",
            f"{group}: {member.name} {how} at {self._at(removed)}; it was heard with a "
            f"{heard.f} sent at {self._at(heard.call)}{detail}; its session is {member.session} ms",
            heard.events() + op.events(),
            heard.call,
            removed,
        )

    def _missing(self, group, life, ops, members):
        """A member is missing in a generation although it was in the one before and has sent
        heartbeats all the time."""
        lists = {}
        for op in ops["join"]:
            if op.kind == "ok" and op.response.get("members"):
                gen = op.response["gen"]
                if gen not in lists or op.ret < lists[gen][1].ret:
                    lists[gen] = ({life.name(m) for m, _ in op.response["members"]}, op)
        gens = sorted(lists)
        for before, after in zip(gens, gens[1:]):
            op = lists[after][1]
            for member in members.values():
                if (
                    life.name(member.name) not in lists[before][0] - lists[after][0]
                    or not member.heartbeats
                    or member.session is None
                ):
                    continue
                heard = [h for h in member.heard if h.ret < op.call]
                heard = heard or [h for h in member.heard if h.ret < op.ret]
                if (
                    any(r.ret < op.ret for r in member.rejections)
                    or not heard
                    or self._is_excused(life, ops, member, heard[-1], op.ret)
                ):
                    continue
                if not self._was_silent(heard[-1].call, op.ret, member.session * MS):
                    yield self._early(
                        group,
                        member,
                        heard[-1],
                        op,
                        op.ret,
                        f"is missing in generation {after}, reported",
                    )

    # ---- session_expiry ----

    def _real_evictions(self, group, life, ops, members):
        reported = set()
        proofs = self._proofs(life, ops)
        for member in members.values():
            if not member.heartbeats or member.session is None or not member.words:
                continue
            words = member.words + [FOREVER]
            for last, following in zip(words, words[1:]):
                if following - last < member.session * MS + REAL_EVICTION:
                    continue
                due = self._due(last, member.session * MS)
                if following <= due:
                    continue
                for op in proofs.get(member.name, []):
                    if due < op.call and op.ret < following and member.name not in reported:
                        reported.add(member.name)
                        yield Violation(
                            "session_expiry",
                            "sessions",
                            f"{group}: {member.name} was silent since {self._at(last)} and "
                            f"should be gone by {self._at(due)}, but a {op.f} sent at "
                            f"{self._at(op.call)} still says that it is a member",
                            op.events(),
                            last,
                            op.ret,
                        )

    def _due(self, last, session):
        """The latest time at which a silent member must be gone. Every change of the leader starts
        the session again, and faults may cause delays."""
        due = self._due_under_one_leader(last, session)
        for election in self.elections[bisect.bisect_right(self.elections, last) :]:
            if election > due:
                break
            due = self._due_under_one_leader(election, session)
        return due

    def _due_under_one_leader(self, begin, session):
        due = begin + session + REAL_EVICTION
        while True:
            later = begin + session + REAL_EVICTION + self.history.fault_time(begin, due)
            if later <= due:
                return due
            due = later

    def _proofs(self, life, ops):
        """Returns {member: operations which prove that it was a member after they were sent}."""
        found = collections.defaultdict(list)
        for op in ops["describe"]:
            if op.kind == "ok" and op.response.get("state") not in ("Dead",):
                for name, _, _ in op.response.get("members") or []:
                    found[name].append(op)
        sets = {}
        for op in ops["join"]:
            if op.kind == "ok" and op.response.get("members"):
                sets[op.response["gen"]] = [m for m, _ in op.response["members"]]
                for name, _ in op.response["members"]:
                    if name != op.response["member"]:
                        found[name].append(op)
        for op in ops["heartbeat"]:
            # If the group is stable, its members are those of its generation.
            if op.kind == "ok" and not life.is_deletable:
                for name in sets.get(op.value["gen"], []):
                    # A static member may have been replaced within the generation.
                    if name != op.value["member"] and name not in life.instances:
                        found[name].append(op)
        return found
