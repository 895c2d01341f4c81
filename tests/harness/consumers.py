"""Members of server-assigned groups (KIP-848) in plain Python, on top of groups.py. Each sends
ConsumerGroupHeartbeat, gives partitions up before it reports that, and keeps a history that
evaluate() checks.

    members = [Member(cluster, "g", f"m{n}") for n in range(3)]
    settle(members, 12)                       # heartbeats until each owns four of twelve
    members[0].commit({("jobs", 0): 17})
    evaluate(members)                         # raises if a guarantee was violated

A partition is (topic id, number). Only one thread may use a Member; a Runner is such a thread.
"""

import collections
import itertools
import math
import threading
import time
import uuid

from tests.harness import apis, groups
from tests.harness.timing import wait_until
from tests.harness.wire import compact_array, compact_string, int32, tags

HEARTBEAT, DESCRIBE = 68, 69
INCLUDE_OWNER_EPOCHS = OWNER_EPOCHS = 100  # Roster's own tags

LOADING, GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID = 14, 69, 25
FENCED_MEMBER_EPOCH, UNRELEASED_INSTANCE_ID, STALE_MEMBER_EPOCH = 110, 111, 113
RETRIABLE = (LOADING, *groups.RETRIABLE)
LOST = (FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID)

# The results of Member.send_heartbeat() that a client can handle.
HANDLED = (0, "broken", *RETRIABLE, *LOST)

LEAVE, LEAVE_FOR_A_WHILE = -1, -2  # member epochs with a special meaning

# The time during which the member of this name held a partition.
Holding = collections.namedtuple("Holding", "begin end member")

HeartbeatResponse = collections.namedtuple(
    "Heartbeat", "error message member epoch interval_ms assigned owner_epochs"
)


def topic_rows(partitions):
    """Encodes (topic id, number) pairs as the TopicPartitions of a request. None is null."""
    if partitions is None:
        return compact_array(None)
    found = collections.defaultdict(list)
    for topic, number in sorted(partitions):
        found[topic].append(number)
    return compact_array(
        topic + compact_array(map(int32, numbers)) + tags() for topic, numbers in found.items()
    )


def heartbeat(
    group,
    member,
    epoch,
    *,
    instance=None,
    rack=None,
    rebalance_ms=-1,
    names=None,
    regex=None,
    assignor=None,
    owned=None,
    asks_owner_epochs=False,
    version=1,
):
    """The body of a ConsumerGroupHeartbeat request."""
    body = compact_string(group) + compact_string(member) + int32(epoch)
    body += compact_string(instance) + compact_string(rack) + int32(rebalance_ms)
    body += compact_array(None if names is None else map(compact_string, names))
    body += compact_string(regex) if version >= 1 else b""
    body += compact_string(assignor) + topic_rows(owned)
    return body + tags([(INCLUDE_OWNER_EPOCHS, b"\1")] if asks_owner_epochs else [])


def read_topic(reader):
    """Reads one topic of a heartbeat's assignment, as a set of (topic id, number)."""
    topic, numbers = reader.uuid(), reader.compact_array(reader.int32)
    reader.tags()
    return {(topic, number) for number in numbers}


def read_owner_epoch(reader):
    """Returns ((topic id, number), owner epoch)."""
    partition = reader.uuid(), reader.int32()
    owner_epoch = reader.int64()
    reader.tags()
    return partition, owner_epoch


def read_heartbeat(reader):
    """Returns a HeartbeatResponse. Its assignment and owner epochs are None unless they came."""
    reader.int32()  # throttle time
    error, message = reader.int16(), reader.compact_string()
    member, epoch, interval_ms = reader.compact_string(), reader.int32(), reader.int32()

    assigned = None
    has_assignment = reader.int8() >= 0
    if has_assignment:
        topics = reader.compact_array(lambda: read_topic(reader))
        assigned = set().union(*topics)
        reader.tags()

    owner_epochs = None
    field = reader.tags().get(OWNER_EPOCHS)
    if field is not None:
        owner_epochs = dict(field.compact_array(lambda: read_owner_epoch(field)))
    return HeartbeatResponse(error, message, member, epoch, interval_ms, assigned, owner_epochs)


def read_assignment(reader):
    """Reads an assignment of ConsumerGroupDescribe, as a set of (topic name, number)."""

    def topic():
        _, name = reader.uuid(), reader.compact_string()
        numbers = reader.compact_array(reader.int32)
        reader.tags()
        return {(name, number) for number in numbers}

    found = set().union(*reader.compact_array(topic))
    reader.tags()
    return found


