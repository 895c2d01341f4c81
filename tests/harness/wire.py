"""A few Kafka requests in plain Python, as many as it takes to run and watch a cluster under test.

Most of them have non-flexible versions, without compact strings and tagged fields, so a request
is a handful of lines. Other functions write the fields of flexible versions. One Connection is
one socket. call() waits for its response; send() and receive() are the two halves of this. If a
socket breaks or a response cannot be read, WireError is raised. It is an OSError, so that callers
that retry need to catch only one class.
"""

import collections
import socket
import struct

from tests.harness import timing

METADATA, FIND_COORDINATOR, DESCRIBE_GROUPS, CREATE_TOPICS = 3, 10, 15, 19
FETCH = 1


class WireError(OSError):
    """The peer has closed the connection, or has sent bytes that are no response to the request."""


class ClosedError(WireError):
    """The peer has closed the connection."""


def int16(value):
    return struct.pack(">h", value)


def int32(value):
    return struct.pack(">i", value)


def string(text):
    if text is None:
        return int16(-1)
    data = text.encode()
    return int16(len(data)) + data


def array(items):
    items = list(items)
    return int32(len(items)) + b"".join(items)


# Flexible versions


def uvarint(value):
    data = b""
    while value >= 0x80:
        data += bytes([value & 0x7F | 0x80])
        value >>= 7
    return data + bytes([value])


def compact_string(text):
    if text is None:
        return b"\0"
    data = text.encode()
    return uvarint(len(data) + 1) + data


def compact_array(items):
    """[items] are encoded already. None gives a null array."""
    if items is None:
        return b"\0"
    items = list(items)
    return uvarint(len(items) + 1) + b"".join(items)


def tags(fields=()):
    """A section of tagged fields, from (number, bytes) pairs with rising numbers."""
    fields = list(fields)
    return uvarint(len(fields)) + b"".join(
        uvarint(number) + uvarint(len(data)) + data for number, data in fields
    )


