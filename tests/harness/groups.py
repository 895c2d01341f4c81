"""The group requests in plain Python, on top of wire.py, as members, committing clients and
operators send them. Only non-flexible versions.

    with groups.connect(cluster, cluster.wait_leader()) as client:
        client.commit("g", {("jobs", 0): 17})

Calls that can wait at the node (join, sync, commit) come in two halves, NAME_begin() and
NAME_end(). So one thread can have many of them under way, each on a connection of its own.
Coordinator finds the leader, and finds the next one when a node dies or says that it does not
lead.
"""

import collections
import threading
import time

from tests.harness import timing
from tests.harness.timing import wait_until
from tests.harness.wire import Connection, Reader, WireError, array, int16, int32, string

LIST_OFFSETS, OFFSET_COMMIT, OFFSET_FETCH = 2, 8, 9
JOIN_GROUP, HEARTBEAT, LEAVE_GROUP, SYNC_GROUP = 11, 12, 13, 14
LIST_GROUPS, API_VERSIONS, DELETE_TOPICS, DELETE_GROUPS, OFFSET_DELETE = 16, 18, 20, 42, 47

NONE = 0
COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR = 15, 16
ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS = 22, 25, 27
MEMBER_ID_REQUIRED, FENCED_INSTANCE_ID = 79, 82
RETRIABLE = (COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR)


def int64(value):
    return value.to_bytes(8, "big", signed=True)


def data(content):
    """Nullable bytes."""
    return int32(-1) if content is None else int32(len(content)) + content


def by_topic(partitions):
    """Orders (topic, partition) pairs as requests do: a row for each topic."""
    found = collections.defaultdict(list)
    for topic, partition in sorted(partitions):
        found[topic].append(partition)
    return [string(topic) + array(map(int32, indexes)) for topic, indexes in found.items()]


def subscription(topics):
    """A subscription of the consumer protocol, v0."""
    return int16(0) + array(map(string, topics)) + data(None)


def assignment(partitions):
    """An assignment of the consumer protocol, v0, for (topic, partition) pairs."""
    return int16(0) + array(by_topic(partitions)) + data(None)


def assigned(content):
    """Reads such an assignment. Returns a set of (topic, partition) pairs; empty bytes give
    none."""
    if not content:
        return set()
    reader = Reader(content)
    reader.int16()  # version
    rows = reader.array(lambda: (reader.string(), reader.array(reader.int32)))
    return {(topic, partition) for topic, found in rows for partition in found}


def read_partitions(response):
    """Reads an array of topics, each with an array of partitions. Yields (topic, partition), after
    which the caller must read that partition's other fields."""
    for _ in range(response.int32()):
        topic = response.string()
        for _ in range(response.int32()):
            yield topic, response.int32()


Joined = collections.namedtuple("Joined", "error generation protocol leader member members")


