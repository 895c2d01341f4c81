"""How each node responds: followers and nodes without a leader, R20 (follower responses) and R11
(deadlines); nodes with several listeners; and a leader that stood still, R9 (frozen leader) and
guarantee 6.
"""

import contextlib
import signal
import time

import confluent_kafka

from tests.harness import base, groups, timing
from tests.harness.wire import FETCH, array, int32, string

NOT_LEADER_OR_FOLLOWER, NOT_CONTROLLER, LEADER_NOT_AVAILABLE, TIMED_OUT = 6, 41, 5, 7


def fetch(client, topic, partition, wait_ms):
    """Sends Fetch v4 for one partition at offset 5. Returns (error, high watermark, bytes of
    records)."""
    row = int32(partition) + groups.int64(5) + int32(1 << 20)
    client.send(
        FETCH,
        4,
        int32(-1)
        + int32(wait_ms)
        + int32(1)
        + int32(1 << 20)
        + b"\0"
        + array([string(topic) + array([row])]),
    )
    response = client.receive()
    response.int32()

    def part():
        _, error, high, _ = response.int32(), response.int16(), response.int64(), response.int64()
        response.array(lambda: (response.int64(), response.int64()))
        return error, high, response.bytes()

    return response.array(lambda: (response.string(), response.array(part))[1])[0][0]


def group_calls(client):
    """Sends every group call, for a group that exists at the leader. Returns {name: error}."""
    return {
        "join": client.join("g").error,
        "sync": client.sync("g", 1, "m")[0],
        "heartbeat": client.heartbeat("g", 1, "m"),
        "leave": client.leave("g", [("m", None)])[0],
        "commit": client.commit("g", {("jobs", 0): 1})["jobs", 0],
        "fetch": client.fetch("g")[0],
        "describe": client.describe_group("g")[0],
        "delete": client.delete_groups(["g"])["g"],
    }


