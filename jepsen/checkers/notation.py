"""Hand-written histories in a short notation. A case begins with a line that starts with + (valid)
or - (a violation of the file's invariant) and says why. Lines of operations follow, with several on
a line separated by " | ". Times are in milliseconds.

    WHO CALL-RET WHAT [words] [OUTCOME]   an operation of process WHO; RET "...": it has no end
    WHO TIME WHAT [words]                 a single event

OUTCOME: nothing stands for ok, ? for unknown (by a timeout; ?7 and ?closed by these), and !22 for a
rejection with error 22. A process that continues after an unknown outcome gets a new name by
itself.

commit a            to group g, topic t/0, with op id a. The offset is 10 times the letter's place
                    in the alphabet (a1 is one more). Words: `1:b` another partition, `a=77` another
                    offset, `0:a!3` a partition's own error, @2 the generation (default 1, @-1
                    none), by=m2 (default m1), inst=i, in=h another group, client=java a real
                    client, whose library may send the commit several times
fetch a             t/0 has a's offset and metadata. Words: `-` none, `1:b`, `0:-`, `a=77` with that
                    offset, `all` asks for all and lists what is written
delete 0 1          delete_offsets of these partitions; drop: delete_group
join m1 @1          Words: leader=m1 (default itself), members=m1,m2/i (default m1 for the leader,
                    none for others; /i an instance), inst=, session=10000, rebalance=20000,
                    proto=range, topics=t, in=; new: the member id in the request was empty
sync m1 @1          Words: send=m1:0,1/m2:2 (by the leader), got=0,1
heartbeat m1 @1, leave m1
describe Stable m1:0,1 m2:2
assigned 0,1        Words: gen=1, by=m1. Likewise: revoked 0,1, lost 0,1, processed 0=30,
                    life pause m1
nemesis kill n1     CALL-RET are its begin and end. Words: leader=n1, majority=no, reject,
                    explains=TEXT
observed leader n1  Words: term=2, index=5, hash=ff, status=1, signal=6, rss_kb=, fds=
phase heal
option key=value    an option of the run in JSON, without WHO and time
entry 3 commit a @1 by=m1
                    batch 3 in the logs of all nodes, with these records: commit (as above; !22: it
                    was rejected there; gone: the topic was deleted before), generation 2 m1,m2,
                    delete 0, expire 0=3 (which batch 3 has written), drop, read (a marker).
                    `entry n2 3 ...` is on n2 alone. Several records of a batch are on several lines
log n1 TEXT         a line of a node's log, which is the rest of the line
raw JSON            an event as it is; only the index is filled in
"""

import collections
import json
import re

from jepsen import kafka_errors
from jepsen.checkers.dumps import Dump
from jepsen.checkers.ops import History

MS = 1_000_000
SINGLE = ("assigned", "revoked", "lost", "processed", "life", "observed", "phase")
# The NAMEs in words of the form NAME=VALUE. Other words with "=" give an offset.
NAMED_WORD = re.compile(
    r"(by|client|inst|in|leader|members|session|rebalance|proto|topics|send|got|node|"
    r"majority|explains|term|index|hash|status|signal|rss_kb|fds|id|gen)="
)

# An event with its time in milliseconds. Of those with the same time, invokes come first.
Mark = collections.namedtuple("Mark", "time rank event")
INVOKE_RANK, OTHER_RANK = 0, 1


class Case:
    """One history with its expected verdict, and the reason for it."""

    def __init__(self, is_valid, why):
        self.is_valid, self.why = is_valid, why
        self.lines = []
        self.options = {}
        self.logs = {}
        self.raw = []
        self.entries = []  # (node or None, index, words)

    def events(self):
        """The events of the history. Those of equal time and rank stay in the order of the text."""
        marks = []
        for line in self.lines:
            marks += _parse(line)
        for event in self.raw:
            marks.append(Mark(event.get("time", 0), OTHER_RANK, {**event}))
        marks.sort(key=lambda mark: (mark.time, mark.rank))
        events = []
        retired = {}  # process -> the number of its unknown outcomes so far
        for time, _, event in marks:
            who = event.get("process", "")
            if who in retired:
                event["process"] = who + "'" * retired.get(who, 0)
            if event.get("type") == "info" and event.get("f") in WITH_RESPONSE:
                retired[who] = retired.get(who, 0) + 1
            events.append({"index": len(events), **event, "time": time * MS})
        return events

    def history(self):
        return History(self.events(), self.options)

    def dumps(self):
        """The dumps of three nodes; [] if the case says nothing about their logs."""
        if not self.entries:
            return []
        return [Dump(node, _dump_lines(node, self.entries)) for node in ("n1", "n2", "n3")]


