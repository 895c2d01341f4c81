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
import itertools

from jepsen import kafka_errors
from jepsen.checkers.ops import FOREVER
from jepsen.checkers.verdict import MS, S, Violation, seconds

EXPIRY_SLACK = 7 * S  # 5 s for an election, and a margin of 2 s
# A timer may fire this much early, because it counts whole milliseconds of the loop's clock.
TIMER_SLACK = 5 * MS


class Member:
    """What the client with one member id has done, in order."""

    def __init__(self, name):
        self.name = name
        self.session_ms = self.rebalance_ms = self.instance = None  # from its joins
        self.joins = []
        self.leaves = []
        self.heartbeats = []
        self.heard = []  # the operations that have certainly arrived
        self.rejections = []  # those that received UNKNOWN_MEMBER_ID
        self.contacts = []  # the times at which its session may have been renewed

    @property
    def is_checked(self):
        return bool(self.heartbeats) and self.session_ms is not None


def members_of(ops):
    """Returns {member id: Member} of one group."""
    found = {}
    for f in ("join", "sync", "heartbeat", "commit", "leave"):
        for op in ops[f]:
            is_named_by_response = f == "join" and op.kind == "ok"
            name = op.response.get("member") if is_named_by_response else op.value.get("member")
            if not name:
                continue
            member = found.setdefault(name, Member(name))
            _add_operation(member, f, op)
    for member in found.values():
        member.heard.sort(key=lambda op: op.call)
        member.contacts.sort()
    return found


def _add_operation(member, f, op):
    member.contacts.append(op.call)
    # A member is not silent while it waits for the response to a join or a sync.
    if op.kind != "open" and f in ("join", "sync"):
        member.contacts.append(op.ended)
    if f == "leave":
        member.leaves.append(op)
        return
    is_told_to_rejoin = f == "heartbeat" and op.error == kafka_errors.REBALANCE_IN_PROGRESS
    if op.kind == "ok" or is_told_to_rejoin:
        member.heard.append(op)
    if f == "join":
        member.joins.append(op)
        member.session_ms = op.value.get("session_ms", member.session_ms)
        member.rebalance_ms = op.value.get("rebalance_ms", member.rebalance_ms)
        member.instance = op.value.get("instance") or member.instance
    if f == "heartbeat":
        member.heartbeats.append(op)
    if op.kind == "fail" and kafka_errors.UNKNOWN_MEMBER_ID in op.all_errors():
        member.rejections.append(op)


def _has_joined_between(member, begin, end):
    return any(join.kind == "ok" and begin < join.call < end for join in member.joins)


def _may_be_replaced(member, joins, begin, end):
    """Whether another member may have taken its instance id between these times."""
    if not member.instance:
        return False
    for join in joins:
        if join.kind == "fail" or join.value.get("instance") != member.instance:
            continue
        joiner = join.response.get("member") or join.value.get("member")
        overlaps = join.call <= end and join.ret >= begin
        if overlaps and joiner != member.name:
            return True
    return False


