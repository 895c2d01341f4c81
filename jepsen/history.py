"""The history of a run: each client's requests and responses. The checkers know nothing
else.

A history is a file of JSON lines, one per event, in the order in which they were written down:

    {"index": 17, "time": 1203948201, "process": 4, "type": "invoke", "f": "commit", ...}

index    counts from 0, without gaps
time     nanoseconds of CLOCK_MONOTONIC on the machine where all clients run. An invoke is written
         before the first byte of the request is sent, and its completion after the last byte of the
         response was read. So the operation took effect between the two.
process  one logical thread of one client, which has at most one request open. After an "info" its
         number is not used any more, and the client continues as that number + PROCESS_STEP.
         Nemeses and callbacks have names.
type     invoke, and then exactly one of these:
           ok    the response says that it was done (for several partitions see OPERATIONS)
           fail  it certainly had no effect: a definite error, or the request was never sent
           info  the outcome is unknown: no response, a broken connection, an indefinite error
         Callbacks and nemeses have no invoke. A callback is one "ok", and a nemesis one "info".
f        the operation, see OPERATIONS
node     the node that was asked ("n2"). null: the library of a real client has chosen it. It may
         have asked several times, and then a commit is in the log several times.
client   the program ("test-client", "franz-go", ...)
error    of fail and info: Kafka's number, or "timeout", "closed", "refused" (could not connect)
value    the operation's own value, see OPERATIONS. A completion repeats nothing of the invoke
         except what OPERATIONS names.

Kafka's errors are of two kinds. DEFINITE ones say that the request has had no effect and will have
none. All others leave this open, among them REQUEST_TIMED_OUT, COORDINATOR_LOAD_IN_PROGRESS,
COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR and REBALANCE_IN_PROGRESS: the entry may still be
committed.
"""

import json
import threading
import time

from jepsen import kafka_errors

PROCESS_STEP = 100_000

# Errors after which a request has certainly had no effect.
DEFINITE = frozenset(
    {
        kafka_errors.UNKNOWN_TOPIC_OR_PARTITION,
        kafka_errors.OFFSET_METADATA_TOO_LARGE,
        kafka_errors.ILLEGAL_GENERATION,
        kafka_errors.INCONSISTENT_GROUP_PROTOCOL,
        kafka_errors.INVALID_GROUP_ID,
        kafka_errors.UNKNOWN_MEMBER_ID,
        kafka_errors.INVALID_SESSION_TIMEOUT,
        kafka_errors.INVALID_COMMIT_OFFSET_SIZE,
        kafka_errors.INVALID_REQUEST,
        kafka_errors.NON_EMPTY_GROUP,
        kafka_errors.GROUP_ID_NOT_FOUND,
        kafka_errors.MEMBER_ID_REQUIRED,
        kafka_errors.GROUP_MAX_SIZE_REACHED,
        kafka_errors.FENCED_INSTANCE_ID,
        kafka_errors.GROUP_SUBSCRIBED_TO_TOPIC,
        kafka_errors.FENCED_MEMBER_EPOCH,
        kafka_errors.UNRELEASED_INSTANCE_ID,
        kafka_errors.STALE_MEMBER_EPOCH,
    }
)

OPERATIONS = {
    # One request. Its partitions are written together, or not at all.
    # invoke  {"group", "gen", "member", "instance"|null, "parts": [[topic, partition, offset,
    #          leader_epoch, op id]...]}; the op id is the commit's metadata, unique in the run
    # ok      {"parts": [[topic, partition, error]...]}, at least one of them 0
    # fail    the same, if there was a response; all errors are definite
    "commit",
    # invoke  {"group", "parts": [[topic, partition]...] | null for all}
    # ok      {"parts": [[topic, partition, offset, leader_epoch, metadata|null, error]...]}
    #         Offset -1 means none. If the invoke has null, partitions that are not listed have none
    "fetch",
    # invoke  {"group", "parts": [[topic, partition]...]}
    # ok      {"parts": [[topic, partition, error]...]}
    "delete_offsets",
    # invoke  {"group"}
    "delete_group",
    # invoke  {"group", "member" (may be ""), "instance"|null, "topics": [...], "session_ms",
    #          "rebalance_ms"}
    # ok      {"gen", "protocol", "leader", "member", "members": [[id, instance|null]...]}; the
    #         members are [] unless the member leads
    # fail with MEMBER_ID_REQUIRED has {"member"}
    "join",
    # invoke  {"group", "gen", "member", "instance"|null,
    #          "assignments": {member: [[topic, [p...]]...]}}; {} unless the member leads
    # ok      {"assignment": [[topic, [p...]]...]}
    "sync",
    # invoke  {"group", "gen", "member", "instance"|null}
    # fail with REBALANCE_IN_PROGRESS also shows that the heartbeat has arrived
    "heartbeat",
    # invoke  {"group", "member", "instance"|null}
    "leave",
    # invoke  {"group"}; ok {"state", "protocol", "members": [[id, instance|null, assignment]...]}
    "describe",
    # Callbacks of real clients: {"group", "member"|null, "gen"|null, "parts": [[topic, [p...]]...]}
    "assigned",
    "revoked",
    "lost",
    # A real client has processed the records of a feed up to an offset (exclusive), and will commit
    # it: {"group", "topic", "partition", "offset"}
    "processed",
    # A client's process starts, is stopped (SIGSTOP), continues, or ends ("kill" or "close"):
    # {"what": "start"|"pause"|"resume"|"kill"|"close", "members": [...]}
    "life",
    # Faults: process "nemesis", type info, value = all parameters. Every "begin" has an "end".
    # {"fault": name, "phase": "begin"|"end", "targets": [...], "leader": node|null, ...}
    "nemesis",
    # What the harness has seen of a node: {"node", "event": "started"|"exited"|"leader"|..., ...}
    "observed",
    # Phases of the run: {"phase": "steady"|"faults"|"heal"|"final"|"end"}
    "phase",
}


class Writer:
    """Appends events. Several threads may use it. Each event is written to the system at once. So
    if the harness is killed, the history ends early but is not wrong."""

    def __init__(self, path):
        self._file = open(path, "w", encoding="utf-8")
        self._lock = threading.Lock()
        self._count = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self._file.close()

    def write(self, process, type_, f, value, **more):
        """Writes one event with the present time. [more]: node, client, error."""
        assert f in OPERATIONS, f
        with self._lock:
            event = {
                "index": self._count,
                "time": time.monotonic_ns(),
                "process": process,
                "type": type_,
                "f": f,
                "value": value,
                **more,
            }
            self._file.write(json.dumps(event, separators=(",", ":")) + "\n")
            self._file.flush()
            self._count += 1
            return event


def read(path):
    """The events of a file, as dicts. Leaves out a last line that is not complete."""
    with open(path, encoding="utf-8") as file:
        for line in file:
            if not line.endswith("\n"):
                return
            yield json.loads(line)
