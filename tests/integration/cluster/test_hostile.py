"""Hostile bytes against a cluster, guarantee 8 and N1 (trusted messages): mutated requests of real
members go to the leader, and unauthenticated clients connect to the peer port. Every node
survives, other clients are served, replicas stay equal, and the sanitizer finds no leak when the
nodes end.

Mutations of every message in every version (tests/compatibility/golden) go to a single node.
ROSTER_FRAMES is their number (default 20,000), and the cluster gets half as many. ROSTER_SEED is
the seed. A thorough run has a million frames.
"""

import contextlib
import os
import random
import select
import socket
import struct
import threading
import time

import pytest

from tests.harness import base, groups, timing
from tests.harness.programs import ROOT

FRAMES = int(os.environ.get("ROSTER_FRAMES", "20000"))
SEED = int(os.environ.get("ROSTER_SEED", "1"))
GOLDEN, API_DEF = ROOT / "tests/compatibility/golden", ROOT / "rpc/kafka/api.def"
CONNECTIONS = 100
BATCH = 50  # frames between two checks that others are served
HEARTBEAT_S_MAX = 3.0  # a response that takes longer counts as none
GROWTH_KIB = 48 << 10


@pytest.fixture(autouse=True)
def small_quarantine(monkeypatch):
    """AddressSanitizer keeps freed memory, by default 256 MiB of it. That would look like
    growth."""
    monkeypatch.setenv("ASAN_OPTIONS", os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=8")


class Recorder(groups.Client):
    """Remembers the requests that it sends. Mutations of these get further into the server than
    random bytes."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.frames = []

    def send(self, api_key, version, body):
        header = struct.pack(">hhi", api_key, version, self.correlation_id + 1)
        self.frames.append(header + groups.string(self.client_id) + body)
        super().send(api_key, version, body)


def record(cluster):
    """Sends the requests of two members and of an operator, with ids and groups that exist."""
    client = Recorder("127.0.0.1", cluster.ports[cluster.wait_leader()])
    for name in ("g", "h"):
        first = client.join(name)
        joined = client.join(name, first.member)
        client.sync(
            name,
            joined.generation,
            joined.member,
            {joined.member: groups.assignment([("jobs", 0)])},
        )
        client.heartbeat(name, joined.generation, joined.member)
        client.commit(name, {("jobs", 0): 7}, joined.generation, joined.member)
        static = client.join(f"static-{name}", instance="i")
        client.heartbeat(f"static-{name}", static.generation, static.member, "i")
    client.commit("simple", {("jobs", p): p for p in range(4)})
    client.fetch("g")
    client.leave("h", [("m", None), ("", "i")])
    client.describe_group("g")
    client.list_groups()
    client.delete_groups(["simple", "none"])
    client.create_topic("more", 3)
    client.delete_topics(["more"])
    client.latest("jobs", 0)
    client.find_coordinator("g")
    client.metadata(["jobs"])
    client.api_versions()
    client.socket.close()
    return client.frames


def apis():
    """{beginning of the message's name: (key, first flexible version)}"""
    found = {}
    for line in API_DEF.read_text().splitlines():
        if line.startswith("API("):
            key, _, prefix, _, _, flexible, _ = [x.strip() for x in line[4:-1].split(",")]
            found[prefix] = int(key), 128 if flexible == "NEVER" else int(flexible)
    return found


def golden_frames():
    """The content of a correct request frame for each golden body."""
    frames = []
    known = apis()
    for path in sorted(GOLDEN.glob("*.hex")):
        for line in path.read_text().splitlines():
            fields = line.split(" ")
            name = fields[0].removesuffix("_request")
            if line.startswith("{") or name == fields[0] or name not in known:
                continue
            key, flexible = known[name]
            version = int(fields[1])
            head = struct.pack(">hhih", key, version, 7, 6) + b"client"
            head += b"\0" if version >= flexible else b""
            frames.append(head + bytes.fromhex(fields[3] if len(fields) > 3 else ""))
    return frames


class Mutator:
    def __init__(self, seed, frames):
        self.random = random.Random(seed)
        self.frames = frames

    def change(self, data):
        """Changes a bytearray in one way."""
        r = self.random
        at = r.randrange(len(data)) if data else 0
        kind = r.randrange(7)
        if kind == 0 and data:
            data[at] = r.randrange(256)
        elif kind == 1 and data:
            data[at] ^= 1 << r.randrange(8)
        elif kind == 2:
            del data[at:]
        elif kind == 3:
            del data[at : at + r.randrange(1, 9)]
        elif kind == 4:
            data[at:at] = r.randbytes(r.randrange(1, 9))
        elif kind == 5:
            data[at : at + 4] = r.choice(
                (
                    b"\x7f\xff\xff\xff",
                    b"\xff\xff\xff\xff",
                    b"\x80\0\0\0",
                    b"\0\0\0\0",
                    b"\0\x10\0\0",
                    b"\xff\xff\xff\x0f",
                    b"\0\0\0\1",
                )
            )
        else:
            other = r.choice(self.frames)
            data[at:] = other[r.choice((at, r.randrange(len(other)))) :]

    def next(self):
        """Returns bytes to send, mostly a frame whose length is right."""
        r = self.random
        if r.randrange(20) == 0:
            content = bytearray(r.randbytes(r.randrange(200)))
        else:
            content = bytearray(r.choice(self.frames))
            for _ in range(r.choice((0, 1, 1, 2, 4))):
                self.change(content)
        size = len(content)
        if r.randrange(50) == 0:
            size = r.choice((0, -1, 2**31 - 1, size + 1, max(0, size - 1), 104857601))
        return struct.pack(">i", size) + bytes(content)


class Heartbeats(threading.Thread):
    """A member that must not notice the attack. [slowest_s] is its slowest response, and [errors]
    its errors."""

    def __init__(self, cluster, member):
        super().__init__(daemon=True)
        self.cluster, self.member = cluster, member
        self.slowest_s, self.errors = 0.0, set()
        self.stopping = threading.Event()

    def run(self):
        with groups.Coordinator(self.cluster) as coordinator:
            while not self.stopping.wait(0.05):
                began = time.monotonic()
                self.errors.add(coordinator.request(self.member.send_heartbeat))
                self.slowest_s = max(self.slowest_s, time.monotonic() - began)


class Pool:
    """Connections that the node may close at any time. Each is read from, and replaced when it is
    closed."""

    def __init__(self, port):
        self.port, self.sockets = port, []

    def take(self, rng, count):
        while len(self.sockets) < CONNECTIONS:
            self.sockets.append(
                socket.create_connection(("127.0.0.1", self.port), timing.RESPONSE_S)
            )
        return rng.sample(self.sockets, count)

    def drop(self, which):
        self.sockets.remove(which)
        which.close()

    def drain(self):
        while readable := select.select(self.sockets, [], [], 0)[0]:
            for ready in readable:
                with contextlib.suppress(OSError):
                    if ready.recv(1 << 16):
                        continue
                self.drop(ready)

    def close(self):
        while self.sockets:
            self.drop(self.sockets[0])


class Hostile(base.ClusterTest):
    def heartbeating(self, cluster):
        member = self.member(cluster, "untouched", "m", session_ms=10_000)
        groups.rebalance([member], [("jobs", 0)])
        heartbeats = Heartbeats(cluster, member)
        heartbeats.start()
        return heartbeats

    def evaluate(self, heartbeats):
        heartbeats.stopping.set()
        heartbeats.join(30)
        self.assertEqual(heartbeats.errors, {0})
        timing.at_most(self, "slowest other heartbeat", heartbeats.slowest_s, HEARTBEAT_S_MAX)

    def attack(self, cluster, frames, count):
        """Sends [count] mutations of [frames] to the leader. Returns how many it has read."""
        leader = cluster.wait_leader()
        other = self.enterContext(groups.connect(cluster, leader))
        mutator, pool = Mutator(SEED, frames), Pool(cluster.ports[leader])
        sent, slowest_s, early = 0, 0.0, None
        while sent < count:
            pool.drain()
            for which in pool.take(mutator.random, BATCH):
                with contextlib.suppress(OSError):  # the node has closed it since drain()
                    which.sendall(mutator.next())
                    sent += 1
            began = time.monotonic()
            other.heartbeat("other", 1, "m")
            slowest_s = max(slowest_s, time.monotonic() - began)
            for which in pool.take(mutator.random, BATCH // 5):
                pool.drop(which)  # in the middle of a request, or behind a delayed one
            if early is None and sent >= count // 2:
                early = base.rss_kib(cluster.pid(leader))
        pool.close()
        self.wait(
            lambda: base.status(cluster, leader)["requests_in_use"] == "0",
            20,
            "requests get no response",
        )
        status = base.status(cluster, leader)
        read = int(status["conn_requests"]) + int(status["conn_limit_request_bytes"])
        growth = base.rss_kib(cluster.pid(leader)) - early
        print(f"\n{sent} frames, seed {SEED}, {read} read; growth in the second half {growth} KiB")
        self.assertLess(growth, GROWTH_KIB)
        timing.at_most(self, "slowest heartbeat between batches", slowest_s, HEARTBEAT_S_MAX)
        return read

    def test_mutations_of_every_message_and_version(self):
        cluster = self.start(
            1,
            {
                "group.initial.rebalance.delay.ms": 50,
                "offsets.retention.check.interval.ms": 1000,
                "coordinator.max.topics": 1000,
                "coordinator.max.groups": 2000,
                "coordinator.max.offsets": 5000,
                "coordinator.max.partitions": 5000,
            },
        )
        self.assertGreater(
            self.attack(cluster, golden_frames(), FRAMES),
            FRAMES * 0.8,
            "most frames must reach the node",
        )

    def test_mutated_requests_of_real_members(self):
        cluster = self.start(
            3,
            {
                "group.initial.rebalance.delay.ms": 50,
                "raft.snapshot.threshold.bytes": 4 << 20,
                "raft.snapshot.trailing.bytes": 1 << 20,
                "coordinator.max.topics": 200,
                "coordinator.max.groups": 500,
                "coordinator.max.offsets": 5000,
                "coordinator.max.partitions": 5000,
            },
        )
        cluster.create_topic("jobs", 4)
        heartbeats = self.heartbeating(cluster)
        self.attack(cluster, record(cluster), FRAMES // 2)
        self.evaluate(heartbeats)
        self.assertEqual(len(set(base.settled(cluster).values())), 1)
        self.assertEqual(len(cluster.alive()), 3)

    def test_a_broken_commit_behind_good_ones(self):
        """R12 (order on a connection): commits of a connection do not wait for each other. But if a
        broken request ends the connection, the responses to the requests before it are sent
        first."""
        cluster = self.start(1)
        cluster.create_topic("jobs", 1)
        broken = b"\0\x08\0\x07\0\0\0\x09\0\0"  # OffsetCommit v7 without a body
        for good in (0, 1, 5):
            with groups.connect(cluster, 1) as client:
                for n in range(good):
                    client.commit_begin("g", {("jobs", 0): n})
                client.socket.sendall(struct.pack(">i", len(broken)) + broken)
                try:
                    client.commit_begin("g", {("jobs", 0): 99})  # never begun
                except OSError:
                    pass
                for n in range(good):
                    self.assertEqual(client.commit_end(), {("jobs", 0): 0})
                self.assertTrue(client.is_closed_by_node(timing.RESPONSE_S), f"{good} good ones")
        with groups.connect(cluster, 1) as client:
            self.assertEqual(client.fetch("g"), (0, {("jobs", 0): 4}))

    def test_outsiders_on_the_peer_port(self):
        """N1: an unauthenticated client who does not know the secret is rejected before the raft
        library gets a byte from him. He sends random bytes, the library's own messages, half a
        hello or nothing, or opens many connections."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 4)
        heartbeats = self.heartbeating(cluster)
        rng = random.Random(SEED)
        # crashes the bare library
        append_entries = struct.pack("<QQ", 1, 40) + rng.randbytes(40)
        opening = b"RLP1\0\1\1\0" + bytes(32)
        kinds = [
            lambda: rng.randbytes(rng.randrange(1, 400)),
            lambda: append_entries,
            lambda: opening + struct.pack(">I", 2**31 - 1),
            lambda: opening[:17],
            lambda: opening + struct.pack(">I", 200) + b"\0" + rng.randbytes(200),
            lambda: b"",
        ]
        silent = []
        for _ in range(60):
            for port in cluster.peer_ports.values():
                outsider = socket.create_connection(("127.0.0.1", port), timing.RESPONSE_S)
                try:
                    outsider.sendall(rng.choice(kinds)())
                except OSError:
                    pass
                silent.append(outsider)
        # The node also closes connections that have sent nothing or too little.
        self.wait(lambda: self.are_closed(silent), 20, "unauthenticated peers are still connected")
        rejected = sum(int(base.status(cluster, i)["peers_rejected"]) for i in cluster.ids)
        self.assertGreater(rejected, 60)
        for outsider in silent:
            outsider.close()
        self.evaluate(heartbeats)
        self.assertEqual(len(set(base.settled(cluster).values())), 1)
        self.assertEqual(len(cluster.alive()), 3)
        for i in cluster.ids:
            self.assertIn("rejected", base.log_text(cluster, i))

    @staticmethod
    def are_closed(sockets):
        for outsider in sockets:
            outsider.settimeout(0.01)
            try:
                while outsider.recv(1 << 12):
                    pass
            except TimeoutError:
                return False
            except OSError:
                continue
        return True
