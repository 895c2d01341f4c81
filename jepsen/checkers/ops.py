"""Reads a history as operations: each invoke with its completion, and all other events by kind."""

import bisect
import collections

from jepsen import history as history_format
from jepsen import kafka_errors
from jepsen.checkers.verdict import Violation

FOREVER = 1 << 62  # later than any time
PROBLEMS_MAX = 100

# [node] was first seen to lead at [time]. [term] may be None.
Leader = collections.namedtuple("Leader", "time node term")

# Errors that a server may give to the requests of the workloads, besides the definite rejections.
# Any other error is unexpected, and fails the run.
INDEFINITE = frozenset(
    {
        kafka_errors.UNKNOWN_SERVER_ERROR,
        kafka_errors.LEADER_NOT_AVAILABLE,
        kafka_errors.NOT_LEADER_OR_FOLLOWER,
        kafka_errors.REQUEST_TIMED_OUT,
        kafka_errors.COORDINATOR_LOAD_IN_PROGRESS,
        kafka_errors.COORDINATOR_NOT_AVAILABLE,
        kafka_errors.NOT_COORDINATOR,
        kafka_errors.REBALANCE_IN_PROGRESS,
    }
)
# "exception": the library of a real client has given up and does not say why.
ENDINGS = frozenset({"timeout", "closed", "refused", "exception"})
# Errors that reject a whole request without any effect, and that only the `abuse` workload should
# get.
ABUSE = frozenset(
    {
        kafka_errors.INVALID_TOPIC_EXCEPTION,
        kafka_errors.UNSUPPORTED_VERSION,
        kafka_errors.INVALID_REQUEST,
        kafka_errors.POLICY_VIOLATION,
        kafka_errors.GROUP_SUBSCRIBED_TO_TOPIC,
        kafka_errors.UNKNOWN_TOPIC_ID,
    }
)
EXPECTED = history_format.DEFINITE | INDEFINITE | ENDINGS | ABUSE
WITHOUT_EFFECT = history_format.DEFINITE | ABUSE | {"refused"}
CHANGING = frozenset({"commit", "delete_offsets", "delete_group"})
# Events that have no invoke.
SINGLE = frozenset(
    {"assigned", "revoked", "lost", "processed", "life", "nemesis", "observed", "phase"}
)


class Op:
    """One operation. [kind] is ok, fail, info or open (there is no completion in the history). It
    took effect between [call] and [ret]; for info and open, [ret] is FOREVER. [ended] is when
    the client stopped waiting."""

    __slots__ = (
        "index",
        "end_index",
        "call",
        "ret",
        "ended",
        "process",
        "f",
        "kind",
        "value",
        "response",
        "error",
        "node",
        "client",
    )

    def __init__(self, event):
        self.index = self.end_index = event["index"]
        self.call = event["time"]
        self.ret = self.ended = FOREVER
        self.process = event["process"]
        self.f = event["f"]
        self.kind = "open"
        self.value = event["value"] or {}
        self.response = {}
        self.error = None
        self.node = event.get("node")
        self.client = event.get("client")

    @property
    def may_repeat(self):
        """The library of a real client repeats requests that got no response, and does not say
        so."""
        return self.node is None

    def is_rejection(self, error):
        """Whether [error], of one partition or of the request, says that nothing was done. If the
        request may have been sent several times, only the last response is known."""
        if self.kind == "info" and self.may_repeat:
            return False
        return self.kind == "fail" or error in WITHOUT_EFFECT

    def complete(self, event):
        self.kind = event["type"]
        self.end_index = event["index"]
        self.ended = event["time"]
        self.ret = FOREVER if self.kind == "info" else self.ended
        self.response = event.get("value") or {}
        self.error = event.get("error")

    @property
    def group(self):
        return self.value.get("group")

    @property
    def is_unknown(self):
        return self.kind in ("info", "open")

    def partition_errors(self):
        """Returns {(topic, partition): error} from the response to a commit or a deletion."""
        rows = self.response.get("parts") or []
        return {(topic, partition): error for topic, partition, error in rows}

    def all_errors(self):
        """The set of the request's error and those of its partitions."""
        return {self.error} | {error for *_, error in self.response.get("parts") or []}

    def events(self):
        """The indexes of its events in the history."""
        return [self.index] if self.end_index == self.index else [self.index, self.end_index]

    def __repr__(self):
        return f"<{self.f} {self.index} {self.kind}>"


