"""One client floods a Kafka listener or the peer port. A Kafka member and an HTTP worker of another
user are the witnesses, and connect from the flood's own address.

Both must be served while the flood goes on, and neither may lose its shard. With ROSTER_FULL=1 the
floods have their full size, and no heartbeat may take a second.
"""

import contextlib
import itertools
import selectors
import socket
import ssl
import struct
import time
import uuid

import pytest

from tests.harness import groups, logins, timing
from tests.harness.wire import METADATA, array, int32, string
from tests.stress import witness

pytestmark = pytest.mark.slow

# All listeners of a node have the same port, on different addresses.
OPEN, SASL, SASL_TLS = "127.0.0.1", "127.0.0.3", "127.0.0.4"
SOURCE = "127.0.0.2"
USER, PASSWORD = "flooder", "the password of the flooder"
CONNECTIONS = 4000 if timing.IS_FULL else 300
FLOOD_S = 6 if timing.IS_FULL else 1
API_VERSIONS = 18
RESET = struct.pack("ii", 1, 0)


class Member(witness.Witness):
    """The only member of a classic group. Before each heartbeat, it calls [before] with its
    connection, its group, its generation and its id."""

    def __init__(self, case, before=None):
        super().__init__(case, SOURCE)
        self.before = before

    def _run(self):
        client = self.case.connect_to(SASL)
        logins.login(client, witness.USER, witness.PASSWORD)
        group = f"witness-{uuid.uuid4()}"
        joined = client.join(group, instance="only", session_ms=witness.SESSION_MS)
        who = group, joined.generation, joined.member
        client.sync(*who, {joined.member: b""}, "only")

        while client.heartbeat(*who, "only") == 0:
            self._note_served()
            self._owner_epoch.value = joined.generation
            time.sleep(witness.PAUSE_S)
            if self.before:
                self.before(client, *who)
        self._lost_leases.value += 1


def keep_sending(streams):
    """[streams] maps each socket to an iterator of the bytes to send. Responses are discarded.
    Yields after each pass over the sockets whether any of them has sent or received."""
    selector, unsent = selectors.DefaultSelector(), {}
    for sock in streams:
        sock.setblocking(False)
        selector.register(sock, selectors.EVENT_READ | selectors.EVENT_WRITE)
    while True:
        has_advanced = False
        for key, events in selector.select(0.1):
            sock = key.fileobj
            try:
                if events & selectors.EVENT_READ and not sock.recv(1 << 20):
                    raise ConnectionResetError
                if events & selectors.EVENT_WRITE:
                    rest = unsent.get(sock) or next(streams[sock])
                    unsent[sock] = rest[sock.send(rest) :]
                has_advanced = True
            except BlockingIOError:
                pass
            except OSError, StopIteration:
                selector.unregister(sock)
        yield has_advanced


def forever(content):
    while True:
        yield memoryview(content)