def read_described(reader):
    """A group as ConsumerGroupDescribe v1 describes it."""

    def member():
        row = {
            "member_id": reader.compact_string(),
            "instance_id": reader.compact_string(),
            "rack_id": reader.compact_string(),
            "epoch": reader.int32(),
            "client_id": reader.compact_string(),
            "host": reader.compact_string(),
            "names": reader.compact_array(reader.compact_string),
            "regex": reader.compact_string(),
            "assigned": read_assignment(reader),
            "target": read_assignment(reader),
            "type": reader.int8(),
        }
        reader.tags()
        return row

    row = {
        "error": reader.int16(),
        "message": reader.compact_string(),
        "group": reader.compact_string(),
        "state": reader.compact_string(),
        "epoch": reader.int32(),
        "assignment_epoch": reader.int32(),
        "assignor": reader.compact_string(),
        "members": reader.compact_array(member),
        "operations": reader.int32(),
    }
    reader.tags()
    return row


class Client(groups.Client):
    """A connection that can also speak for members of KIP-848 groups."""

    def consumer_heartbeat_begin(self, *args, version=1, **kwargs):
        body = heartbeat(*args, version=version, **kwargs)
        self.send(HEARTBEAT, version, body, is_flexible=True)

    def consumer_heartbeat_end(self):
        return read_heartbeat(self.receive(is_flexible=True))

    def send_heartbeat(self, *args, **kwargs):
        self.consumer_heartbeat_begin(*args, **kwargs)
        return self.consumer_heartbeat_end()

    def describe(self, *names):
        """Describes these groups, in the order of the request."""
        include_operations = b"\0"
        body = compact_array(map(compact_string, names)) + include_operations + tags()
        self.send(DESCRIBE, 1, body, is_flexible=True)
        response = self.receive(is_flexible=True)
        response.int32()  # throttle time
        return response.compact_array(lambda: read_described(response))

    def commit_at(self, group, member, epoch, offsets, instance=None):
        """Sends OffsetCommit v9, the first version that knows member epochs. [offsets] is {(topic
        name, number): offset}. Returns {(topic name, number): error}."""
        by_topic = collections.defaultdict(list)
        for (topic, number), offset in offsets.items():
            by_topic[topic].append(
                {
                    "partition_index": number,
                    "committed_offset": offset,
                    "committed_leader_epoch": -1,
                    "committed_metadata": "",
                }
            )
        response = apis.call(
            self,
            "OffsetCommit",
            9,
            group_id=group,
            generation_id_or_member_epoch=epoch,
            member_id=member,
            group_instance_id=instance,
            topics=[{"name": name, "partitions": rows} for name, rows in by_topic.items()],
        )
        return {
            (topic["name"], partition["partition_index"]): partition["error_code"]
            for topic in response["topics"]
            for partition in topic["partitions"]
        }

    def topic_ids(self, names):
        """Returns {name: topic id} of those topics that exist."""
        requested = [{"name": name} for name in names]
        response = apis.call(
            self, "Metadata", 12, topics=requested, allow_auto_topic_creation=False
        )
        existing = [topic for topic in response["topics"] if topic["error_code"] == 0]
        return {topic["name"]: topic["topic_id"] for topic in existing}