class History:
    """The operations are in the order of their invokes. All other events are kept as they were
    written: nemeses (paired, see faults), observed, phases, life, callbacks and processed.
    [problems] says what is wrong with the form of the history. [options] is the run's
    options.json, whose keys are described in README.md."""

    def __init__(self, events, options=None):
        self.options = dict(options or {})
        if isinstance(self.options.get("nodes"), int):
            self.options["nodes"] = [f"n{i}" for i in range(1, self.options["nodes"] + 1)]
        self.ops, self.problems = [], []
        self.nemeses = []
        self.observed = []
        self.phases = []
        self.life = []
        self.callbacks, self.processed = [], []
        self.count = 0
        self.begin = 0
        self.end = 0
        self._open = {}  # process -> its Op that has no completion yet
        self._retired = set()  # processes that have had an unknown outcome
        for event in events:
            self._add_event(event)
        self.by_f = collections.defaultdict(list)
        self.by_group = collections.defaultdict(lambda: collections.defaultdict(list))
        for op in self.ops:
            self.by_f[op.f].append(op)
            if op.group is not None:
                self.by_group[op.group][op.f].append(op)
        self.faults = self._pair_faults()

    def _problem(self, event, text):
        if len(self.problems) >= PROBLEMS_MAX:
            return
        index, time = event.get("index"), event.get("time", 0)
        problem = Violation.at(time, "format", "format", f"event {index}: {text}", [index])
        self.problems.append(problem)

    def _add_event(self, event):
        missing = [
            key for key in ("index", "time", "process", "type", "f", "value") if key not in event
        ]
        if missing:
            self._problem(event, f"has no {', '.join(missing)}")
            return
        if event["index"] != self.count:
            self._problem(event, f"should be number {self.count}")
        if self.count and event["time"] < self.end:
            self._problem(event, "lies before the event before it")
        if self.count == 0:
            self.begin = event["time"]
        self.end = max(self.end, event["time"])
        self.count = event["index"] + 1
        if event["f"] not in history_format.OPERATIONS:
            self._problem(event, f"unknown operation {event['f']!r}")
        elif event["f"] in SINGLE:
            self._add_single(event)
        elif event["type"] == "invoke":
            self._add_invoke(event)
        elif event["type"] in ("ok", "fail", "info"):
            self._add_completion(event)
        else:
            self._problem(event, f"unknown type {event['type']!r}")

    def _add_single(self, event):
        wanted = "info" if event["f"] in ("nemesis", "observed", "phase") else "ok"
        if event["type"] not in (wanted, "info"):
            self._problem(event, f"{event['f']} is of type {wanted}")
        lists = {
            "nemesis": self.nemeses,
            "observed": self.observed,
            "phase": self.phases,
            "life": self.life,
            "processed": self.processed,
        }
        lists.get(event["f"], self.callbacks).append(event)

    def _add_invoke(self, event):
        process = event["process"]
        if process in self._open:
            self._problem(event, f"process {process} has an open operation already")
        if process in self._retired:
            self._problem(event, f"process {process} continues after an unknown outcome")
        op = Op(event)
        self.ops.append(op)
        self._open[process] = op

    def _add_completion(self, event):
        op = self._open.pop(event["process"], None)
        if op is None or op.f != event["f"]:
            self._problem(event, "completes nothing")
            return
        op.complete(event)
        if event["type"] == "info":
            self._retired.add(event["process"])
        self._check_error(event)

    def _check_error(self, event):
        """A completion has only expected errors, and its type fits them."""
        parts = (event.get("value") or {}).get("parts") or []
        # The rows of a write have three fields, and those of a fetch six. Both end with the error.
        codes = [part[-1] for part in parts if len(part) in (3, 6)]
        error = event.get("error")
        for code in [error] + codes:
            if code not in EXPECTED and code not in (None, 0):
                self._problem(event, f"unknown error {code!r}")
        if event["type"] != "ok" and error is None and not codes:
            self._problem(event, "does not say why it is no ok")
        if event["type"] == "fail" and event["f"] in CHANGING:
            reasons = codes if error is None else [error]
            for code in reasons:
                if code not in WITHOUT_EFFECT:
                    self._problem(event, f"error {code!r} leaves the outcome open: not a fail")

    def _pair_faults(self):
        """The faults in the order of their begin. A fault without an end ends with the history."""
        open_ = collections.defaultdict(list)
        faults = []
        for event in self.nemeses:
            value = event["value"]
            name, phase = value.get("fault"), value.get("phase")
            key = (name, repr(value.get("id", value.get("targets"))))
            if phase == "begin":
                fault = Fault(event)
                open_[key].append(fault)
                faults.append(fault)
            elif phase != "end":
                self._problem(event, "a nemesis is a begin or an end")
            else:
                self._end_fault(event, open_[key], faults)
        for fault in faults:
            if fault.end == FOREVER:
                fault.end = self.end
        return faults

    def _end_fault(self, event, matching, faults):
        """Ends the oldest of the open faults whose id or targets are [matching]. Without any, ends
        the oldest open one of all [faults] that has the event's name."""
        name = event["value"].get("fault")
        same_name = [fault for fault in faults if fault.name == name and fault.end == FOREVER]
        if matching:
            fault = matching.pop(0)
        elif same_name:
            fault = same_name[0]
        else:
            self._problem(event, f"the end of a fault {name!r} that did not begin")
            return
        fault.end = event["time"]
        fault.events.append(event["index"])

    # ---- Selections ----

    def succeeded(self, f):
        """The operations [f] that ended with ok."""
        return [op for op in self.by_f[f] if op.kind == "ok"]

    def success_times(self):
        """The times at which a commit or a fetch succeeded, in order."""
        return sorted(op.ret for op in self.succeeded("commit") + self.succeeded("fetch"))

    def observations(self, *names):
        """The `observed` events with one of these names."""
        return [event for event in self.observed if event["value"].get("event") in names]

    def phase_times(self, *names):
        """The times at which a phase with one of these names began."""
        return [event["time"] for event in self.phases if event["value"].get("phase") in names]

    # ---- Metrics of the run ----

    def in_fault(self, time, before=0, after=0):
        return any(fault.begin - before <= time <= fault.end + after for fault in self.faults)

    def fault_time(self, begin, end):
        """How much of [begin, end] lies in any fault, in ns."""
        total = 0
        reached = begin
        for fault in self.faults:
            lo = max(fault.begin, reached)
            hi = min(fault.end, end)
            if hi > lo:
                total += hi - lo
                reached = hi
        return total

    def leaders(self):
        """Returns a Leader for each time that a new one was seen."""
        leaders = []
        previous = None
        for event in self.observations("leader"):
            node, term = event["value"].get("node"), event["value"].get("term")
            if (node, term) != previous:
                leaders.append(Leader(event["time"], node, term))
            previous = (node, term)
        return leaders

    def last_heal(self):
        """The last moment at which a fault was active, or None."""
        times = [fault.end for fault in self.faults] + self.phase_times("heal")
        return max(times, default=None)


class Fault:
    """A fault from its [begin] to its [end]. [value] is that of its first event."""

    __slots__ = ("name", "value", "targets", "begin", "end", "events")

    def __init__(self, event):
        self.value = event["value"]
        self.name = self.value.get("fault")
        self.targets = self.value.get("targets") or []
        self.begin = event["time"]
        self.end = FOREVER
        self.events = [event["index"]]

    @property
    def leader(self):
        return self.value.get("leader")

    def name_contains(self, words):
        """Whether any of [words] is part of its name."""
        return any(word in (self.name or "") for word in words)


class RunningMaximum:
    """Finds the greatest item before a given time in O(log n), which serves to check the order in
    real time. [pairs]: (time, item). [key] orders the items, as for max()."""

    def __init__(self, pairs, key=None):
        self.times = []
        self.best = []  # for each of the times, the greatest item up to it
        for time, item in sorted(pairs, key=lambda pair: pair[0]):
            greatest = max(self.best[-1], item, key=key) if self.best else item
            self.times.append(time)
            self.best.append(greatest)

    def before(self, time):
        """The greatest item with a time < [time], or None."""
        at = bisect.bisect_left(self.times, time)
        return self.best[at - 1] if at else None