def read(path):
    """The Cases of a file."""
    cases = []
    for line in path.read_text(encoding="utf-8").splitlines():
        if line.startswith(("+ ", "- ")):
            cases.append(Case(line[0] == "+", line[2:]))
        elif line.startswith("  "):
            _add(cases[-1], line.strip())
    return cases


def parse(text):
    """Makes one valid case from lines of operations."""
    case = Case(True, "")
    for line in text.strip().splitlines():
        _add(case, line.strip())
    return case


def _add(case, line):
    if line.startswith("option "):
        for word in line.split()[1:]:
            name, _, value = word.partition("=")
            case.options[name] = json.loads(value)
    elif line.startswith("log "):
        _, node, text = line.split(" ", 2)
        case.logs.setdefault(node, []).append(text)
    elif line.startswith("entry "):
        _, *words = line.split()
        node = None
        if words[0].startswith("n"):
            node = words.pop(0)
        index, *record = words
        case.entries.append((node, int(index), record))
    elif line.startswith("raw "):
        case.raw.append(json.loads(line.removeprefix("raw ")))
    else:
        case.lines += [part.strip() for part in line.split(" | ")]


# ---- Lines ----


def _time(text):
    return float(text) if "." in text else int(text)


def _parse(line):
    """The Marks of one operation, fault or single event."""
    who, times, what, *words = line.split()
    begin, _, end = times.partition("-")
    begin = _time(begin)
    words = Words(words)
    if what == "nemesis":
        return _nemesis(begin, end, words)
    if what in SINGLE:
        kind = "info" if what in ("observed", "phase") else "ok"
        event = {"process": who, "type": kind, "f": what, "value": _single(what, words)}
        return [Mark(begin, OTHER_RANK, event)]
    f, request, response = OPERATIONS[what](words)
    client = words.named.get("client", "test-client")
    node = words.named.get("node", "n1") if client == "test-client" else None
    base = {"process": who, "node": node, "client": client}
    marks = [Mark(begin, INVOKE_RANK, {**base, "type": "invoke", "f": f, "value": request})]
    if end in ("", "..."):
        return marks
    completion = {**base, "type": "ok", "f": f, "value": response}
    if words.unknown:
        completion.update(type="info", error=words.error or "timeout", value={})
    elif words.error is not None:
        completion.update(type="fail", error=words.error, value={})
        if f == "join" and words.error == kafka_errors.MEMBER_ID_REQUIRED:
            completion["value"] = {"member": words.plain[0]}
    completion = {key: value for key, value in completion.items() if value is not None}
    return marks + [Mark(_time(end), OTHER_RANK, completion)]


class Words:
    """The words of a line, sorted into plain ones, named ones (a=b), generation and outcome."""

    def __init__(self, words):
        self.plain = []
        self.named = {}
        self.gen = 1
        self.unknown = False
        self.error = None
        for word in words:
            if word.startswith("@"):
                self.gen = int(word[1:])
            elif word == "?":
                self.unknown = True
            elif word.startswith("?"):
                self.unknown = True
                self.error = _number(word[1:])
            elif word.startswith("!"):
                self.error = _number(word[1:])
            elif NAMED_WORD.match(word):
                name, _, value = word.partition("=")
                self.named[name] = value
            else:
                self.plain.append(word)

    @property
    def group(self):
        return self.named.get("in", "g")

    def request(self, member=None):
        """The fields by which a request names its group and its member."""
        default_member = "" if self.gen < 0 else "m1"
        return {
            "group": self.group,
            "gen": self.gen,
            "member": member or self.named.get("by", default_member),
            "instance": self.named.get("inst"),
        }


