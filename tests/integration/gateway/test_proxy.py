"""The endpoints: what passes, what is rewritten, in which order, within which limits, and how each
connection ends."""

import contextlib
import fcntl
import json
import os
import pathlib
import re
import resource
import select
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.request

from tests.harness import apis, logins, wire
from tests.harness.certificates import Authority, read, write
from tests.harness.fake_kafka import (
    HANG_UP,
    HOST,
    NOT_COORDINATOR,
    SILENCE,
    FakeKafka,
    GatewayCluster,
)
from tests.harness.fake_kafka_sasl import token
from tests.harness.metrics import Metrics
from tests.harness.programs import ROSTERD
from tests.harness.timing import wait_until

# server/gateway/proxy/limits.h
AWAITED, FETCH_HELD, PRODUCE_HELD, TAIL_MAX, PIPES = 64, 1 << 16, 1 << 20, 1 << 20, 24
GATHER_S, PIPES_LARGE = 0.1, 2
URGENT = 6  # TC_PRIO_INTERACTIVE
DELETE_RECORDS = 21  # passes unread
FLOOD = 96 << 20  # more than the kernel's buffers take
NOISE = os.urandom(5 << 20)


def is_closed(connection):
    """Waits for the end, and fails if a byte comes before it."""
    try:
        return connection.socket.recv(1) == b""
    except ConnectionError, ssl.SSLError:
        return True


def take(sock, size):
    while size > 0:
        got = len(sock.recv(size))
        assert got > 0, "the connection has ended"
        size -= got


def fill(sockets, most, other):
    """Sends each socket up to [most] zeros, until the node takes no more. Returns how many each has
    taken. Calls on the [other] connection make the node's only thread turn, so a slow node is not
    mistaken for one that has stopped reading."""
    sent, before, zeros = [0] * len(sockets), None, bytes(1 << 16)
    while sent != before:
        before = list(sent)
        for _ in range(16):
            apis.call(other, "Produce", 7, acks=1)
        for i, sock in enumerate(sockets):
            sock.setblocking(False)
            with contextlib.suppress(BlockingIOError, ssl.SSLWantWriteError):
                while sent[i] < most:
                    sent[i] += sock.send(zeros[: most - sent[i]])
            sock.setblocking(True)
    return sent


class Case(unittest.TestCase):
    """One node for all tests of a class. It must end well."""

    KAFKA_PORT, NODE_PORT = 31200, 31210

    @classmethod
    def open(cls, settings, protocol="PLAINTEXT", **kafka):
        cls.kafka = cls.enterClassContext(FakeKafka(2, cls.KAFKA_PORT, **kafka))
        cls.node = cls.enterClassContext(
            GatewayCluster(
                cls.kafka, 1, ROSTERD, cls.NODE_PORT, {"gateway.threads": 2, **settings}, protocol
            )
        )

    @classmethod
    def tearDownClass(cls):
        assert cls.node.kill(1, signal.SIGTERM) == 0, cls.node.tails()

    def setUp(self):
        self.kafka.hooks.clear()
        self.topic = self.kafka.create_topic(self._testMethodName, 1)

    def port(self, broker):
        line = self.node.wait_logged(1, f"endpoint_opened broker={broker} ")[-1]
        return int(re.search(r"port=(\d+)", line)[1])

    def connect(self, broker=1):
        return self.enterContext(wire.Connection("127.0.0.1", self.port(broker)))

    def produce(self, records, acks=1):
        return {
            "acks": acks,
            "topic_data": [
                {
                    "name": self.topic.name,
                    "topic_id": self.topic.id,
                    "partition_data": [{"index": 0, "records": records}],
                }
            ],
        }

    def fetch(self, offset=0):
        return {
            "topics": [
                {
                    "topic": self.topic.name,
                    "topic_id": self.topic.id,
                    "partitions": [{"partition": 0, "fetch_offset": offset}],
                }
            ]
        }

    def records(self, client, version=16, offset=0):
        response = apis.call(client, "Fetch", version, **self.fetch(offset))
        return response["responses"][0]["partitions"][0]["records"]

    def assert_carries(self, client, sizes=(0, 1000, 20_000, 70_000, len(NOISE))):
        for size in sizes:
            for produce, fetch in ((7, 11), (13, 16)):
                offset = len(self.topic.log(0))
                apis.call(client, "Produce", produce, **self.produce(NOISE[:size]))
                self.assertTrue(self.records(client, fetch, offset) == NOISE[:size], size)

    def thread(self, name):
        """The folder in /proc of the node's first thread with this name."""
        return next(
            task
            for task in pathlib.Path(f"/proc/{self.node.pid(1)}/task").iterdir()
            if (task / "comm").read_text().strip() == name
        )

    def hold(self, clients):
        """Lets the broker stall at a request of each client. Returns its calls, and the event
        at which it goes on."""
        calls, goes_on = [], threading.Event()
        self.addCleanup(goes_on.set)
        self.kafka.hooks["ListOffsets"] = lambda call: calls.append(call) or goes_on.wait() and None
        for client in clients:
            apis.send(client, "ListOffsets", 1)
        wait_until(lambda: len(calls) == len(clients), 20, "requests do not pass")
        return calls, goes_on

    def assert_ends_pass_at_once(self, client, other):
        """The end of a frame that waits for the timer takes GATHER_S in every try, so one quick try
        is proof. A call on the [other] connection ends the loop iteration of the node's only
        thread."""

        def is_quick(rest):
            head = client.frame(0, 7, b"\xff\xff\0\0" + bytes(10_000))[4:]  # Produce with acks=0
            began = time.monotonic()
            client.socket.sendall(wire.int32(len(head) + rest) + head)
            take(call.socket, 4 + len(head))
            apis.call(other, "Produce", 7, acks=1)
            client.socket.sendall(bytes(rest))
            take(call.socket, rest)
            return time.monotonic() - began < 0.9 * GATHER_S

        (call,), _ = self.hold([client])
        call.socket.settimeout(client.socket.gettimeout())
        wait_until(
            lambda: is_quick(60_000), 20, "an end that is too short to gather waits for the timer"
        )
        wait_until(lambda: is_quick(100_000), 20, "a gathered end waits for the timer")

    def assert_closed(self, client, *phrases):
        self.assertTrue(is_closed(client))
        self.node.wait_logged(1, *phrases)

    def assert_reset(self, broker):
        """Reads below TLS, since Python's ssl takes a reset for an orderly end."""
        with self.assertRaises(ConnectionResetError):
            client = self.connect(broker)
            while socket.socket.recv(client.socket, 4096):
                pass


