"""`liveness`: the cluster works again after the last fault, and how long each fault kept it from
working.

The cluster is unavailable while no operation that needs the leader succeeds. The
unavailability of a fault is the longest gap between such responses that begins in the fault or
contains its begin. It is only checked for faults that leave a majority of nodes with healthy
disks, connected to each other and to the clients. For all faults with the same name, the median
and the worst case are checked, in election timeouts.

If the options say "timed": false, no time is checked. What must happen after the last fault then
has until the end of the run, and no unavailability is too long. With "each_client": true,
pauses.py checks the time of the faults instead.
"""

import bisect
import collections
import statistics

from jepsen.checkers.verdict import MS, S, Violation, seconds

LEADER_DEADLINE = 5 * S  # after the last fault
COMMIT_DEADLINE = 8 * S  # likewise
STABLE_SLACK = 10 * S  # for a group to become stable, beyond its members' timeouts
CLIENT_WAIT_MIN = 2 * S  # a client that gives up earlier has not waited
RESPONSE_DEADLINE = 8 * S  # from this long after the last fault, every request needs a response
MEDIAN_TIMEOUTS = 2.5
WORST_TIMEOUTS = 6
LEAD = 500 * MS  # a fault is written down after it has begun
# a gap may begin this long after a fault, because the end of a fault can also cost an election
TAIL = 2 * S
MIN_SAMPLES = 5  # number of faults with one name that a median needs

# Words in the names of faults that may leave no majority. They count if the fault itself does not
# say so.
NO_MAJORITY = (
    "all",
    "majority",
    "halves",
    "ring",
    "clients",
    "disk",
    "power",
    "flaky",
    "loss",
    "slow",
    "starve",
    "delay",
    "storm",
    "corrupt",
    "reorder",
    "dup",
)


def has_majority(fault):
    declared = fault.value.get("majority")
    if declared is not None:
        return bool(declared)
    return not fault.name_contains(NO_MAJORITY)