class Client(Connection):
    """A connection with the calls of members and operators."""

    def join_begin(
        self,
        group,
        member="",
        *,
        instance=None,
        session_ms=10_000,
        rebalance_ms=10_000,
        protocols=(("range", subscription(["jobs"])),),
        version=5,
    ):
        body = string(group) + int32(session_ms)
        if version >= 1:
            body += int32(rebalance_ms)
        body += string(member)
        if version >= 5:
            body += string(instance)
        body += string("consumer")  # protocol type
        body += array(string(name) + data(metadata) for name, metadata in protocols)
        self.join_version = version
        self.send(JOIN_GROUP, version, body)

    def join_end(self):
        """The response to a JoinGroup. Only the group's leader gets members: {member id: (instance
        id, metadata)}."""
        response, version = self.receive(), self.join_version
        if version >= 2:
            response.int32()  # throttle time
        error, generation, protocol = response.int16(), response.int32(), response.string()
        leader, member = response.string(), response.string()

        def entry():
            member_id = response.string()
            instance = response.string() if version >= 5 else None
            metadata = response.bytes()
            return member_id, (instance, metadata)

        return Joined(error, generation, protocol, leader, member, dict(response.array(entry)))

    def join(self, *args, **kwargs):
        self.join_begin(*args, **kwargs)
        return self.join_end()

    def sync_begin(self, group, generation, member, assignments=None, instance=None):
        """[assignments], from the group's leader, is {member id: assignment bytes}."""
        body = string(group) + int32(generation) + string(member) + string(instance)
        rows = (assignments or {}).items()
        body += array(string(member_id) + data(content) for member_id, content in rows)
        self.send(SYNC_GROUP, 3, body)

    def sync_end(self):
        """Returns (error, assignment bytes)."""
        response = self.receive()
        response.int32()  # throttle time
        return response.int16(), response.bytes()

    def sync(self, *args, **kwargs):
        self.sync_begin(*args, **kwargs)
        return self.sync_end()

    def heartbeat_begin(self, group, generation, member, instance=None):
        self.send(
            HEARTBEAT, 3, string(group) + int32(generation) + string(member) + string(instance)
        )

    def heartbeat_end(self):
        response = self.receive()
        response.int32()  # throttle time
        return response.int16()

    def heartbeat(self, *args, **kwargs):
        self.heartbeat_begin(*args, **kwargs)
        return self.heartbeat_end()

    def leave_begin(self, group, members):
        """[members] are (member id, instance id) pairs."""
        rows = [string(member) + string(instance) for member, instance in members]
        self.send(LEAVE_GROUP, 3, string(group) + array(rows))

    def leave_end(self):
        """Returns (error, [error of each member])."""
        response = self.receive()

        def member_error():
            response.string()  # member id
            response.string()  # instance id
            return response.int16()

        response.int32()  # throttle time
        error = response.int16()
        return error, response.array(member_error)

    def leave(self, *args, **kwargs):
        self.leave_begin(*args, **kwargs)
        return self.leave_end()

    def commit_begin(self, group, offsets, generation=-1, member="", instance=None):
        """[offsets] is {(topic, partition): offset, or (offset, leader epoch, metadata)}."""
        encoded = collections.defaultdict(list)
        for (topic, partition), row in offsets.items():
            offset, epoch, metadata = row if isinstance(row, tuple) else (row, -1, "")
            encoded[topic].append(
                int32(partition) + int64(offset) + int32(epoch) + string(metadata)
            )
        rows = [string(topic) + array(found) for topic, found in encoded.items()]
        self.send(
            OFFSET_COMMIT,
            7,
            string(group) + int32(generation) + string(member) + string(instance) + array(rows),
        )

    def commit_end(self):
        """Returns {(topic, partition): error}."""
        response = self.receive()
        response.int32()  # throttle time
        errors = {}
        for topic, partition in read_partitions(response):
            errors[topic, partition] = response.int16()
        return errors

    def commit(self, *args, **kwargs):
        self.commit_begin(*args, **kwargs)
        return self.commit_end()

    def fetch_begin(self, group, partitions=None):
        """[partitions] are (topic, partition) pairs; None: all committed offsets."""
        wanted = int32(-1) if partitions is None else array(by_topic(partitions))
        self.send(OFFSET_FETCH, 5, string(group) + wanted)

    def fetch_end(self):
        """Returns (error, [(topic, partition, offset, leader epoch, metadata, error)...])."""
        response = self.receive()
        response.int32()  # throttle time
        rows = []
        for topic, partition in read_partitions(response):
            offset, leader_epoch = response.int64(), response.int32()
            metadata, error = response.string(), response.int16()
            rows.append((topic, partition, offset, leader_epoch, metadata, error))
        group_error = response.int16()
        return group_error, rows

    def fetch(self, group):
        """Returns (error, {(topic, partition): offset}) for all committed offsets."""
        self.fetch_begin(group)
        error, rows = self.fetch_end()
        return error, {
            (topic, index): offset
            for topic, index, offset, _, _, partition_error in rows
            if partition_error == 0 and offset >= 0
        }

    def delete_offsets_begin(self, group, partitions):
        self.send(OFFSET_DELETE, 0, string(group) + array(by_topic(partitions)))

    def delete_offsets_end(self):
        """Returns (error, [(topic, partition, error)...])."""
        response = self.receive()
        error = response.int16()
        response.int32()  # throttle time
        rows = []
        for topic, partition in read_partitions(response):
            rows.append((topic, partition, response.int16()))
        return error, rows

    def list_groups(self):
        """Returns (error, {group: protocol type})."""
        self.send(LIST_GROUPS, 2, b"")
        response = self.receive()
        response.int32()  # throttle time
        error = response.int16()
        return error, dict(response.array(lambda: (response.string(), response.string())))

    def delete_groups_begin(self, names):
        self.send(DELETE_GROUPS, 1, array(map(string, names)))

    def delete_groups_end(self):
        """Returns {group: error}."""
        response = self.receive()
        response.int32()  # throttle time
        return dict(response.array(lambda: (response.string(), response.int16())))

    def delete_groups(self, names):
        self.delete_groups_begin(names)
        return self.delete_groups_end()

    def delete_topics(self, names, timeout_ms=10_000):
        """Returns {topic: error}."""
        self.send(DELETE_TOPICS, 3, array(map(string, names)) + int32(timeout_ms))
        response = self.receive()
        response.int32()  # throttle time
        return dict(response.array(lambda: (response.string(), response.int16())))

    def latest(self, topic, partition):
        """Returns (error, offset) as ListOffsets gives it for the end of a partition."""
        no_replica, read_uncommitted = int32(-1), b"\0"
        no_leader_epoch, latest_timestamp = int32(-1), int64(-1)
        row = int32(partition) + no_leader_epoch + latest_timestamp
        topics = array([string(topic) + array([row])])
        response = self.call(LIST_OFFSETS, 5, no_replica + read_uncommitted + topics)
        response.int32()  # throttle time
        next(read_partitions(response))  # there is only one
        error, _timestamp = response.int16(), response.int64()
        offset, _leader_epoch = response.int64(), response.int32()
        return error, offset

    def api_versions(self):
        """Returns (error, {key: (first, last)})."""
        self.send(API_VERSIONS, 0, b"")
        response = self.receive()
        error = response.int16()
        rows = response.array(lambda: (response.int16(), response.int16(), response.int16()))
        return error, {key: (first, last) for key, first, last in rows}

    def is_closed_by_node(self, timeout_s):
        """Whether the node closes the connection within this time, without sending another byte."""
        self.socket.settimeout(timeout_s)
        try:
            return self.socket.recv(1) == b""
        except ConnectionError:
            return True
        except TimeoutError:
            return False


