"""The large state that tests/stress/test_hostile.py attacks, and the means to send many requests at
once."""

import base64
import concurrent.futures
import contextlib
import os
import struct

from tests.benchmarks import status
from tests.harness import consumers, groups
from tests.harness.cluster import ClusterError
from tests.harness.groups import int64
from tests.harness.timing import wait_until
from tests.harness.wire import CREATE_TOPICS, Reader, WireError, array, int16, int32, string

AT_ONCE = 16
CHANGES = 1000  # LIMIT_CHANGES
COMMIT_PARTITIONS = 20_000  # LIMIT_COMMIT_PARTITIONS
MAX_WAIT_S = 300
LONG_MS = 1_800_000  # the longest session


def noise(length):
    """A legal name that does not shrink when its entry of the log is packed."""
    return base64.urlsafe_b64encode(os.urandom(length)).decode()[:length]


def creation(names, partitions):
    """The body of a CreateTopics v4."""
    rest = int32(partitions) + int16(-1) + array([]) + array([])
    return array(string(name) + rest for name in names) + int32(0) + b"\0"


def commit(group, topics):
    """The body of an OffsetCommit v2 for (topic, encoded partitions) pairs."""
    rows = array(string(topic) + partitions for topic, partitions in topics)
    return string(group) + int32(-1) + string("") + int64(-1) + rows


def offsets(count, metadata=""):
    return array(int32(i) + int64(1) + string(metadata) for i in range(count))


def commits(group, topic, partitions, offset=1):
    """The bodies of as many OffsetCommits as a sequence of partitions needs."""
    rows = [int32(p) + int64(offset) + string("") for p in partitions]
    return [
        commit(group, [(topic, array(rows[at : at + COMMIT_PARTITIONS]))])
        for at in range(0, len(rows), COMMIT_PARTITIONS)
    ]


def skim(client):
    """Reads a response to its end, and returns a Reader of its beginning."""

    def take(most):
        part = client.socket.recv(most)
        if not part:
            raise WireError("connection closed by the node")
        return part

    head = b""
    while len(head) < 8:
        head += take(8 - len(head))
    left = struct.unpack(">i", head[:4])[0] - 4
    while left > 0:
        part = take(min(left, 1 << 20))
        left -= len(part)
        head += part if len(head) < 1024 else b""
    client.awaited.popleft()
    return Reader(head[8:])


def at_once(work, items):
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        return list(pool.map(work, items))