class Liveness:
    def __init__(self, history):
        self.history = history
        self.timeout = history.options.get("election_timeout_ms", 300) * MS
        self.is_timed = history.options.get("timed", True)
        self.responses = history.success_times()

    def _at(self, time):
        return seconds(time, self.history.begin)

    def check(self):
        yield from self._check_after_heal()
        if self.is_timed and not self.history.options.get("each_client"):
            yield from self._check_unavailability()

    # ---- After the last fault ----

    def _check_after_heal(self):
        heal = self.history.last_heal()
        if heal is None or self.history.options.get("liveness", True) is False:
            return
        if self.history.end - heal < RESPONSE_DEADLINE:
            return  # the run is too short to tell, see vacuity.py
        yield from self._check_leader(heal)
        yield from self._check_first_commit(heal)
        yield from self._check_groups(heal)
        if self.is_timed:
            yield from self._check_responses(heal)

    def _deadline(self, heal, limit):
        return heal + limit if self.is_timed else self.history.end

    def _check_leader(self, heal):
        """An election need not have happened, since the old leader may still lead."""
        until = self._deadline(heal, LEADER_DEADLINE)
        for f in ("fetch", "commit", "describe"):
            if any(heal < op.ret <= until for op in self.history.succeeded(f)):
                return
        if not any(heal < leader.time <= until for leader in self.history.leaders()):
            yield Violation(
                "liveness",
                "liveness",
                f"no leader was seen and no request succeeded within "
                f"{(until - heal) // S} s of the last heal at {self._at(heal)}",
                [],
                heal,
                until,
            )

    def _check_first_commit(self, heal):
        """If a client tries to commit soon after the last fault, some commit succeeds in time."""
        until = self._deadline(heal, COMMIT_DEADLINE)
        asked = [
            op for op in self.history.by_f["commit"] if heal < op.call < heal + COMMIT_DEADLINE / 2
        ]
        done = [op for op in self.history.succeeded("commit") if heal < op.ret <= until]
        if asked and not done:
            yield Violation(
                "liveness",
                "liveness",
                f"no commit was accepted within {(until - heal) // S} s of the last "
                f"heal at {self._at(heal)}",
                asked[0].events(),
                heal,
                until,
            )

    def _check_groups(self, heal):
        """A rebalance ends once no member has joined or left for long enough."""
        for group, ops in self.history.by_group.items():
            waits = [
                max(op.value.get("rebalance_ms") or 0, op.value.get("session_ms") or 0)
                for op in ops["join"]
            ]
            settle_time = max(waits, default=0) * MS + STABLE_SLACK
            changes = [op.call for f in ("join", "leave") for op in ops[f] if op.call > heal]
            last_change = max(changes, default=None)
            for op in ops["describe"]:
                if op.kind != "ok" or op.call < heal + settle_time:
                    continue
                is_rebalancing = op.response.get("state") not in ("Stable", "Empty", "Dead")
                was_quiet = last_change is None or last_change < op.call - settle_time
                if is_rebalancing and was_quiet:
                    yield Violation(
                        "liveness",
                        "liveness",
                        f"{group} is {op.response['state']} at {self._at(op.ret)}, "
                        f"after a heal at {self._at(heal)} and without members that come "
                        f"or go",
                        op.events(),
                        heal,
                        op.ret,
                    )
                    break

    def _check_responses(self, heal):
        """Clients give up by themselves, so a timeout does not count as a response."""
        for op in self.history.ops:
            # A join or a sync may rightly wait for other members.
            needs_response = op.call > heal + RESPONSE_DEADLINE and op.f not in ("join", "sync")
            has_timed_out = op.kind in ("info", "fail") and op.error == "timeout"
            has_waited = op.ended - op.call >= CLIENT_WAIT_MIN
            if needs_response and has_timed_out and has_waited:
                yield Violation(
                    "liveness",
                    "liveness",
                    f"a {op.f} to {op.node} sent at {self._at(op.call)}, long after "
                    f"the last heal at {self._at(heal)}, got no response",
                    op.events(),
                    op.call,
                    op.ended,
                )
                return
            if op.kind == "open" and op.call < self.history.end - 60 * S:
                yield Violation(
                    "liveness",
                    "liveness",
                    f"a {op.f} to {op.node} sent at {self._at(op.call)} has no end",
                    op.events(),
                    op.call,
                    self.history.end,
                )
                return

    # ---- During faults ----

    def gap(self, fault):
        """(begin, end) of the longest time without a response that a fault can have caused."""
        times = self.responses
        if not times:
            return fault.begin, min(fault.end, self.history.end)
        last_before_fault = max(0, bisect.bisect_right(times, fault.begin) - 1)
        longest_begin = longest_end = fault.begin
        for at in range(last_before_fault, len(times)):
            begin = times[at]
            end = times[at + 1] if at + 1 < len(times) else self.history.end
            if begin > fault.end + TAIL:
                break
            begin = max(begin, fault.begin - LEAD)
            if end - begin > longest_end - longest_begin:
                longest_begin, longest_end = begin, end
        return longest_begin, longest_end

    def table(self):
        """Returns [{fault, count, checked, checked_ms: [...], median_timeouts, worst_timeouts,
        ...}], by name."""
        by_name = collections.defaultdict(list)
        for fault in self.history.faults:
            begin, end = self.gap(fault)
            by_name[fault.name].append((fault, end - begin))
        rows = []
        for name, gaps in sorted(by_name.items()):
            lengths = [length for _, length in gaps]
            checked = [length for fault, length in gaps if self._is_checked(fault)]
            row = {
                "fault": name,
                "count": len(gaps),
                "checked": len(checked),
                "median_ms": statistics.median(lengths) / MS,
                "worst_ms": max(lengths) / MS,
                "checked_ms": [round(length / MS) for length in checked],
            }
            if checked:
                row["median_timeouts"] = statistics.median(checked) / self.timeout
                row["worst_timeouts"] = max(checked) / self.timeout
            rows.append(row)
        return rows

    def _is_checked(self, fault):
        return has_majority(fault) and self._is_undisturbed(fault)

    def _is_undisturbed(self, fault):
        """Whether no other fault takes away the majority at the same time, or so shortly before
        that its effects last."""
        return all(
            has_majority(other) or other.end + TAIL < fault.begin or other.begin > fault.end + TAIL
            for other in self.history.faults
        )

    def _check_unavailability(self):
        for fault in self.history.faults:
            begin, end = self.gap(fault)
            if self._is_checked(fault) and end - begin > WORST_TIMEOUTS * self.timeout:
                yield Violation(
                    "liveness",
                    "liveness",
                    f"{fault.name} of {', '.join(map(str, fault.targets))} at "
                    f"{self._at(fault.begin)} left a majority connected, but no request succeeded "
                    f"from {self._at(begin)} to {self._at(end)}: "
                    f"{(end - begin) / self.timeout:.1f} election "
                    f"timeouts",
                    fault.events,
                    begin,
                    end,
                )
        for row in self.table():
            if row["checked"] >= MIN_SAMPLES and row["median_timeouts"] > MEDIAN_TIMEOUTS:
                yield Violation(
                    "liveness",
                    "liveness",
                    f"{row['fault']}: the median of {row['checked']} unavailabilities "
                    f"is {row['median_timeouts']:.2f} election timeouts",
                )