class Followers(base.ClusterTest):
    def test_what_a_follower_serves(self):
        """R20 (follower responses): a follower names the leader. It responds with NOT_COORDINATOR,
        NOT_CONTROLLER or NOT_LEADER_OR_FOLLOWER to calls that only the leader can handle, lists
        no groups, and responds to Fetch as any node does."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 2)
        leader = cluster.wait_leader()
        with groups.connect(cluster, leader) as client:
            self.assertEqual(client.commit("g", {("jobs", 0): 9}), {("jobs", 0): 0})
        base.settled(cluster)
        for node in cluster.ids:
            with groups.connect(cluster, node) as client:
                self.assertEqual(
                    client.find_coordinator("g"), (0, leader, "127.0.0.1", cluster.ports[leader])
                )
                found = client.metadata(["jobs"])
                self.assertEqual(found["topics"], {"jobs": (0, {0: leader, 1: leader})})
                self.assertEqual(
                    found["brokers"], {i: ("127.0.0.1", cluster.ports[i]) for i in cluster.ids}
                )
                self.assertEqual(found["controller"], leader)
                began = time.monotonic()
                self.assertEqual(fetch(client, "jobs", 0, 300), (0, 5, b""))
                self.assertGreater(time.monotonic() - began, 0.25, "responded too early")
                if node == leader:
                    self.assertEqual(client.latest("jobs", 0), (0, 9))
                    continue
                self.assertEqual(set(group_calls(client).values()), {groups.NOT_COORDINATOR})
                self.assertEqual(client.list_groups(), (0, {}))
                self.assertEqual(client.create_topic("more", 1), NOT_CONTROLLER)
                self.assertEqual(client.delete_topics(["jobs"]), {"jobs": NOT_CONTROLLER})
                self.assertEqual(client.latest("jobs", 0)[0], NOT_LEADER_OR_FOLLOWER)

    def test_a_lookup_waits_for_the_election(self):
        """R20 (follower responses): clients back off after an error, so they get none. The long
        election timeout lets a busy machine finish the election in time."""
        settings = {"raft.election.timeout.ms": 3000, "group.min.session.timeout.ms": 12_000}
        cluster = self.start(3, settings)
        leader = cluster.wait_agreed()
        asked, voter = [i for i in cluster.ids if i != leader]
        member, client = [self.enterContext(groups.connect(cluster, asked)) for _ in range(2)]
        cluster.kill(voter, signal.SIGSTOP)
        cluster.kill(leader)
        self.wait(
            lambda: member.heartbeat("g", 1, "m") == groups.COORDINATOR_NOT_AVAILABLE,
            10,
            "it still has a leader",
        )
        client.find_coordinator_begin("g")
        member.api_versions()  # by its response, the node has read the lookup too
        cluster.kill(voter, signal.SIGCONT)
        error, named, _, _ = client.find_coordinator_end()
        self.assertEqual(error, 0)
        self.assertIn(named, (asked, voter))

    def test_a_node_that_is_gone_is_not_named(self):
        """A dead node disappears from Metadata, like Kafka's fenced brokers, because some libraries
        keep asking a coordinator as long as Metadata names it. When the node is back, it is
        named again."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 1)
        leader = cluster.wait_leader()
        gone, other = [i for i in cluster.ids if i != leader]
        cluster.kill(gone)

        def named():
            found = []
            for node in (leader, other):
                with groups.connect(cluster, node) as client:
                    found.append(set(client.metadata(["jobs"])["brokers"]))
            return found

        self.wait(lambda: named() == [{leader, other}] * 2, 15, "a dead node is still named")
        cluster.restart(gone)
        self.wait(lambda: named() == [set(cluster.ids)] * 2, 15, "a node is back and not named")

    def test_a_node_that_starts_denies_no_topic(self):
        """R20 (follower responses): a topic was created while a node was down. From the node's
        first moment on, it says that the topic exists, or nothing."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 1)
        for turn in range(6):
            gone = next(i for i in cluster.ids if i != cluster.wait_leader())
            cluster.kill(gone)
            if turn % 2 == 1:
                cluster.wipe(gone)
            topic = f"new-{turn}"
            cluster.create_topic(topic, 1)
            cluster.spawn(gone)
            found = self.wait(
                lambda n=gone, t=topic: self.look_for(cluster, n, t),
                15,
                "it does not know the topic",
            )
            self.assertEqual(found, "error 0")
            base.settled(cluster)

    def test_librdkafka_avoids_a_node_that_has_not_caught_up(self):
        """R20 (follower responses): a consumer whose Metadata fails before its join waits five
        minutes. Each picks its node at random, so there are many."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 1)
        base.settled(cluster)
        behind = next(i for i in cluster.ids if i != cluster.wait_leader())
        cluster.kill(behind)
        secret = cluster.directory / "other.secret"
        secret.touch(mode=0o600)
        secret.write_text("with this secret a node never reaches its peers\n")
        cluster.reconfigure({"peer.secret.file": secret})
        cluster.restart(behind)
        consumers = [
            confluent_kafka.Consumer(
                {"bootstrap.servers": cluster.bootstrap(), "group.id": f"g{i}", "log_level": 0}
            )
            for i in range(36)
        ]

        def are_assigned():
            for consumer in consumers:
                consumer.poll(0)
            return all(consumer.assignment() for consumer in consumers)

        try:
            for consumer in consumers:
                consumer.subscribe(["jobs"])
            self.wait(are_assigned, 15, "a consumer has no partition")
        finally:
            for consumer in consumers:
                consumer.close()

    @staticmethod
    def look_for(cluster, node, topic):
        """None: there is no response."""
        try:
            with groups.connect(cluster, node) as client:
                return f"error {client.metadata([topic])['topics'][topic][0]}"
        except OSError:
            return None

    def test_listeners_with_addresses_of_their_own(self):
        """A client gets the addresses of the listener through which it came, for all nodes, also
        for one that is down."""
        cluster = self.make(3)
        self.configure(cluster)
        cluster.start()
        cluster.create_topic("jobs", 1)
        base.settled(cluster)
        leader = cluster.wait_leader()
        down = next(i for i in cluster.ids if i != leader)
        cluster.kill(down)
        for node in cluster.alive():
            for name, shift in (("inside", 0), ("outside", 30)):
                with groups.Client("127.0.0.1", cluster.ports[node] + shift) as client:
                    expected = {
                        i: (f"{name}-{i}.test", cluster.ports[i] + shift) for i in cluster.ids
                    }
                    self.assertEqual(client.metadata([])["brokers"], expected)
                    self.assertEqual(client.find_coordinator("g")[1:], (leader, *expected[leader]))

    @staticmethod
    def configure(cluster):
        """Gives each node a second listener, 30 ports higher, with names that cannot be
        resolved."""
        for i in cluster.ids:
            port = cluster.ports[i]
            text = cluster.config(i).read_text()
            kept = [line for line in text.splitlines() if "listeners=" not in line]
            kept += [
                f"listeners=INSIDE://127.0.0.1:{port},OUTSIDE://127.0.0.1:{port + 30}",
                f"advertised.listeners=INSIDE://inside-{i}.test:{port},"
                f"OUTSIDE://outside-{i}.test:{port + 30}",
            ]
            cluster.config(i).write_text("\n".join(kept) + "\n")