class Sessions:
    def __init__(self, history, generations):
        self.history, self.generations = history, generations
        self.elections = sorted(time for time, _, _ in history.leaders())
        self.lag = int(history.options.get("observe_lag_ms", 500) * MS)

    def check(self):
        for group, ops in self.history.by_group.items():
            facts = self.generations.facts_by_group[group]
            members = members_of(ops)
            yield from self._check_rejections(group, facts, ops, members)
            yield from self._check_member_lists(group, facts, ops, members)
            yield from self._check_expiry(group, facts, ops, members)

    def _at(self, time):
        return seconds(time, self.history.begin)

    # ---- no_false_eviction ----

    def _check_rejections(self, group, facts, ops, members):
        """A member receives UNKNOWN_MEMBER_ID only after a silence, or with an excuse."""
        for member in members.values():
            if not member.is_checked:
                continue
            reported = None
            for op in sorted(member.rejections, key=lambda op: op.ret):
                if reported is not None and not _has_joined_between(member, reported.ret, op.call):
                    continue  # the same removal
                reported = op
                heard = self._last_heard(member, op)
                if heard is None or self._is_excused(facts, ops, member, heard, op.ret):
                    continue
                if not self._was_silent(heard.call, op.ret, member.session_ms * MS):
                    yield self._false_eviction(group, member, heard, op, op.ret, "received 25")

    def _last_heard(self, member, op):
        """The latest request that was certainly heard before the rejected one was sent."""
        before = [request for request in member.heard if request.ret < op.call]
        if not any(request.f == "join" for request in before):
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
            if election - begin >= session - TIMER_SLACK:
                return True
            # The node began to lead up to this long before it was seen to lead.
            begin = election - self.lag
        return removed - begin >= session - TIMER_SLACK

    def _is_excused(self, facts, ops, member, heard, removed):
        """Whether the removal can have had another reason than the end of the session."""
        since = heard.call
        if any(leave.call <= removed and leave.ret >= since for leave in member.leaves):
            return True
        if facts.can_be_recreated(since, removed):
            return True
        if _may_be_replaced(member, ops["join"], since, removed):
            return True
        return self._may_have_missed_rebalance(member, since, removed)

    def _may_have_missed_rebalance(self, member, since, removed):
        """A member that does not join or sync again within the rebalance timeout is removed
        although it sends heartbeats. The rebalance cannot have begun before the last heartbeat
        or join without an error. A commit proves nothing, since it succeeds during a rebalance."""
        if member.rebalance_ms is None:
            return True
        proofs = member.heartbeats + member.joins
        stable_at = [op.call for op in proofs if op.kind == "ok" and op.ret < removed]
        earliest_rebalance = max(stable_at, default=since)
        return removed - earliest_rebalance >= member.rebalance_ms * MS

    def _false_eviction(self, group, member, heard, op, removed, how):
        election = [time for time in self.elections if heard.call < time < removed]
        detail = f", a leader was elected at {self._at(election[-1])}" if election else ""
        return Violation(
            "no_false_eviction",
            "sessions",
            f"{group}: {member.name} {how} at {self._at(removed)}; it was heard with a "
            f"{heard.f} sent at {self._at(heard.call)}{detail}; "
            f"its session is {member.session_ms} ms",
            heard.events() + op.events(),
            heard.call,
            removed,
        )

    def _check_member_lists(self, group, facts, ops, members):
        """A member is missing in a generation although it was in the one before and has sent
        heartbeats all the time."""
        first_lists = {}  # generation -> the first join that received the list of its members
        for op in sorted(ops["join"], key=lambda op: op.ret):
            if op.kind == "ok" and op.response.get("members"):
                first_lists.setdefault(op.response["gen"], op)

        def names_in(gen):
            return {facts.name(member) for member, _ in first_lists[gen].response["members"]}

        for before, after in itertools.pairwise(sorted(first_lists)):
            dropped = names_in(before) - names_in(after)
            for member in members.values():
                if member.is_checked and facts.name(member.name) in dropped:
                    yield from self._check_dropped(group, facts, ops, member, first_lists[after])

    def _check_dropped(self, group, facts, ops, member, join):
        """[member] is no longer in the list that [join] has received."""
        if any(rejection.ret < join.ret for rejection in member.rejections):
            return  # _check_rejections() judges this removal
        heard = [op for op in member.heard if op.ret < join.call]
        if not heard:
            heard = [op for op in member.heard if op.ret < join.ret]
        if not heard or self._is_excused(facts, ops, member, heard[-1], join.ret):
            return
        if not self._was_silent(heard[-1].call, join.ret, member.session_ms * MS):
            how = f"is missing in generation {join.response['gen']}, reported"
            yield self._false_eviction(group, member, heard[-1], join, join.ret, how)

    # ---- session_expiry ----

    def _check_expiry(self, group, facts, ops, members):
        """Nothing shows a member in its group after it has been silent for too long."""
        reported = set()
        proofs = self._proofs(facts, ops)
        for member in members.values():
            if not member.is_checked:
                continue
            for last, following in itertools.pairwise([*member.contacts, FOREVER]):
                if following - last < member.session_ms * MS + EXPIRY_SLACK:
                    continue
                due = self._due(last, member.session_ms * MS)
                if following <= due:
                    continue
                for op in proofs.get(member.name, []):
                    is_overdue = due < op.call and op.ret < following
                    if is_overdue and member.name not in reported:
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
        """Time in faults does not count. Each extension may take in further faults."""
        due = begin + session + EXPIRY_SLACK
        while True:
            later = begin + session + EXPIRY_SLACK + self.history.fault_time(begin, due)
            if later <= due:
                return due
            due = later

    def _proofs(self, facts, ops):
        """Returns {member: operations which prove that it was a member after they were sent}."""
        found = collections.defaultdict(list)
        for op in ops["describe"]:
            if op.kind == "ok" and op.response.get("state") != "Dead":
                for name, _, _ in op.response.get("members") or []:
                    found[name].append(op)
        members_by_gen = {}
        for op in ops["join"]:
            if op.kind == "ok" and op.response.get("members"):
                members_by_gen[op.response["gen"]] = [name for name, _ in op.response["members"]]
                for name, _ in op.response["members"]:
                    if name != op.response["member"]:
                        found[name].append(op)
        for op in ops["heartbeat"]:
            # If the group is stable, its members are those of its generation.
            if op.kind == "ok" and not facts.is_deletable:
                for name in members_by_gen.get(op.value["gen"], []):
                    # A static member may have been replaced within the generation.
                    if name != op.value["member"] and name not in facts.instances:
                        found[name].append(op)
        return found