def connect(cluster, node, timeout_s=timing.RESPONSE_S, client_id="test", kind=Client):
    """Returns a connection of the class [kind] to a node."""
    return kind("127.0.0.1", cluster.ports[node], timeout_s, client_id)


def error_of(result):
    """Returns the error in the result of a Client's call. That result is a dict of errors, an
    error, or a tuple that begins with one."""
    if isinstance(result, dict):
        return next((error for error in result.values() if error), 0)
    return result if isinstance(result, int) else result[0]


class Coordinator:
    """A client that follows the leader, as client libraries do. If a call fails on its connection,
    or gets COORDINATOR_NOT_AVAILABLE or NOT_COORDINATOR, it asks any living node for
    the coordinator and repeats the call. [seen] collects the errors on the way."""

    def __init__(self, cluster, client_id="test", kind=Client):
        self.cluster, self.client_id, self.kind = cluster, client_id, kind
        self.client = None
        self.seen = collections.Counter()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.client is not None:
            self.client.socket.close()
            self.client = None

    def find(self):
        """Asks living nodes for the coordinator and connects to it. Returns False if no node names
        one."""
        self.close()
        for node in self.cluster.alive():
            try:
                with self.cluster.connect(node, timeout_s=1.0) as connection:
                    error, leader, _, _ = connection.find_coordinator("g")
                leader %= 1_000_000  # a gateway adds gateway.node.id.base
                if error == 0 and self.cluster.is_alive(leader):
                    self.client = connect(self.cluster, leader, 10.0, self.client_id, self.kind)
                    return True
            except OSError:
                continue
        return False

    def request(self, call, timeout_s=15.0, again=RETRIABLE):
        """Repeats call(client) while the connection fails or the error is among [again]. Returns
        its result."""

        def attempt():
            """Returns None if the call must be repeated."""
            try:
                if self.client is None:
                    self.find()
                if self.client is not None:
                    result = call(self.client)
                    error = error_of(result)
                    self.seen[error] += 1
                    if error not in again:
                        return result
            except OSError:
                self.seen["broken"] += 1
            self.close()
            return None

        return wait_until(
            attempt,
            timeout_s,
            lambda: f"no response; seen: {dict(self.seen)}",
            accept=lambda result: result is not None,
            error=WireError,
        )