class NoQuorum(base.ClusterTest):
    def test_calls_of_the_last_node(self):
        """Of three nodes only the leader is left. It responds to every call within the call's
        deadline. Later it knows that there is no leader, and says so."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 2)
        member = self.member(cluster, "g", "m", session_ms=30_000)
        groups.rebalance([member], [("jobs", 0)])
        pair = [
            self.member(cluster, "pair", name, session_ms=30_000, rebalance_ms=60_000)
            for name in "ab"
        ]
        groups.rebalance(pair, [("jobs", 0)])
        parked = next(m for m in pair if m.is_leader())
        parked.join_begin()  # waits for the other one
        leader = cluster.wait_leader()
        clients = [groups.connect(cluster, leader) for _ in range(3)]
        for client in clients:
            self.addCleanup(client.socket.close)
        for i in cluster.ids:
            if i != leader:
                cluster.kill(i)
        began = time.monotonic()
        clients[0].commit_begin("other", {("jobs", 1): 3})
        clients[1].join_begin("g2")
        clients[2].heartbeat("g", member.generation, member.id)
        commit = clients[0].commit_end()["jobs", 1]
        join = clients[1].join_end().error
        self.assertIn(commit, (TIMED_OUT, *groups.RETRIABLE))
        self.assertIn(join, groups.RETRIABLE)
        self.assertIn(parked.join_end(), groups.RETRIABLE)
        timing.at_most(self, "all responses", time.monotonic() - began, 5 + 1)
        self.wait(
            lambda: clients[2].heartbeat("g", 1, "m") == groups.COORDINATOR_NOT_AVAILABLE,
            3,
            "it still leads",
        )
        errors = group_calls(clients[0])
        # Some clients fail if an OffsetFetch gets COORDINATOR_NOT_AVAILABLE.
        self.assertEqual(errors.pop("fetch"), groups.NOT_COORDINATOR)
        self.assertEqual(set(errors.values()), {groups.COORDINATOR_NOT_AVAILABLE})

        def partition_leaders():
            """The node may close the connection instead, since it counts as cut off."""
            with contextlib.suppress(OSError), groups.connect(cluster, leader) as client:
                return client.metadata(["jobs"])["topics"]["jobs"][1]
            return None

        self.assertEqual(self.wait(partition_leaders, 3, "no metadata"), {0: -1, 1: -1})
        timing.at_most(self, "all know it", time.monotonic() - began, 10)
        # The outcome of the pending commit is unknown. Everything else goes on where it was.
        for i in cluster.ids:
            cluster.spawn(i)
        with groups.Coordinator(cluster) as coordinator:
            self.assertEqual(coordinator.request(member.send_heartbeat), 0)

    def test_a_node_that_is_cut_off_sends_clients_elsewhere(self):
        """R20 (follower responses): it names each node that may lead, and closes old connections
        that ask for metadata. A client that comes back gets a response."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 1)
        base.settled(cluster)
        member, reader = [self.enterContext(groups.connect(cluster, 1)) for _ in range(2)]
        cluster.kill(2, signal.SIGSTOP)
        cluster.kill(3, signal.SIGSTOP)

        def gets_metadata(client):
            try:
                return client.metadata(["jobs"])
            except OSError:
                return None

        def is_new_client_served():
            with groups.connect(cluster, 1) as client:
                return gets_metadata(client)

        self.wait(lambda: not gets_metadata(reader), 15, "the client may stay")
        self.wait(is_new_client_served, 5, "clients have to connect again and again")
        for node in 2, 3:
            named = (0, node, "127.0.0.1", cluster.ports[node])
            self.wait(lambda n=named: member.find_coordinator("g") == n, 5, f"{node} is not named")
        self.assertEqual(member.heartbeat("g", 1, "m"), groups.COORDINATOR_NOT_AVAILABLE)
        cluster.kill(2, signal.SIGCONT)
        cluster.kill(3, signal.SIGCONT)
        cluster.wait_agreed()
        self.assertTrue(gets_metadata(member))

    def test_a_quorum_of_none_at_the_start(self):
        """A node that was started alone, without the others, responds and names no nodes."""
        cluster = self.make(3)
        cluster.spawn(1)
        cluster.wait_serving(1)
        with groups.connect(cluster, 1) as client:
            self.assertEqual(client.find_coordinator("g")[0], 15)
            self.assertEqual(
                client.metadata([])["brokers"],
                # some clients end if the list is empty
                {1: ("127.0.0.1", cluster.ports[1])},
            )
            self.assertEqual(client.heartbeat("g", 1, "m"), groups.COORDINATOR_NOT_AVAILABLE)
            self.assertEqual(client.api_versions()[0], 0)