class Reader:
    """Reads the fields of one response in order."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, count):
        if count < 0 or self.at + count > len(self.data):
            raise WireError("response is shorter than its fields")
        self.at += count
        return self.data[self.at - count : self.at]

    def int8(self):
        return struct.unpack(">b", self.take(1))[0]

    def int16(self):
        return struct.unpack(">h", self.take(2))[0]

    def int32(self):
        return struct.unpack(">i", self.take(4))[0]

    def int64(self):
        return struct.unpack(">q", self.take(8))[0]

    def float64(self):
        return struct.unpack(">d", self.take(8))[0]

    def string(self):
        length = self.int16()
        return None if length < 0 else self.take(length).decode()

    def bytes(self):
        length = self.int32()
        return None if length < 0 else self.take(length)

    def array(self, element):
        """Calls element() to read each element, and returns the results."""
        return [element() for _ in range(self.int32())]

    def uuid(self):
        return self.take(16)

    def uvarint(self):
        value = shift = 0
        while True:
            byte = self.take(1)[0]
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value

    def compact_string(self):
        length = self.uvarint() - 1
        return None if length < 0 else self.take(length).decode()

    def compact_array(self, element):
        length = self.uvarint() - 1
        return None if length < 0 else [element() for _ in range(length)]

    def tags(self):
        """Returns {number: a Reader of the field}. The header of a flexible response ends with such
        a section."""
        fields = {}
        for _ in range(self.uvarint()):
            number = self.uvarint()
            size = self.uvarint()
            fields[number] = Reader(self.take(size))
        return fields


class Connection:
    """One connection to a node; a context manager."""

    def __init__(self, host, port, timeout_s=timing.RESPONSE_S, client_id="test", source=None):
        source_address = (source, 0) if source else None
        self.socket = socket.create_connection((host, port), timeout_s, source_address)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.client_id, self.correlation_id = client_id, 0
        self.awaited = collections.deque()  # the correlation ids of outstanding requests

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def _read(self, count):
        data = bytearray()
        while len(data) < count:
            part = self.socket.recv(count - len(data))
            if not part:
                raise ClosedError("connection closed by the node")
            data += part
        return bytes(data)

    def read_frame(self):
        """Returns the content of the next frame."""
        (size,) = struct.unpack(">i", self._read(4))
        return self._read(size)

    def frame(self, api_key, version, body, is_flexible=False):
        """The bytes of one request (header v1 or v2). From now on its response is expected."""
        self.correlation_id += 1
        frame = int16(api_key) + int16(version) + int32(self.correlation_id)
        frame += string(self.client_id) + (tags() if is_flexible else b"") + body
        self.awaited.append(self.correlation_id)
        return int32(len(frame)) + frame

    def send(self, api_key, version, body, is_flexible=False):
        """Sends one request. receive() returns its response."""
        self.socket.sendall(self.frame(api_key, version, body, is_flexible))

    def receive(self, is_flexible=False):
        """Returns a Reader of the next response's body (after header v0 or v1). Responses come in
        the order of the requests."""
        response = self.body(self.read_frame())
        if is_flexible:
            response.tags()
        return response

    def body(self, content):
        """Returns a Reader of a response's body."""
        response = Reader(content)
        expected_id = self.awaited.popleft()
        if response.int32() != expected_id:
            raise WireError("response to another request")
        return response

    def call(self, api_key, version, body):
        """Sends one request and returns a Reader of its response's body."""
        self.send(api_key, version, body)
        return self.receive()

    def find_coordinator_begin(self, group):
        key_type = b"\0"  # a group, and not a transaction
        self.send(FIND_COORDINATOR, 1, string(group) + key_type)

    def find_coordinator_end(self):
        """The coordinator of a group as this node names it: (error, node id, host, port)."""
        response = self.receive()
        response.int32()  # throttle time
        error, _message = response.int16(), response.string()
        return error, response.int32(), response.string(), response.int32()

    def find_coordinator(self, group):
        self.find_coordinator_begin(group)
        return self.find_coordinator_end()

    def metadata(self, topics=None):
        """Returns {'brokers': {id: (host, port)}, 'controller': id, 'topics': {name: (error,
        leaders)}}, where leaders maps partitions to leader ids. topics=None asks for all topics."""
        names = int32(-1) if topics is None else array(map(string, topics))
        response = self.call(METADATA, 1, names)

        def broker():
            node, host, port = response.int32(), response.string(), response.int32()
            response.string()  # rack
            return node, (host, port)

        def partition():
            _error, index, leader = response.int16(), response.int32(), response.int32()
            response.array(response.int32)  # replicas
            response.array(response.int32)  # in-sync replicas
            return index, leader

        def topic():
            error, name, _is_internal = response.int16(), response.string(), response.int8()
            return name, (error, dict(response.array(partition)))

        brokers = dict(response.array(broker))
        controller = response.int32()
        return {"brokers": brokers, "controller": controller, "topics": dict(response.array(topic))}

    def create_topic_begin(self, name, partitions, timeout_ms=10_000):
        default_replication = int16(-1)
        assignments = configs = array([])
        validate_only = b"\0"
        topic = string(name) + int32(partitions) + default_replication + assignments + configs
        self.send(CREATE_TOPICS, 4, array([topic]) + int32(timeout_ms) + validate_only)

    def create_topic_end(self):
        """Returns Kafka's error code: 0 if the topic was created, 36 if it exists already."""
        response = self.receive()
        response.int32()  # throttle time
        results = response.array(lambda: (response.string(), response.int16(), response.string()))
        _name, error, _message = results[0]
        return error

    def create_topic(self, *args, **kwargs):
        self.create_topic_begin(*args, **kwargs)
        return self.create_topic_end()

    def describe_group_begin(self, group):
        include_operations = b"\0"
        self.send(DESCRIBE_GROUPS, 4, array([string(group)]) + include_operations)

    def describe_group_end(self):
        """Returns (error, state, protocol, members), with one dict per member."""
        response = self.receive()
        response.int32()  # throttle time

        def member():
            return {
                "member_id": response.string(),
                "instance_id": response.string(),
                "client_id": response.string(),
                "host": response.string(),
                "metadata": response.bytes(),
                "assignment": response.bytes(),
            }

        response.int32()  # the number of groups, which is 1
        error, _group, state = response.int16(), response.string(), response.string()
        _protocol_type, protocol = response.string(), response.string()
        return error, state, protocol, response.array(member)

    def describe_group(self, group):
        self.describe_group_begin(group)
        return self.describe_group_end()