class Rejected(AssertionError):
    """The node responded to a call with [error], although the call must succeed."""

    def __init__(self, what, error):
        super().__init__(f"{what} responded with {error}")
        self.error = error


class Member:
    """A member with its id and generation, and a connection of its own for calls that wait."""

    def __init__(self, cluster, group, name, topics=("jobs",), instance=None, **join):
        self.cluster, self.group, self.name, self.instance = cluster, group, name, instance
        self.topics = list(topics)
        self.join_options = {
            "instance": instance,
            "protocols": [("range", subscription(self.topics))],
            **join,
        }
        self.id, self.generation, self.owned = "", -1, set()
        self.joined = None
        self.client = None

    def open(self, node=None):
        """A fresh connection to [node], the leader by default."""
        self.close()
        node = node or self.cluster.wait_leader()
        self.client = connect(self.cluster, node, 2 * timing.RESPONSE_S, self.name)
        return self

    def close(self):
        if self.client is not None:
            self.client.socket.close()
            self.client = None

    def obtain_id(self):
        """The first JoinGroup of a dynamic member. The response is MEMBER_ID_REQUIRED with the
        id."""
        response = self.client.join(self.group, "", **self.join_options)
        if response.error != MEMBER_ID_REQUIRED:
            raise Rejected(f"{self.name}: first JoinGroup", response.error)
        self.id = response.member

    def join_begin(self):
        if not self.id and self.instance is None:
            self.obtain_id()
        self.client.join_begin(self.group, self.id, **self.join_options)

    def join_end(self):
        self.joined = self.client.join_end()
        if self.joined.error == 0:
            self.id, self.generation = self.joined.member, self.joined.generation
        return self.joined.error

    def is_leader(self):
        return self.joined.leader == self.id

    def sync_begin(self, by_member=None):
        """[by_member], for the group's leader only, is {member id: partitions}."""
        rows = {
            member_id: assignment(partitions) for member_id, partitions in (by_member or {}).items()
        }
        self.client.sync_begin(self.group, self.generation, self.id, rows, self.instance)

    def sync_end(self):
        error, content = self.client.sync_end()
        if error == 0:
            self.owned = assigned(content)
        return error

    def send_heartbeat(self, client=None):
        return (client or self.client).heartbeat(
            self.group, self.generation, self.id, self.instance
        )

    def commit(self, offsets, client=None):
        return (client or self.client).commit(
            self.group, offsets, self.generation, self.id, self.instance
        )

    def leave(self, client=None):
        return (client or self.client).leave(self.group, [(self.id, self.instance)])


def round_robin(member_ids, partitions):
    """Returns {member id: its partitions}."""
    return {member_id: partitions[i :: len(member_ids)] for i, member_id in enumerate(member_ids)}