class Stopped(base.ClusterTest):
    def test_a_deposed_leader_returns_nothing_stale(self):
        """Guarantee 6, R9 (frozen leader): the leader stalls, and another one accepts a newer
        commit. The old leader must not respond from its old state what it was asked meanwhile."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 1)
        for turn in range(1, 4):
            old = cluster.wait_agreed()
            with groups.connect(cluster, old) as client:
                self.assertEqual(client.commit("g", {("jobs", 0): 2 * turn})["jobs", 0], 0)
                cluster.kill(old, signal.SIGSTOP)
                client.send(groups.OFFSET_FETCH, 5, string("g") + int32(-1))
                following = self.wait(lambda o=old: self.another(cluster, o), 10, "no new leader")
                with groups.connect(cluster, following) as other:
                    self.assertEqual(other.commit("g", {("jobs", 0): 2 * turn + 1})["jobs", 0], 0)
                cluster.kill(old, signal.SIGCONT)
                response = client.receive()
                response.int32()
                offsets = response.array(
                    lambda r=response: (
                        r.string(),
                        r.array(lambda: (r.int32(), r.int64(), r.int32(), r.string(), r.int16()))[
                            0
                        ][1],
                    )[1]
                )
                error = response.int16()
                self.assertTrue(
                    error in groups.RETRIABLE or offsets == [2 * turn + 1],
                    f"responded with {error} {offsets} after {2 * turn + 1} was committed",
                )

    def test_end_while_the_log_is_truncated(self):
        """A leader that stood still has proposals that no other node has. When it goes on, it drops
        them from its disk. At this moment it gets SIGTERM, and must end with status 0."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 1)
        for pause_s in (0.0, 0.01, 0.02, 0.03, 0.04):
            old = cluster.wait_agreed()
            with groups.connect(cluster, old) as client:
                cluster.kill(old, signal.SIGSTOP)
                client.commit_begin("g", {("jobs", 0): 1})
                following = self.wait(lambda o=old: self.another(cluster, o), 10, "no new leader")
                with groups.connect(cluster, following) as other:
                    self.assertEqual(other.commit("g", {("jobs", 0): 2})["jobs", 0], 0)
                seen = self.depositions(cluster, old)
                cluster.kill(old, signal.SIGCONT)
                self.wait(
                    lambda o=old, n=seen: self.depositions(cluster, o) > n, 5, "it did not go on"
                )
                time.sleep(pause_s)
                self.assertEqual(cluster.kill(old, signal.SIGTERM), 0)
            cluster.log(old).rename(cluster.log(old).with_suffix(f".{pause_s}"))
            cluster.restart(old)

    @staticmethod
    def depositions(cluster, node):
        return base.log_text(cluster, node).count("INFO deposed")

    @staticmethod
    def another(cluster, old):
        for i in cluster.ids:
            if i != old:
                with groups.connect(cluster, i) as client:
                    if client.find_coordinator("g")[:2] == (0, i):
                        return i
        return None

    def test_nobody_expires_because_the_node_stood_still(self):
        """R9: a node without others is stopped for longer than a session, and goes on. Its members
        are still there."""
        cluster = self.start(1)
        cluster.create_topic("jobs", 1)
        member = self.member(cluster, "g", "m", session_ms=timing.SESSION_MS)
        groups.rebalance([member], [("jobs", 0)])
        for _ in range(2):
            cluster.kill(1, signal.SIGSTOP)
            time.sleep(timing.SESSION_MS / 1000 + 0.5)
            cluster.kill(1, signal.SIGCONT)
            self.assertEqual(member.send_heartbeat(), 0)
        self.assertEqual(member.commit({("jobs", 0): 1}), {("jobs", 0): 0})
        self.assertEqual(member.generation, 1)