def _number(text):
    return int(text) if re.fullmatch(r"-?\d+", text) else text


def offset_of(name):
    """The offset of an op id: a is 10, b is 20, and b1 is 21."""
    letter, digits = name[0], name[1:]
    return (ord(letter) - ord("a") + 1) * 10 + int(digits or 0)


def _part(word):
    """Turns p:name=offset!error into (partition, name or None, offset, error)."""
    word, _, error = word.partition("!")
    place, _, name = word.rpartition(":")
    name, _, offset = name.partition("=")
    partition, error = int(place or 0), int(error or 0)
    if name == "-":
        return partition, None, -1, error
    offset = int(offset) if offset else offset_of(name)
    return partition, name, offset, error


# ---- Operations. Each returns its f, and the values of its invoke and its ok. ----


def _commit(words):
    parts = [_part(word) for word in words.plain]
    request = {
        **words.request(),
        "parts": [["t", partition, offset, -1, name] for partition, name, offset, _ in parts],
    }
    results = [["t", partition, error] for partition, _, _, error in parts]
    return "commit", request, {"parts": results}


def _fetch(words):
    is_all = "all" in words.plain
    parts = [_part(word) for word in words.plain if word != "all"]
    request = None if is_all else [["t", partition] for partition, _, _, _ in parts]
    results = [
        ["t", partition, offset, -1, name, error] for partition, name, offset, error in parts
    ]
    return "fetch", {"group": words.group, "parts": request}, {"parts": results}


def _delete(words):
    parts = [["t", int(word)] for word in words.plain]
    return (
        "delete_offsets",
        {"group": words.group, "parts": parts},
        {"parts": [[*part, 0] for part in parts]},
    )


def _drop(words):
    return "delete_group", {"group": words.group}, {}


def _join(words):
    member = words.plain[0]
    named = words.named
    leader = named.get("leader", member)
    listed = named.get("members", member if leader == member else "")
    members = []
    for word in filter(None, listed.split(",")):
        member_id, _, instance = word.partition("/")
        members.append([member_id, instance or None])
    request = {
        "group": words.group,
        "member": "" if "new" in words.plain else member,
        "instance": named.get("inst"),
        "topics": named.get("topics", "t").split(","),
        "session_ms": int(named.get("session", 10000)),
        "rebalance_ms": int(named.get("rebalance", 20000)),
    }
    response = {
        "gen": words.gen,
        "protocol": named.get("proto", "range"),
        "leader": leader,
        "member": member,
        "members": members,
    }
    return "join", request, response


def _partitions(text):
    return [["t", [int(partition) for partition in text.split(",")]]] if text else []


def _sync(words):
    sent = {}
    for pair in words.named.get("send", "").split("/"):
        if pair:
            member, _, partitions = pair.partition(":")
            sent[member] = _partitions(partitions)
    request = {**words.request(words.plain[0]), "assignments": sent}
    return "sync", request, {"assignment": _partitions(words.named.get("got", ""))}


def _heartbeat(words):
    return "heartbeat", words.request(words.plain[0]), {}


def _leave(words):
    return (
        "leave",
        {"group": words.group, "member": words.plain[0], "instance": words.named.get("inst")},
        {},
    )


def _describe(words):
    members = [word.partition(":") for word in words.plain[1:]]
    return (
        "describe",
        {"group": words.group},
        {
            "state": words.plain[0],
            "protocol": "range",
            "members": [[name, None, _partitions(partitions)] for name, _, partitions in members],
        },
    )


WITH_RESPONSE = (
    "commit",
    "fetch",
    "delete_offsets",
    "delete_group",
    "join",
    "sync",
    "heartbeat",
    "leave",
    "describe",
)
OPERATIONS = {
    "commit": _commit,
    "fetch": _fetch,
    "delete": _delete,
    "drop": _drop,
    "join": _join,
    "sync": _sync,
    "heartbeat": _heartbeat,
    "leave": _leave,
    "describe": _describe,
}


# ---- Single events ----