class Member:
    """A member that behaves like a client library. send_heartbeat() sends one heartbeat and does
    what its response asks for. It calls on_revoked(member, partitions) while the member still holds
    the partitions, on_assigned when the member holds them, and on_lost when they were taken away.

    [history] has entries (seconds, what, detail). "assigned", "revoked" and "lost" have a set of
    partitions, "epoch" has the member's epoch, and "numbers" has {partition: owner epoch}.
    The member holds a partition from a moment before "assigned" until "revoked" or "lost"."""

    def __init__(
        self,
        cluster,
        group,
        name,
        names=("jobs",),
        *,
        regex=None,
        instance=None,
        rack=None,
        assignor=None,
        rebalance_ms=10_000,
        member_id=None,
        connect=None,
        asks_owner_epochs=False,
        on_revoked=None,
        on_assigned=None,
        on_lost=None,
    ):
        self.group, self.name, self.instance, self.rack = group, name, instance, rack
        self.names, self.regex, self.assignor = list(names), regex, assignor
        self.rebalance_ms, self.asks_owner_epochs = rebalance_ms, asks_owner_epochs
        self.on_revoked, self.on_assigned, self.on_lost = on_revoked, on_assigned, on_lost
        self.id = (
            member_id or uuid.uuid4().hex
        )  # with dashes, it would pass for @platformatic/kafka
        self.epoch = 0
        self.owned = set()
        self.numbers = {}  # {partition: owner epoch}
        # The value of [owned] that the coordinator received last. If it is None, the next request
        # has all fields.
        self.reported = None
        self.is_changed = True  # the coordinator does not know the subscription yet
        self.history = []
        self.errors = collections.Counter()
        self.coordinator = connect or groups.Coordinator(cluster, name, Client)

    def _note(self, what, detail):
        self.history.append((time.monotonic(), what, detail))

    def close(self):
        self.coordinator.close()

    def client(self):
        """A connection to the coordinator. Raises OSError if there is none."""
        if self.coordinator.client is None and not self.coordinator.find():
            raise OSError("no coordinator is known")
        return self.coordinator.client

    def subscribe(self, names=None, regex=None):
        self.names, self.regex, self.is_changed = list(names or []), regex, True

    def _send(self):
        """Sends the next heartbeat, with all fields or with those that have changed."""
        is_full = self.reported is None or self.epoch == 0
        reported = set() if self.epoch == 0 else set(self.owned)
        fields = {"instance": self.instance, "asks_owner_epochs": self.asks_owner_epochs}
        if is_full:
            fields.update(
                rack=self.rack if self.epoch == 0 else None,
                assignor=self.assignor,
                rebalance_ms=self.rebalance_ms,
            )
        if is_full or self.is_changed:
            fields.update(names=self.names, regex=self.regex)
        if is_full or reported != self.reported:
            fields.update(owned=reported)
        response = self.client().send_heartbeat(self.group, self.id, self.epoch, **fields)
        if response.error == 0:
            self.reported, self.is_changed = reported, False
        return response

    def send_heartbeat(self):
        """Sends one heartbeat. Returns the error of its response, or "broken"."""
        try:
            response = self._send()
        except OSError:
            return self._failed("broken")
        if response.error != 0:
            return self._failed(response.error)
        self.errors[0] += 1
        if response.epoch != self.epoch:
            self.epoch = response.epoch
            self._note("epoch", response.epoch)
        if response.owner_epochs:
            self.numbers = response.owner_epochs
            self._note("numbers", dict(response.owner_epochs))
        if response.assigned is not None:
            self._reconcile(response.assigned)
        return 0

    def _failed(self, error):
        self.errors[error] += 1
        self.reported = None
        if error == "broken" or error in RETRIABLE:
            self.coordinator.close()
        elif error in LOST:
            self.lose()
        return error

    def _reconcile(self, assigned):
        revoked, added = self.owned - assigned, assigned - self.owned
        if revoked:
            if self.on_revoked:
                self.on_revoked(self, revoked)
            self._note("revoked", revoked)
            self.owned = self.owned - revoked
        if added:
            self.owned = self.owned | added
            self._note("assigned", added)
            if self.on_assigned:
                self.on_assigned(self, added)

    def lose(self):
        """Drops everything, as a member does that was fenced or has ended. The next heartbeat joins
        again."""
        if self.owned:
            self._note("lost", self.owned)
            if self.on_lost:
                self.on_lost(self, self.owned)
        self.owned = set()
        self.epoch = 0
        self.reported = None
        self.is_changed = True

    def is_reported(self):
        """Whether the coordinator knows all that the member would report."""
        return self.reported == self.owned and self.epoch > 0 and not self.is_changed

    def leave(self, epoch=LEAVE):
        """Gives up all partitions and leaves. With LEAVE_FOR_A_WHILE a static member keeps its
        place."""
        self.lose()
        response = self.client().send_heartbeat(self.group, self.id, epoch, instance=self.instance)
        self.close()
        return response.error

    def commit(self, offsets, epoch=None):
        """Returns {(topic name, number): error}."""
        return self.client().commit_at(
            self.group, self.id, self.epoch if epoch is None else epoch, offsets, self.instance
        )