class Plain(Case):
    @classmethod
    def setUpClass(cls):
        cls.open(
            {
                "socket.request.max.bytes": 64 << 20,
                "gateway.ports": "31221-31223",
                "gateway.threads": 1,
                "gateway.topic.drop.delay.ms": 100,
            }
        )
        cls.other_pipes = cls.pipes()

    @classmethod
    def pipes(cls):
        found = set()
        for fd in pathlib.Path(f"/proc/{cls.node.pid(1)}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                found.add(os.readlink(fd))
        return {name for name in found if name.startswith("pipe:")}

    def large_pipes(self):
        found = set()
        for fd in pathlib.Path(f"/proc/{self.node.pid(1)}/fd").iterdir():
            with contextlib.suppress(OSError):  # it is closed, or no pipe
                if os.readlink(fd).startswith("pipe:"):
                    end = os.open(fd, os.O_RDONLY | os.O_NONBLOCK)
                    if fcntl.fcntl(end, fcntl.F_GETPIPE_SZ) == 1 << 20:
                        found.add(os.fstat(end).st_ino)
                    os.close(end)
        return len(found)

    def test_records_pass_unchanged_and_through_pipes(self):
        self.assert_carries(self.connect())
        readers = [self.connect() for _ in range(PIPES + 2)]

        # Readers that stall hold up their brokers and take all pipes. Others go on.
        calls, _ = self.hold(readers)
        for call in calls:
            call.socket.sendall(wire.int32(1 << 30) + wire.int32(call.correlation_id))
        self.assertLess(max(fill([call.socket for call in calls], FLOOD, self.connect())), FLOOD)
        self.assertEqual(len(self.pipes() - self.other_pipes), PIPES)
        self.assertEqual(self.large_pipes(), PIPES_LARGE)
        self.assert_carries(self.connect(), [1 << 20])
        for reader in readers:
            reader.socket.close()
        wait_until(lambda: len(self.pipes() - self.other_pipes) < PIPES, 20, "full pipes are kept")
        wait_until(lambda: self.large_pipes() == 0, 20, "large pipes are kept")
        self.assert_carries(self.connect(), [1 << 20])  # and nobody gets what was left in a pipe
        self.assertGreater(self.large_pipes(), 0)

    def test_a_long_frame_is_coalesced_but_not_for_ever(self):
        def sleeps():
            status = (self.thread("records") / "status").read_text()
            return int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", status, re.M)[1])

        client = self.connect()
        (call,), _ = self.hold([client])
        call.socket.settimeout(client.socket.gettimeout())
        request = wire.int32(32 << 20) + client.frame(0, 7, b"\xff\xff\0\1")[4:]
        response = wire.int32(32 << 20) + wire.int32(call.correlation_id)
        for head, sender, reader in (
            (request, client.socket, call.socket),
            (response, call.socket, client.socket),
        ):
            sender.sendall(head)
            take(reader, len(head))
            before, began = sleeps(), time.monotonic()
            for _ in range(100):
                sender.sendall(bytes(1000))
                time.sleep(0.0005)  # the thread would have time to fall asleep
            take(reader, 100 * 1000)
            self.assertLess(sleeps() - before, 20 + 4 * (time.monotonic() - began) / GATHER_S)

    def test_the_end_of_a_long_frame_passes_at_once(self):
        self.assert_ends_pass_at_once(self.connect(), self.connect())

    def test_the_loop_comes_before_the_records(self):
        def metric(name, key):
            found = re.search(rf"^{key} *: *(\d+)", (self.thread(name) / "sched").read_text(), re.M)
            return int(found[1]) if found else self.skipTest(f"the kernel does not show {key}")

        self.assert_carries(self.connect(), [10])  # the thread has begun
        self.assertLess(metric("rosterd", "prio"), metric("records", "prio"))
        if tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 12):
            self.assertLess(metric("rosterd", "se.slice"), metric("records", "se.slice"))

    def test_a_broker_that_stalls_blocks_the_producer(self):
        client = self.connect()
        _, goes_on = self.hold([client])
        frame = client.frame(0, 7, apis.APIS[0].encode_request(7, self.produce(b""))[:-4])
        size = (64 << 20) - len(frame)
        client.socket.sendall(wire.int32(64 << 20) + frame[4:] + wire.int32(size))
        (sent,) = fill([client.socket], size, self.connect())
        goes_on.set()
        self.assertLess(sent, size)
        client.socket.sendall(bytes(size - sent))
        apis.receive(client, "ListOffsets", 1)
        apis.receive(client, "Produce", 7)
        self.assertEqual(len(self.topic.log(0)[0]), size)
        client.socket.sendall(wire.int32((64 << 20) + 1))
        self.assert_closed(client, "endpoint_connection_closed", "socket.request.max.bytes")

    def moved(self, name, version, size=0, is_torn=False):
        """Returns the NodeEndpoints that the client gets of a response that has [size] bytes."""

        def response(call, padding):
            brokers = [{"node_id": i, "host": HOST, "port": 7, "rack": "a"} for i in (2, 99)]
            topic = (
                {
                    "partitions": [
                        {
                            "records": NOISE[:padding],
                            "aborted_transactions": [{}],
                            "current_leader": {"leader_id": 2},
                        },
                        {},
                    ]
                }
                if name == "Fetch"
                else {
                    "partition_responses": [
                        {"error_message": "x" * padding, "current_leader": {"leader_id": 2}}
                    ]
                }
            )
            return call.frame({"responses": [topic], "node_endpoints": brokers})

        def respond(call):
            frame = response(call, 2 * size + 4 - len(response(call, size)) if size else 0)
            self.assertTrue(size in (0, len(frame) - 4))
            for part in [frame[i : i + 1] for i in range(len(frame))] if is_torn else [frame]:
                call.socket.sendall(part)
            return SILENCE

        self.kafka.hooks[name] = respond
        client = self.connect()
        apis.send(client, name, version, **(self.fetch() if name == "Fetch" else self.produce(b"")))
        reader = client.receive(True)
        self.assertNotIn(HOST.encode(), reader.data)
        found = apis.APIS[name].decode_response(version, reader)["node_endpoints"]
        self.assertEqual(reader.at, len(reader.data))
        return found

    def test_node_endpoints_name_the_gateway_or_nobody(self):
        ours = [{"node_id": 2, "host": "127.0.0.1", "port": self.port(2), "rack": "a"}]
        for name, version in (("Produce", 10), ("Produce", 13), ("Fetch", 16), ("Fetch", 18)):
            held = FETCH_HELD if name == "Fetch" else PRODUCE_HELD
            with self.subTest(f"{name} {version}"):
                self.assertEqual(self.moved(name, version, is_torn=True), ours)
                self.assertEqual(self.moved(name, version, held), ours)
                self.assertEqual(self.moved(name, version, held + 1), [])
                self.assertEqual(self.moved(name, version, 3 << 20), [])

    def test_responses_keep_their_order(self):
        client = self.connect()
        calls = [
            ("Produce", 9, self.produce(b"a", acks=0)),
            ("Fetch", 16, self.fetch()),
            ("Metadata", 12, {"topics": []}),
            ("Produce", 3, self.produce(b"b", acks=0)),
            ("Heartbeat", 4, {"group_id": "g"}),
            ("Produce", 13, self.produce(b"c")),
        ] * 10
        frames = []
        for name, version, request in calls:
            api = apis.APIS[name]
            frames.append(
                client.frame(
                    api.key, version, api.encode_request(version, request), api.is_flexible(version)
                )
            )
            if request.get("acks") == 0:
                client.awaited.pop()
        client.socket.sendall(b"".join(frames))
        client.socket.shutdown(socket.SHUT_WR)  # the responses come all the same
        responses = [
            apis.receive(client, name, version)
            for name, version, request in calls
            if request.get("acks") != 0
        ]
        self.assertTrue(is_closed(client))
        self.assertEqual(b"".join(self.topic.log(0)), b"abc" * 10)
        self.assertEqual({broker["host"] for broker in responses[1]["brokers"]}, {"127.0.0.1"})
        self.assertEqual(responses[2]["error_code"], NOT_COORDINATOR)
        self.assertEqual(self.kafka.calls("Heartbeat"), [])

    def test_only_so_many_requests_wait_for_responses(self):
        client, seen = self.connect(), []
        self.kafka.hooks["Fetch"] = lambda call: seen.append(call) or SILENCE
        for _ in range(AWAITED + 2):
            apis.send(client, "Fetch", 11)
        for responded in range(2):
            wait_until(lambda: len(seen) >= AWAITED + responded, 20, "requests do not pass")
            apis.call(self.connect(), "ListOffsets", 1)  # by now a further one would have come
            self.assertEqual(len(seen), AWAITED + responded)
            seen[responded].socket.sendall(seen[responded].frame({}))
            apis.receive(client, "Fetch", 11)

    def test_what_has_no_route_does_not_pass(self):
        for key, version in ((1, 19), (76, 0)):
            client = self.connect()
            client.send(key, version, b"", True)
            self.assert_closed(client, f"does not support API {key} version {version}")
            self.assertNotIn(version, [call.version for call in self.kafka.calls(key)])

    def test_a_wrong_response_closes_the_connection(self):
        def long_response(call, tail):
            body = apis.APIS[1].encode_response(
                16, {"responses": [{"partitions": [{"records": NOISE[:FETCH_HELD]}]}]}
            )
            return call.frame(body[:-1] + wire.tags([(5, bytes(tail - 5))]))

        for is_good, frame in (
            (False, lambda call: wire.int32(4) + wire.int32(call.correlation_id + 1)),
            (False, lambda call: call.frame(b"\xff" * 100)),
            (False, lambda call: call.frame(b"\xff" * 100_000)),
            (False, lambda call: call.frame({})[:-1]),
            (True, lambda call: long_response(call, TAIL_MAX)),
            (False, lambda call: long_response(call, TAIL_MAX + 1)),
        ):

            def respond(call, frame=frame):
                call.socket.sendall(frame(call))
                return HANG_UP

            self.kafka.hooks["Fetch"] = respond
            with contextlib.nullcontext() if is_good else self.assertRaises(wire.WireError):
                apis.call(self.connect(), "Fetch", 16)
        self.node.wait_logged(1, "upstream_error kind=protocol", "the oldest request")

    def test_brokers_come_move_die_and_go(self):
        with socket.create_server(("127.0.0.1", max(self.port(1), self.port(2)) + 1)):
            broker = self.kafka.add_broker(3)
            self.node.wait_logged(1, "ERROR endpoint_port_failed broker=3", "in use")
        client = self.connect(3)
        apis.call(client, "ListOffsets", 1)

        old = broker.listener
        broker.port += 1
        broker.start()
        self.assert_closed(client, "endpoint_redirected broker=3")
        old.shutdown(socket.SHUT_RDWR)
        client = self.connect(3)
        apis.call(client, "ListOffsets", 1)

        broker.stop()
        self.assertTrue(is_closed(client))
        self.assert_reset(3)

        for count, host in enumerate(("no..name", broker.host), 2):
            broker.host = host
            wait_until(
                lambda n=count: len(self.node.logged(1, "endpoint_redirected broker=3")) == n,
                20,
                "the node does not notice the new host",
            )
            self.assert_reset(3)

        # The next broker gets its port, and none of its connections.
        broker.start()
        client = self.connect(3)
        apis.call(client, "ListOffsets", 1)
        self.kafka.listed.remove(3)
        self.kafka.add_broker(5)
        self.assert_closed(client, "endpoint_closed broker=3")
        self.assertEqual(self.port(5), self.port(3))
        apis.call(self.connect(5), "ListOffsets", 1, replica_id=55)
        self.assertIn(
            5,
            [
                call.broker.id
                for call in self.kafka.calls("ListOffsets")
                if call.request["replica_id"] == 55
            ],
        )