def _single(what, words):
    if what == "life":
        return {"what": words.plain[0], "members": words.plain[1:]}
    if what == "phase":
        return {"phase": words.plain[0]}
    if what == "observed":
        value = {"event": words.plain[0], "node": words.plain[1]}
        for name, given in words.named.items():
            value[name] = given if name == "hash" else int(given)
        return value
    if what == "processed":
        partition, _, offset = words.plain[0].partition("=")
        return {
            "group": words.group,
            "topic": "t",
            "partition": int(partition),
            "offset": int(offset),
        }
    gen = words.named.get("gen")
    return {
        "group": words.group,
        "member": words.named.get("by"),
        "gen": int(gen) if gen else None,
        "parts": _partitions(words.plain[0]),
    }


def _nemesis(begin, end, words):
    value = {
        "fault": words.plain[0],
        "targets": [word for word in words.plain[1:] if word != "reject"],
        "leader": words.named.get("leader"),
    }
    if "majority" in words.named:
        value["majority"] = words.named["majority"] == "yes"
    if "reject" in words.plain:
        value["must_reject"] = True
    if "explains" in words.named:
        value["explains"] = [words.named["explains"]]
    event = {"process": "nemesis", "type": "info", "f": "nemesis"}
    marks = [Mark(begin, OTHER_RANK, {**event, "value": {**value, "phase": "begin"}})]
    if end and end != "...":
        marks.append(Mark(int(end), OTHER_RANK, {**event, "value": {**value, "phase": "end"}}))
    return marks


# ---- Logs ----


def _dump_lines(node, entries):
    """A node's dump as logdump would print it, with the parts that the checkers read."""
    own = {index for where, index, _ in entries if where == node}
    lines = []
    last = 0
    for where, index, words in entries:
        is_of_other_node = where not in (None, node)
        is_overridden = where is None and index in own
        if is_of_other_node or is_overridden:
            continue
        if index != last:
            term = 1 if where is None else 2
            lines.append(
                {
                    "kind": "entry",
                    "raft_index": index,
                    "raft_term": term,
                    "type": "command",
                    "replayed": True,
                    "index": index,
                    "hash": f"{index:016x}",
                }
            )
            last = index
        lines.append(
            {"kind": "proposal", "raft_index": index, "index": index, "records": _records(words)}
        )
    return lines + [{"kind": "end", "raft_index": last, "index": last, "hash": f"{last:016x}"}]


def _records(words):
    """The records of one `entry` line, as logdump would print them."""
    what = words[0]
    words = Words(words[1:])
    verdict = {"error": words.error or 0}
    body = {"group": 5, "group_name": words.group}
    if what == "read":
        return []
    if what == "commit":
        member = words.named.get("by", None if words.gen < 0 else "m1")
        parts = [_part(word) for word in words.plain if word != "gone"]
        offsets = [
            {"partition": partition, "offset": offset, "leader_epoch": -1, "metadata": name}
            for partition, name, offset, _ in parts
        ]
        name = None if "gone" in words.plain else "t"
        body.update(
            member=7 if member else 0,
            member_name=member,
            generation=words.gen,
            topics=[{"topic": 9, "topic_name": name, "offsets": offsets}],
        )
        return [{"record": "offsets", "body": body, "verdict": verdict}]
    if what == "generation":
        members = words.plain[1].split(",")
        body.update(
            generation=int(words.plain[0]),
            protocol_name=words.named.get("proto", "range"),
            leader=members[0],
            members=[{"member_id": member_id, "is_kept": False} for member_id in members],
        )
        return [{"record": "generation", "body": body, "verdict": verdict}]
    if what == "delete":
        body.update(topic_name="t", partitions=[int(word) for word in words.plain])
        return [{"record": "offsets_deleted", "body": body, "verdict": verdict}]
    if what == "expire":
        rows = [word.split("=") for word in words.plain]
        body.update(
            offsets=[
                {
                    "topic": 9,
                    "topic_name": "t",
                    "partition": int(partition),
                    "version": int(version),
                }
                for partition, version in rows
            ]
        )
        return [{"record": "offsets_expired", "body": body, "verdict": verdict}]
    return [{"record": "group_deleted", "body": body, "verdict": verdict}]