def assignments_of(members, partitions):
    """Distributes the partitions among the members in their present order."""
    return round_robin([member.id for member in members], partitions)


def rebalance(members, partitions):
    """All members join (again) and sync, and the group's leader assigns the partitions. The
    members must have connections. Returns the generation. Raises on any error."""
    for member in members:
        if not member.id and member.instance is None:
            member.obtain_id()
    rejoin(members)
    for member in members:
        error = member.join_end()
        if error != 0:
            raise Rejected(f"{member.name}: JoinGroup", error)
    return assign(members, partitions)


def rejoin(members, timeout_s=5.0):
    """Sends all JoinGroups. If some of the members are in the group already, the group's leader
    goes first, which starts a rebalance. The others follow when they have heard of it, as
    clients do. An unchanged follower that came earlier would get a response at once, and would not
    count as joined."""
    leaders = [member for member in members if member.joined is not None and member.is_leader()]
    followers = [member for member in members if member not in leaders]
    for member in leaders:
        member.join_begin()
    for member in followers:
        if leaders and member.joined is not None:
            wait_until(
                member.send_heartbeat,
                timeout_s,
                f"{member.name}: heard of no rebalance",
                accept=lambda error: error == REBALANCE_IN_PROGRESS,
                interval_s=0.01,
            )
        member.join_begin()


def assign(members, partitions):
    """Sends the SyncGroups of members that have joined."""
    for member in members:
        member.sync_begin(assignments_of(members, partitions) if member.is_leader() else None)
    for member in members:
        error = member.sync_end()
        if error != 0:
            raise Rejected(f"{member.name}: SyncGroup", error)
    generations = {member.generation for member in members}
    assert len(generations) == 1, f"several generations: {generations}"
    return generations.pop()


class Worker(threading.Thread):
    """A member that behaves like a client library, in a thread. It joins, syncs and sends
    heartbeats. It joins again when it is instructed to, starts over when the coordinator does not
    know it, and goes to the new leader when there is one. The group's leader assigns [partitions].
    [errors] counts the errors that the member received."""

    def __init__(self, member, partitions, every_s=0.5):
        super().__init__(daemon=True)
        self.member, self.partitions, self.every_s = member, partitions, every_s
        self.errors = collections.Counter()
        self.generations = set()
        self.is_settled = False  # the member has an assignment, and received nothing else since
        self.is_to_return = False  # if set, the member leaves the group and comes back at once
        self.leaving = threading.Event()

    def run(self):
        while not self.leaving.is_set():
            try:
                if self.member.client is None:
                    self.member.open()
                error = self._step()
            except Rejected as rejected:
                error = rejected.error
            except OSError:
                error = "broken"
            if error != 0:
                self._recover(error)

    def _step(self):
        """Joins if necessary, pauses, and sends a heartbeat. Returns the first error, or 0."""
        if not self.is_settled:
            error = self._join_and_sync()
            if error != 0:
                return error
            self.generations.add(self.member.generation)
            self.is_settled = True
        self.leaving.wait(self.every_s)
        if self.is_to_return:
            self.is_to_return = self.is_settled = False
            self.member.leave()
            self.member.id, self.member.joined = "", None
            return 0
        return self.member.send_heartbeat()

    def _join_and_sync(self):
        member = self.member
        member.join_begin()
        error = member.join_end()
        if error != 0:
            return error
        assignments = None
        if member.is_leader():
            assignments = round_robin(sorted(member.joined.members), self.partitions)
        member.sync_begin(assignments)
        return member.sync_end()

    def _recover(self, error):
        self.errors[error] += 1
        if error in (UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID):
            self.member.id, self.member.joined = "", None
        if error == "broken" or error in RETRIABLE:
            self.member.close()
            time.sleep(0.05)
        else:
            self.is_settled = False

    def stop(self, leave=False):
        self.leaving.set()
        self.join(30)
        if leave:
            self.member.leave()
        self.member.close()