class Limited(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31270

    @classmethod
    def setUpClass(cls):
        cls.open(
            {
                "gateway.max.connections": 5,
                "gateway.max.connections.per.ip": 3,
                "queued.max.bytes": 2 << 20,
                "socket.request.max.bytes": 2 << 20,
            }
        )

    @classmethod
    def tearDownClass(cls):
        """A node that stops lets the responses come that are due, and passes nothing more."""
        port, seen = Case.port(cls, 2), []
        cls.kafka.hooks["Fetch"] = lambda call: seen.append(call) or SILENCE
        with wire.Connection("127.0.0.1", port) as client:
            apis.send(client, "Fetch", 11)
            wait_until(lambda: seen, 20, "the request does not pass")
            cls.node.processes[1].send_signal(signal.SIGTERM)
            wait_until(
                lambda: socket.socket().connect_ex(("127.0.0.1", port)), 20, "the port stays open"
            )
            seen[0].socket.sendall(seen[0].frame({}))
            apis.receive(client, "Fetch", 11)
            assert is_closed(client)
        assert cls.node.processes[1].wait() == 0, cls.node.tails()

    def is_served_from(self, address):
        client = self.enterContext(wire.Connection.__new__(wire.Connection))
        client.socket = socket.create_connection(("127.0.0.1", self.port(1)), None, (address, 0))
        client.socket.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))
        return not is_closed(client)

    def test_connections(self):
        served = [self.is_served_from(f"127.0.0.{i}") for i in (5, 5, 5, 5, 6, 6, 7)]
        self.assertEqual(served, [True, True, True, False, True, True, False])
        self.node.wait_logged(1, "endpoint_connection_rejected client=127.0.0.5", '.per.ip"')
        self.node.wait_logged(1, "client=127.0.0.7", 'limit="gateway.max.connections"')
        self.doCleanups()
        wait_until(lambda: self.is_served_from("127.0.0.5"), 20, "closed connections still count")

    def test_the_connection_that_holds_most_memory_is_closed(self):
        wait_until(
            lambda: not Metrics(self.node, 1)("roster_gateway_proxy_connections"),
            20,
            self.node.tails,
        )
        small, large = self.connect(), self.connect()
        frame = small.frame(3, 1, wire.int32(0) + bytes(1000))
        small.socket.sendall(frame[:-1])
        with contextlib.suppress(ConnectionError):  # Its buffer may be too large before the end.
            large.socket.sendall(struct.pack(">ihhi", 2 << 20, 3, 1, 1) + bytes((2 << 20) - 9))
        self.assert_closed(large, "endpoint_connection_closed", "queued.max.bytes")
        small.socket.sendall(frame[-1:])
        small.receive()