class Floods(witness.Case):
    def setUp(self):
        super().setUp()
        port = self.ports.base + 1
        listeners = f"PLAINTEXT://{OPEN}:{port},SASL_PLAINTEXT://{SASL}:{port}"
        listeners += f",SASL_SSL://{SASL_TLS}:{port}"
        self.settings = {
            "listeners": listeners,
            "advertised.listeners": listeners,
            "sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN",
            "group.initial.rebalance.delay.ms": 0,
            # Python needs longer to prepare a flood than a faster client would.
            "connections.max.unauthenticated.ms": 600_000,
        }

    def begin_flooded(self):
        self.begin_secured(settings=self.settings)
        self.add_worker_user(USER, PASSWORD)

    def connect_to(self, host):
        client = groups.Client(host, self.cluster.ports[self.node], source=SOURCE)
        # Small buffers keep thousands of connections within the kernel's memory for TCP.
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 32768)
        return client

    def log_in_many(self):
        clients = [self.connect_to(SASL) for _ in range(CONNECTIONS)]
        for client in clients:
            logins.login(client, USER, PASSWORD, logins.PLAIN)
        return clients

    def measure(self, scene, flood, before=None):
        """[flood] is a generator that yields often, and says whether it has made progress."""
        with Member(self, before) as member, self.witness(source=SOURCE) as worker:
            workers = {"member": member, "worker": worker}
            self.assert_served_during(lambda: next(flood), workers, FLOOD_S)
        self.assert_unharmed(worker, scene + ", worker")
        self.assert_unharmed(member, scene + ", member")

    def pipeline(self, clients, key, version, body, count):
        """A flood in which each connection sends one request without end."""
        requests = clients[0].frame(key, version, body) * count
        for client in clients:
            self.addCleanup(client.socket.close)
        return keep_sending({client.socket: forever(requests) for client in clients})

    def test_api_versions_without_a_login(self):
        self.begin_flooded()
        clients = [self.connect_to(SASL) for _ in range(CONNECTIONS)]
        self.measure("ApiVersions", self.pipeline(clients, API_VERSIONS, 0, b"", 2000))
        line = f"unauthenticated_flood listener=SASL_PLAINTEXT client={SOURCE} "
        self.assertIn(line, self.cluster.log(self.node).read_text())

    def test_api_versions_on_a_listener_without_logins(self):
        self.begin_flooded()
        clients = [self.connect_to(OPEN) for _ in range(CONNECTIONS)]
        self.measure("open", self.pipeline(clients, API_VERSIONS, 0, b"", 2000))

    def test_heartbeats_of_another_user(self):
        self.begin_flooded()
        body = string("flooder") + int32(1) + string("nobody")
        self.measure(
            "Heartbeat", self.pipeline(self.log_in_many(), groups.HEARTBEAT, 0, body, 1000)
        )

    def test_metadata_of_another_user(self):
        """Metadata runs as a task, and the member's heartbeat waits behind its own."""
        self.begin_flooded()
        body = array(string(f"topic-{i}") for i in range(2000))
        flood = self.pipeline(self.log_in_many(), METADATA, 1, body, 1)
        self.measure("Metadata", flood, lambda client, *_: client.call(METADATA, 1, array([])))

    def test_commits_of_another_user(self):
        """The member's heartbeat waits behind its own commit."""
        self.begin_flooded()
        row = int32(0) + groups.int64(1) + string("x" * 1000)
        body = string("flooder") + int32(-1) + string("") + groups.int64(-1)
        body += array([string("jobs") + array([row])])
        flood = self.pipeline(self.log_in_many(), groups.OFFSET_COMMIT, 2, body, 32)

        def commit(client, group, generation, member):
            client.commit(group, {("jobs", 0): 1}, generation, member, "only")

        self.measure("OffsetCommit", flood, commit)

    def overtake(self, scene, clients):
        """The witness's user need not wait for all of [clients]."""
        other = self.connect_to(SASL)
        logins.login(other, witness.USER, witness.PASSWORD)
        for client in *clients, other:
            self.addCleanup(client.socket.close)
            client.call(API_VERSIONS, 0, b"")  # so that the node has accepted it
        requests = other.frame(API_VERSIONS, 0, b"") * 1000
        self.assert_overtakes(scene, [client.socket for client in clients], other.socket, requests)

    def test_a_user_overtakes_strangers(self):
        self.begin_flooded()
        self.overtake("strangers", [self.connect_to(SASL) for _ in range(CONNECTIONS)])

    def test_a_user_overtakes_another(self):
        self.begin_flooded()
        self.overtake("another user", self.log_in_many())

    def tiny_records(self):
        """Returns a socket after its TLS handshake, and the parts of a request's beginning in
        records of one byte."""
        sock = self.connect_to(SASL_TLS).socket
        self.addCleanup(sock.close)
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        session = self.context.wrap_bio(incoming, outgoing, server_hostname="localhost")
        while session.version() is None:
            try:
                session.do_handshake()
            except ssl.SSLWantReadError:
                sock.sendall(outgoing.read())
                incoming.write(sock.recv(65536))
        sock.sendall(outgoing.read())

        def encrypt(count):
            for _ in range(count):
                session.write(b"\0")
            return outgoing.read()

        # Encrypting takes longer than the node's reading. So a large part is prepared, and small
        # ones keep the flood going after it.
        session.write(int32(60_000))
        return sock, itertools.chain([encrypt(1800)], (encrypt(20) for _ in range(2900)))

    def test_tiny_tls_records(self):
        self.begin_flooded()
        streams = dict(self.tiny_records() for _ in range(CONNECTIONS // 2))
        self.measure("tiny records", keep_sending(streams))

    def reconnect(self, address, first_bytes):
        """A flood of connections that send [first_bytes]. Each is reset when it is the oldest."""
        socks = []
        self.addCleanup(lambda: [sock.close() for sock in socks])
        while True:
            has_sent = False
            with contextlib.suppress(OSError):
                socks.append(socket.create_connection(address, 0.05, (SOURCE, 0)))
                socks[-1].setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
                socks[-1].sendall(first_bytes)
                has_sent = True
            if len(socks) > CONNECTIONS:
                socks.pop(0).close()
            yield has_sent

    def test_tls_handshakes(self):
        self.begin_flooded()
        hello = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            self.context.wrap_bio(
                ssl.MemoryBIO(), hello, server_hostname="localhost"
            ).do_handshake()
        address = SASL_TLS, self.cluster.ports[self.node]
        self.measure("handshakes", self.reconnect(address, hello.read()))

    def test_unfinished_requests(self):
        """Together they are larger than queued.max.bytes. The member's requests are large, too."""
        self.settings["queued.max.bytes"] = CONNECTIONS * 65536
        self.settings["socket.request.max.bytes"] = 1 << 20  # it may not exceed the other limit
        self.begin_flooded()
        flood = self.reconnect((SASL, self.cluster.ports[self.node]), int32(65536) + bytes(65535))
        topics = array(string(f"{i:0200}") for i in range(2000))
        self.measure("unfinished", flood, lambda client, *_: client.call(METADATA, 1, topics))

    def test_connections(self):
        self.begin_flooded()
        self.measure("connections", self.reconnect((SASL, self.cluster.ports[self.node]), b"\0"))

    def test_connections_to_the_peer_port(self):
        """A single node does not open that port. These three have no listener for the member."""
        self.begin_secured(3)
        flood = self.reconnect(("127.0.0.1", self.cluster.peer_ports[self.node]), b"\0")
        with self.witness(source=SOURCE) as worker:
            self.assert_served_during(lambda: next(flood), {"worker": worker}, FLOOD_S)
        self.assert_unharmed(worker, "peer port")