class LargeState:
    """With [divisor] 1, topics and partitions are near their default limits."""

    def __init__(self, cluster, divisor):
        self.cluster, self.divisor = cluster, divisor
        self.topics = [f"t{i:05}" for i in range(self.part(99_000))]  # of one partition each
        self.wide = [f"wide{i}" for i in range(8)]
        self.width = self.part(100_000)
        self.groups = [f"g{i}" for i in range(self.part(200_000))]  # with one offset each
        self.names = 0
        self.absent = set()  # nodes that are meant to end
        # the longest loop iteration that count() received; a node tells each only once
        self.iteration_us = 0
        self.closed = 0  # connections that the node closed instead of responding

    def part(self, number):
        return number // self.divisor

    def new_name(self):
        self.names += 1
        return f"new{self.names}"

    def check_alive(self):
        if {*self.cluster.alive(), *self.absent} != {*self.cluster.ids}:
            raise ClusterError("a node has ended\n" + self.cluster.tails())

    def connect(self):
        self.check_alive()
        port = self.cluster.ports[self.cluster.wait_leader()]
        return groups.Client("127.0.0.1", port, MAX_WAIT_S)

    def send(self, key, version, bodies, is_flexible=False):
        """Sends each body on a connection of its own; a single one AT_ONCE times. The last bytes
        of all leave together. Returns the beginnings of the responses."""

        def hear(client):
            with client, contextlib.suppress(ConnectionError, WireError):
                return skim(client)

        bodies = [bodies] * AT_ONCE if isinstance(bodies, bytes) else list(bodies)
        clients = [self.connect() for _ in bodies]
        frames = [c.frame(key, version, body, is_flexible) for c, body in zip(clients, bodies)]
        for part in slice(-1), slice(-1, None):
            for client, frame in zip(clients, frames):
                with contextlib.suppress(ConnectionError):
                    client.socket.sendall(memoryview(frame)[part])
        responses = at_once(hear, clients)
        self.closed += responses.count(None)
        return [response for response in responses if response is not None]

    def count(self, what, node=None):
        reported = status.ask(self.cluster, node or self.cluster.wait_leader(), MAX_WAIT_S)
        self.iteration_us = max(self.iteration_us, reported["longest_iteration_cpu_us"])
        return reported[what]

    @contextlib.contextmanager
    def restarting(self, node):
        """The node begins to end within this. Notes its longest loop iteration, and starts it
        again."""
        self.absent = {node}
        yield
        self.count("delayed", node)
        self.cluster.processes[node].wait(MAX_WAIT_S)
        self.cluster.restart(node, MAX_WAIT_S)
        self.cluster.wait_agreed(timeout_s=MAX_WAIT_S)
        status.ask(self.cluster, node, MAX_WAIT_S)
        self.absent = set()

    def add(self, what, count, key, version, bodies, window=1):
        """Sends the requests until the state has [count] more of [what]."""
        goal = self.count(what) + count
        for _ in range(5):  # a busy machine may change the leader
            with self.connect() as client:
                for at in range(0, len(bodies), window):
                    some = bodies[at : at + window]
                    client.socket.sendall(b"".join(client.frame(key, version, b) for b in some))
                    for _ in some:
                        skim(client)
            if self.count(what) >= goal:
                return
        raise RuntimeError(f"the cluster does not take {count} more {what}")

    def add_topics(self, names, partitions):
        self.add(
            "topics",
            len(names),
            CREATE_TOPICS,
            4,
            [
                creation(names[at : at + CHANGES], partitions)
                for at in range(0, len(names), CHANGES)
            ],
        )

    def add_groups(self, names):
        row = [(self.topics[0], offsets(1))]
        self.add(
            "groups",
            len(names),
            groups.OFFSET_COMMIT,
            2,
            [commit(g, row) for g in names],
            window=1000,
        )

    def add_rich_group(self, name):
        """A group with an offset for each partition of the wide topics."""
        for topic in self.wide:
            self.add(
                "offsets",
                self.width,
                groups.OFFSET_COMMIT,
                2,
                commits(name, topic, range(self.width)),
            )

    def gather(self, group, count, metadata, then=None):
        """Lets [count] static members join a classic group. Returns the response of the leader of
        the generation that has all. [then] gets that response, and the clients of all other
        members. [metadata] may also be a function that returns a member's protocols."""
        protocols = metadata if callable(metadata) else lambda: [("range", metadata)]
        port = self.cluster.ports[self.cluster.wait_leader()]
        with contextlib.ExitStack() as stack:
            clients = [
                stack.enter_context(groups.Client("127.0.0.1", port, MAX_WAIT_S))
                for _ in range(count)
            ]

            def join(i, member=""):
                clients[i].join_begin(
                    group,
                    member,
                    instance=f"i{i}",
                    session_ms=LONG_MS,
                    rebalance_ms=LONG_MS,
                    protocols=protocols(),
                )

            join(0)  # the next generation waits for this member
            first = clients[0].join_end()
            goal = self.count("core_joins") + count - 1
            for i in range(1, count):
                join(i)
            self.until(lambda: self.count("core_joins") >= goal, "the joins do not arrive")
            join(0, first.member)
            joined = clients[0].join_end()
            if len(joined.members) != count:
                raise RuntimeError(
                    f"{group} has no generation of all members: error {joined.error}"
                )
            if then is not None:
                then(joined, clients[1:])
        return joined

    def assign(self, group, joined, assignment):
        with self.connect() as client:
            error, _ = client.sync(
                group,
                joined.generation,
                joined.member,
                dict.fromkeys(joined.members, assignment),
                "i0",
            )
        if error != 0:
            raise RuntimeError(f"{group} takes no assignment: error {error}")

    def subscribe(self, group, subscriptions):
        """Lets a member join a KIP-848 group for each of [subscriptions], which are arguments of
        consumers.heartbeat(). Returns (member, epoch) pairs."""

        def send_heartbeat(response):
            response.tags()
            _, error, _ = response.int32(), response.int16(), response.compact_string()
            return None if error else (response.compact_string(), response.int32())

        bodies = [
            consumers.heartbeat(
                group, self.new_name(), 0, rebalance_ms=LONG_MS, owned=[], **subscription
            )
            for subscription in subscriptions
        ]
        return list(
            filter(None, map(send_heartbeat, self.send(consumers.HEARTBEAT, 1, bodies, True)))
        )

    def leave_all(self, group, members):
        self.send(
            consumers.HEARTBEAT,
            1,
            [consumers.heartbeat(group, member, -1) for member, _ in members],
            True,
        )

    def until(self, holds, problem):
        def probe():
            if holds():
                return True
            self.check_alive()
            return False

        wait_until(probe, MAX_WAIT_S, problem, interval_s=0.05, factor=1, error=RuntimeError)

    def fill(self):
        self.add_topics(self.topics, 1)
        self.add_topics(self.wide, self.width)
        self.add_groups(self.groups)
        self.add_rich_group("rich")
        joined = self.gather("crowd", self.part(4999), groups.subscription(self.topics[:10]))
        self.assign("crowd", joined, groups.assignment([(self.wide[0], 0)]))