class IdleTimeout(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31270

    @classmethod
    def setUpClass(cls):
        cls.open({"connections.max.idle.ms": 300, "log.level": "debug"})

    def test_an_idle_connection_is_closed_unless_it_awaits_a_response(self):
        def request():  # a stall may let the connection idle before its request
            client = self.connect()
            apis.send(client, "Fetch", 11)
            wait_until(
                lambda: seen or select.select([client.socket], [], [], 0)[0], 20, "nothing passes"
            )
            return seen and client

        seen = []
        self.kafka.hooks["Fetch"] = lambda call: seen.append(call) or SILENCE
        waiting = wait_until(request, 20, "the request does not pass")
        self.assert_closed(self.connect(), "endpoint_connection_closed", "idle for")
        seen[0].socket.sendall(seen[0].frame({}))
        apis.receive(waiting, "Fetch", 11)


class ShortIdleTimeout(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31270

    @classmethod
    def setUpClass(cls):
        cls.open({"connections.max.idle.ms": 100})  # the least that is allowed

    def test_a_sender_whose_bytes_are_coalesced_is_not_idle(self):
        def stays_open():  # a stall may let the connection idle
            with contextlib.suppress(ConnectionError):
                client = self.connect()
                head = client.frame(0, 7, b"\xff\xff\0\0")[4:]  # with acks=0 it awaits no response
                client.socket.sendall(wire.int32(32 << 20) + head)
                began = time.monotonic()
                while time.monotonic() - began < 2 * GATHER_S:
                    client.socket.sendall(bytes(100))
                    time.sleep(0.005)
                return not select.select([client.socket], [], [], 0)[0]

        wait_until(stays_open, 10, "a slow sender is closed")


class RequestTimeout(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31270

    @classmethod
    def setUpClass(cls):
        cls.open({"gateway.request.timeout.ms": 300})

    def test_an_intercepted_request_has_a_deadline_and_records_have_none(self):
        reader, client, seen = self.connect(), self.connect(), []
        self.kafka.hooks["Fetch"] = lambda call: seen.append(call) or SILENCE
        apis.send(reader, "Fetch", 11)
        wait_until(lambda: seen, 20, "the request does not pass")
        self.kafka.hooks["DescribeCluster"] = lambda call: (
            call.socket.sendall(call.frame({})[:-1]) or SILENCE
        )
        apis.send(client, "DescribeCluster", 0)
        self.assert_closed(client, "upstream_error kind=timeout")
        seen[0].socket.sendall(seen[0].frame({}))
        apis.receive(reader, "Fetch", 11)


class FewFiles(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31270

    @classmethod
    def setUpClass(cls):
        """The node must open no file of its own meanwhile, so it refreshes only once."""
        cls.open({"gateway.refresh.interval.ms": 3_600_000, "gateway.threads": 1})

    def allow_files(self, more):
        """Lets the node open so many more files. A new one gets the lowest number that is free.
        With 0, it cannot reuse the number of a file that it closes later either."""
        pid = self.node.pid(1)
        taken = set(map(int, os.listdir(f"/proc/{pid}/fd")))
        free = [fd for fd in range(len(taken) + more + 1) if fd not in taken]
        most = resource.prlimit(pid, resource.RLIMIT_NOFILE)[1]
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (free[more] if more else 3, most))

    def test_without_open_files_newcomers_are_rejected_and_records_are_copied(self):
        def is_rejected(files):  # the node may just have closed a connection of its own
            self.allow_files(files)
            try:
                client = self.connect()
                apis.send(client, "ListOffsets", 1)
            except ConnectionError:  # the node was quicker than this thread
                return True
            return select.select([client.socket], [], [], 2)[0] and is_closed(client)

        def await_rejection(files, *logged):
            wait_until(
                lambda: is_rejected(files) and self.node.logged(1, *logged), 20, self.node.tails
            )

        member = self.connect()
        apis.call(member, "ListOffsets", 1)
        await_rejection(1, "endpoint_connection_rejected", "the open file limit")
        await_rejection(0, "accept_failed", "open files")
        self.assert_carries(member, [1 << 20])
        self.allow_files(1000)
        self.assert_carries(self.connect(), [10])


class Secured(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31330
    UNAUTHENTICATED = 4

    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.ca, cls.audit = Authority(directory), pathlib.Path(directory, "audit")
        cls.own, cls.brokers = cls.ca.node(), cls.ca.node("broker", hosts=(HOST,))
        cls.open(
            {
                **cls.own.settings(),
                "gateway.security.protocol": "SASL_SSL",
                "gateway.ssl.truststore.location": cls.ca.ca,
                "gateway.sasl.username": "gateway",
                "gateway.sasl.password": "g",
                "ssl.reload.interval.ms": 50,
                "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,OAUTHBEARER",
                "max.connections.unauthenticated": cls.UNAUTHENTICATED,
                "sasl.server.max.receive.size": 1000,
                "audit.log.file": cls.audit,
                "gateway.threads": 1,
                "socket.request.max.bytes": FLOOD,
            },
            "SASL_SSL",
            certificate=cls.brokers,
            users={"gateway": "g", "ann": "a", "bob": "b"},
        )

    def connect(self, broker=1):
        client = super().connect(broker)
        client.socket = self.ca.context().wrap_socket(client.socket, server_hostname="localhost")
        return client

    def logged_in(self, mechanism=logins.SHA_256, version=1):
        client = self.connect()
        secret = token("ann", "a") if mechanism == logins.OAUTHBEARER else "a"
        logins.login(client, "ann", secret, mechanism, version)
        return client

    def test_logins_pass_and_records_after_them(self):
        self.kafka.lifetime_ms = 3_600_000
        for mechanism in (logins.PLAIN, logins.SHA_256, logins.OAUTHBEARER):
            for version in (0, 1):
                client = self.logged_in(mechanism, version)
                self.assertEqual(apis.call(client, "Heartbeat", 4)["error_code"], NOT_COORDINATOR)
        logins.login(client, "ann", "a")  # once more, on the same connection
        self.assert_carries(client)
        self.assertEqual({call.user for call in self.kafka.calls("Produce")}, {"ann"})

    def test_a_side_that_stalls_blocks_the_other_when_bytes_are_copied(self):
        client, other = self.logged_in(), self.logged_in()
        (call,), _ = self.hold([client])
        call.socket.sendall(wire.int32(1 << 30) + wire.int32(call.correlation_id))
        client.socket.sendall(struct.pack(">ihhi", FLOOD, DELETE_RECORDS, 0, 1))
        self.assertLess(max(fill([call.socket, client.socket], FLOOD - 8, other)), FLOOD - 8)
        call.socket.shutdown(socket.SHUT_RDWR)

    def test_the_end_of_a_long_frame_passes_at_once(self):
        self.assert_ends_pass_at_once(self.logged_in(), self.logged_in())

    def test_logins_are_in_the_audit_log(self):
        def audited():
            events = map(json.loads, self.audit.read_text().split("\n")[:-1])
            return {
                (e["user"]["name"], e["auth_protocol"], e["status"], e["src_endpoint"]["ip"])
                for e in events
                if "auth_protocol" in e
            }

        logins.login(self.connect(), "bob", "b", logins.PLAIN)
        with self.assertRaises(logins.Rejected):
            logins.login(self.connect(), "bob", "wrong", logins.SHA_256)
        with self.assertRaises((logins.Rejected, OSError)):  # the broker rejects by closing
            logins.login(self.connect(), "eve", "wrong", logins.PLAIN, 0)
        Case.connect(self).socket.sendall(b"\x16\x03\x01\x00\x04\x01\x00\x00\x00")
        wanted = {
            (*event, "127.0.0.1")
            for event in (
                ("kafka:bob", "PLAIN", "Success"),
                ("bob", "SCRAM-SHA-256", "Failure"),
                ("eve", "PLAIN", "Failure"),
                ("ANONYMOUS", "TLS", "Failure"),
            )
        }
        wait_until(lambda: wanted <= audited(), 20, audited)

    def test_a_login_that_shows_no_user_is_rejected(self):
        self.kafka.hooks["SaslAuthenticate"] = lambda call: (
            {} if b"opaque" in call.request["auth_bytes"] else None
        )
        with self.assertRaises(OSError):
            logins.login(self.connect(), "ann", "opaque", logins.OAUTHBEARER)
        self.node.wait_logged(1, "endpoint_login_rejected", "why=user-name-unknown")

    def test_the_node_returns_nothing_after_the_end_of_a_session(self):
        def is_rejected():
            try:
                return not apis.call(client, "Heartbeat", 4)
            except OSError:
                return True

        self.kafka.hooks["SaslAuthenticate"] = lambda call: (
            {**self.kafka.respond(call), "session_lifetime_ms": 1}
            if b"\0ann" in call.request["auth_bytes"]
            else None
        )
        client = self.logged_in(logins.PLAIN)
        wait_until(is_rejected, 20, "the session has no end")

    def test_nothing_but_api_versions_gets_a_response_without_a_login(self):
        client = self.connect()
        self.assertEqual(apis.call(client, "ApiVersions", 3)["error_code"], 0)
        apis.send(client, "Heartbeat", 4)
        self.assert_closed(client, "endpoint_login_rejected", "why=no-login")

        # This broker leaves the connection open, where a real one closes it soon.
        self.kafka.hooks["SaslAuthenticate"] = lambda call: (
            {"error_code": 58} if b"ann" in call.request["auth_bytes"] else None
        )
        client = self.connect()
        with self.assertRaises(logins.Rejected):
            logins.login(client, "ann", "a", logins.PLAIN)
        client.send(DELETE_RECORDS, 0, b"")
        self.assert_closed(client, 'user="ann" why=broker')
        self.assertEqual(self.kafka.calls(DELETE_RECORDS), [])

        client = self.connect()
        self.assertEqual(
            logins.handshake(client, "GSSAPI"), (33, ["SCRAM-SHA-256", "PLAIN", "OAUTHBEARER"])
        )
        client = self.connect()
        client.call(18, 0, bytes(1000 - 10 - len(client.client_id)))
        client.socket.sendall(wire.int32(1001))
        self.assert_closed(client, "exceeds sasl.server.max.receive.size")

    def test_a_broker_must_have_a_certificate_for_its_host(self):
        self.port(1)  # the node must first have seen the brokers
        good, self.kafka.tls = self.kafka.tls, ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.kafka.tls.load_cert_chain(self.own.pem)
        try:
            self.assert_reset(1)
        finally:
            self.kafka.tls = good
        self.node.wait_logged(1, "upstream_error kind=tls", "mismatch")

    def test_a_renewed_certificate_reaches_new_connections(self):
        old, renewed = self.logged_in(), self.ca.node("renewed")
        write(self.own.pem + ".new", read(renewed.pem))
        os.rename(self.own.pem + ".new", self.own.pem)

        def is_shown():
            with self.connect() as client:
                return client.socket.getpeercert(True) == renewed.der()

        wait_until(is_shown, 20, "the old certificate stays")
        self.assert_carries(old, [10])

    def test_unauthenticated_connections_are_evicted(self):
        member = self.logged_in()
        other = self.enterContext(wire.Connection.__new__(wire.Connection))
        other.socket = socket.create_connection(("127.0.0.1", self.port(1)), 20, ("127.0.0.9", 0))
        flood = [Case.connect(self) for _ in range(self.UNAUTHENTICATED)]
        self.assert_closed(flood[0], "client=127.0.0.1 ", "evicted because")
        self.logged_in()
        self.ca.context().wrap_socket(other.socket, server_hostname="localhost").close()
        self.assert_carries(member, [10])


class UserLimit(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31270

    @classmethod
    def setUpClass(cls):
        cls.open(
            {
                "gateway.security.protocol": "SASL_PLAINTEXT",
                "gateway.sasl.username": "gateway",
                "gateway.sasl.password": "g",
                "max.connections.per.user": 2,
            },
            "SASL_PLAINTEXT",
            users={"gateway": "g", "ann": "a", "bob": "b"},
        )

    def is_served(self, client, user):
        with contextlib.suppress(wire.WireError, ConnectionError):
            logins.login(client, user, user[0])
            return apis.call(client, "Heartbeat", 4)["error_code"] == NOT_COORDINATOR
        return False

    def test_a_user_has_so_many_connections_on_the_listener_and_all_endpoints(self):
        self.kafka.lifetime_ms = 3_600_000
        first = self.connect(1)
        self.assertTrue(self.is_served(first, "ann"))
        self.assertTrue(self.is_served(first, "ann"))  # a renewal
        listener = self.enterContext(self.node.connect(1))
        logins.login(listener, "ann", "a")
        apis.call(listener, "Heartbeat", 4)
        self.assertFalse(self.is_served(self.connect(2), "ann"))
        self.node.wait_logged(
            1, 'limit key=max.connections.per.user effect=closed user="kafka:ann"'
        )
        self.assertTrue(self.is_served(self.connect(2), "bob"))
        first.socket.close()
        wait_until(
            lambda: self.is_served(self.connect(2), "ann"), 20, "a closed connection still counts"
        )


class RateLimit(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31270

    @classmethod
    def setUpClass(cls):
        cls.open({})

    is_served_from = Limited.is_served_from

    def test_the_connection_rate_of_an_address_holds(self):
        quota = json.dumps({"ip": "127.0.0.5", "connection_creation_rate": 1}).encode()
        urllib.request.urlopen(
            urllib.request.Request(
                f"http://127.0.0.1:{self.node.admin_ports[1]}/v1/quotas",
                quota,
                {"Content-Type": "application/json"},
                method="PATCH",
            )
        ).close()
        self.assertTrue(self.is_served_from("127.0.0.5"))
        wait_until(lambda: not self.is_served_from("127.0.0.5"), 20, "the quota does not hold")
        self.assertTrue(self.is_served_from("127.0.0.6"))
        self.node.wait_logged(1, "client=127.0.0.5", 'limit="connection_creation_rate"')


class LoginTimeout(Case):
    KAFKA_PORT, NODE_PORT = 31200, 31270

    @classmethod
    def setUpClass(cls):
        cls.open(
            {
                "gateway.security.protocol": "SASL_PLAINTEXT",
                "gateway.sasl.username": "gateway",
                "gateway.sasl.password": "g",
                "connections.max.unauthenticated.ms": 300,
            },
            "SASL_PLAINTEXT",
            users={"gateway": "g", "ann": "a"},
        )

    def test_only_unauthenticated_connections_have_a_deadline(self):
        def logged_in():  # a stall may let the login miss the deadline
            with contextlib.suppress(OSError):
                logins.login(client := self.connect(), "ann", "a")
                apis.call(client, "ListOffsets", 1)
                return client

        member = wait_until(logged_in, 20, "nobody can log in")
        self.assert_closed(self.connect(), "connections.max.unauthenticated.ms")
        self.assert_carries(member, [10])


class ThreeNodes(unittest.TestCase):
    def test_all_but_records_go_first_in_the_queue_of_the_host(self):
        def priorities(end, port):
            listed = subprocess.check_output(
                ["ss", "-tn", "--tos", "state", "established", end, f"127.0.0.1:{port}"], text=True
            )
            return {int(found, 0) for found in re.findall(r"class_id:(\w+)", listed)}

        kafka = self.enterContext(FakeKafka(1, 31200))
        cluster = self.enterContext(GatewayCluster(kafka, 3, ROSTERD, 31270))
        cluster.wait_logged(1, "endpoint_opened broker=1 ")
        for port in cluster.ports[1], cluster.admin_ports[1]:

            def is_urgent():  # the node closes a connection that is silent for long
                self.enterContext(socket.create_connection(("127.0.0.1", port)))
                return URGENT in priorities("src", port)

            wait_until(is_urgent, 20, f"the connections of port {port} are not urgent")
        for end in "src", "dst":
            wait_until(
                lambda: priorities(end, 31270 + 50 + 1) == {URGENT}, 20, "peers are not urgent"
            )
        with wire.Connection("127.0.0.1", cluster.first_ports[1]) as client:
            apis.call(client, "Produce", 7, acks=1)
            self.assertEqual(priorities("src", cluster.first_ports[1]), {0})
        for i in cluster.ids:
            cluster.kill(i)

    def test_another_node_is_named_when_a_port_is_taken_or_a_node_stops(self):
        def hosts(requested):
            """The nodes that [asked] names for the new brokers; None: it does not name all yet."""
            with cluster.connect(requested) as client:
                audited = apis.call(client, "Metadata", 12, topics=[])["brokers"]
            found = [
                i
                for broker in audited
                for i, first in cluster.first_ports.items()
                if broker["node_id"] in new and 0 <= broker["port"] - first < GatewayCluster.SLOTS
            ]
            return set(found) if len(found) == len(new) else None

        kafka, new, seen = self.enterContext(FakeKafka(1, 31200)), range(2, 7), []
        settings = {
            "shutdown.timeout.ms": 600_000,
            "raft.election.timeout.ms": 300,
        }  # the leader may change
        cluster = self.enterContext(GatewayCluster(kafka, 3, ROSTERD, 31270, settings))
        leader = cluster.wait_leader()
        crowded, third = (i for i in cluster.ids if i != leader)
        cluster.wait_logged(leader, "endpoint_opened broker=1 ")
        for broker in new:
            port = cluster.first_ports[crowded] + broker - 1
            self.enterContext(socket.create_server(("127.0.0.1", port)))
            kafka.add_broker(broker)
        wait_until(lambda: all(hosts(i) == {leader, third} for i in cluster.ids), 20, cluster.tails)

        # A request keeps the leader from ending, so the others still hear it.
        kafka.hooks["Fetch"] = lambda call: seen.append(call) or SILENCE
        with wire.Connection("127.0.0.1", cluster.first_ports[leader]) as client:
            apis.send(client, "Fetch", 11)
            wait_until(lambda: seen, 20, "the request does not pass")
            cluster.processes[leader].send_signal(signal.SIGTERM)
            wait_until(lambda: hosts(crowded) == hosts(third) == {third}, 20, cluster.tails)
            seen[0].socket.sendall(seen[0].frame({}))
            apis.receive(client, "Fetch", 11)
        self.assertEqual(cluster.processes[leader].wait(), 0, cluster.tails())
        cluster.restart(leader)
        wait_until(lambda: hosts(third) == {leader, third}, 20, cluster.tails)
        for i in cluster.ids:  # in an orderly end the last leader would wait for a successor
            cluster.kill(i)