class Runner(threading.Thread):
    """Runs a member in a thread: it sends a heartbeat every [every_s], and at once if it has
    something to report. An error that a client cannot handle ends the thread, and is stored in
    [fault]."""

    def __init__(self, member, every_s=0.2):
        super().__init__(daemon=True)
        self.member, self.every_s, self.fault = member, every_s, None
        self.ending = threading.Event()

    def run(self):
        try:
            while not self.ending.is_set():
                error = self.member.send_heartbeat()
                if error not in HANDLED:
                    raise groups.Rejected(f"{self.member.name}: heartbeat", error)
                if error != 0:
                    self.ending.wait(0.05)
                elif self.member.is_reported():
                    self.ending.wait(self.every_s)
        except Exception as fault:  # stop() raises it in the test's thread
            self.fault = fault

    def stop(self):
        """Ends without telling the coordinator."""
        self.ending.set()
        self.join(30)
        self.member.close()
        if self.fault:
            raise self.fault


def is_settled(members, count, is_even=True):
    """Whether the members together hold [count] partitions, in numbers that differ by at most one,
    all at the same epoch, and have reported this."""
    sizes = [len(member.owned) for member in members]
    have_reported = all(member.is_reported() for member in members)
    have_same_epoch = len({member.epoch for member in members}) == 1
    if sum(sizes) != count or not have_reported or not have_same_epoch:
        return False
    return not is_even or max(sizes) - min(sizes) <= 1


def settle(members, count, is_even=True, timeout_s=15.0):
    """Sends heartbeats for all members in turn until is_settled()."""

    def send_heartbeats():
        for member in members:
            error = member.send_heartbeat()
            if error not in HANDLED:
                raise groups.Rejected(f"{member.name}: heartbeat", error)
        return is_settled(members, count, is_even)

    def describe_problem():
        states = {member.name: (member.epoch, len(member.owned)) for member in members}
        return f"{count} partitions are not settled; epochs and partitions: {states}"

    if not is_settled(members, count, is_even):
        wait_until(send_heartbeats, timeout_s, describe_problem)


# Faults that a history can show


def holdings(members):
    """Returns {partition: [Holding, ...]} in the order of time. If a member still holds the
    partition, the end is infinity."""
    found, since = collections.defaultdict(list), {}
    for member in members:
        for at, what, detail in member.history:
            if what == "assigned":
                since.update({(member.name, partition): at for partition in detail})
            elif what in ("revoked", "lost"):
                for partition in detail:
                    begin = since.pop((member.name, partition))
                    found[partition].append(Holding(begin, at, member.name))
    for (name, partition), at in since.items():
        found[partition].append(Holding(at, math.inf, name))
    return {partition: sorted(rows) for partition, rows in found.items()}


def double_owners(members):
    """Returns (partition, one member, the other) for each time that two members held a partition at
    once."""
    return [
        (partition, before.member, after.member)
        for partition, rows in holdings(members).items()
        for before, after in zip(rows, rows[1:])
        if after.begin < before.end
    ]


def backward_epochs(members):
    """Returns (member name, epoch, next epoch) where an epoch is lower than the one before, without
    a join in between."""
    found = []
    for member in members:
        last = 0
        for _, what, detail in member.history:
            if what == "lost":
                last = 0
            elif what == "epoch":
                if 0 < detail < last:
                    found.append((member.name, last, detail))
                last = detail
    return found


def backward_owner_epochs(members):
    """Returns (partition, owner epoch, next owner epoch) where the epoch does not rise from
    one owner to the next, or changes under one owner."""
    observations = collections.defaultdict(list)  # {partition: [(time, owner, owner epoch), ...]}
    for member in members:
        releases = collections.Counter()
        for at, what, detail in member.history:
            if what in ("revoked", "lost"):
                releases.update(detail)
            elif what == "numbers":
                for partition, epoch in detail.items():
                    # A member that gets a partition back counts as a new owner.
                    owner = member.name, releases[partition]
                    observations[partition].append((at, owner, epoch))

    found = []
    for partition, seen in observations.items():
        for (_, owner, epoch), (_, next_owner, next_epoch) in itertools.pairwise(sorted(seen)):
            if owner == next_owner:
                is_valid = next_epoch == epoch
            else:
                is_valid = next_epoch > epoch
            if not is_valid:
                found.append((partition, epoch, next_epoch))
    return found


def evaluate(members):
    """Raises if the histories of all members of a group show a violated guarantee."""
    violations = {
        "held twice": double_owners(members),
        "an epoch went back": backward_epochs(members),
        "an owner epoch did not rise": backward_owner_epochs(members),
    }
    problems = [f"{what}: {found[:5]}" for what, found in violations.items() if found]
    if problems:
        raise AssertionError("; ".join(problems))
