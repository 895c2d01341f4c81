"""Moves of groups whose members run: R32 (moves). scenarios/moves.py has real clients.

Tests the limits LIMIT_MOVE_HEARTBEAT_MS and OFFSET_SYNC_LIST_BYTES.
"""

import concurrent.futures
import signal
import struct
import threading
import time

from tests.harness import timing, wire, worker_api
from tests.harness.fake_kafka import GROUP_DENIED, HANG_UP
from tests.harness.timing import wait_until
from tests.integration.gateway.test_moves import NOT_COORDINATOR, Moves
from tests.integration.gateway.test_offsets import DIRECT_MEMBER, LOADING, Client

UNKNOWN_MEMBER, REBALANCING, FENCED = 25, 27, 110
GROUP_NOT_FOUND = 69
JOIN_DELAY_S = 20  # LIMIT_MOVE_JOIN_MS
STARTS_MAX = 10000  # OFFSET_SYNC_MOVE_STARTS
NAMED_MOVES = 10  # ADMIN_NAMED_MOVES
OPPOSITE = {"roster": "kafka", "kafka": "roster"}


def partitions(*numbers):
    return struct.pack(f">ihci{len(numbers)}i", 1, 1, b"t", len(numbers), *numbers)


def assignment(*numbers):
    return bytes(2) + partitions(*numbers) + bytes(4)


def subscribe(client, *topics):
    return client.call(
        "ConsumerGroupHeartbeat",
        1,
        group_id=client.group,
        member_id="m",
        rebalance_timeout_ms=600000,
        subscribed_topic_names=list(topics),
        topic_partitions=[],
    )["error_code"]


class Member(Client):
    """A classic consumer of the topic t."""

    id, generation = "m", 3

    def rejoin(self, *owned, assignor="range", topic=b"t", timeout_ms=600000):
        metadata = struct.pack(">hihci", 2, 1, 1, topic, 0) + partitions(*owned)
        return self.call(
            "JoinGroup",
            3,
            group_id=self.group,
            member_id=self.id,
            protocol_type="consumer",
            session_timeout_ms=600000,
            rebalance_timeout_ms=timeout_ms,
            protocols=[{"name": assignor, "metadata": metadata + wire.int32(self.generation)}],
        )

    def send(self, api, **more):
        return self.call(
            api, 0, group_id=self.group, member_id=self.id, generation_id=self.generation, **more
        )

    def heartbeat(self):
        return self.send("Heartbeat")["error_code"]

    def try_commit(self, offset):
        member = {"member_id": self.id, "generation_id_or_member_epoch": self.generation}
        return self._write("OffsetCommit", 9, {0: offset}, **member)


class Consumer(Client):
    """A KIP-848 member. Like real clients, it sends only what has changed, except after an error.
    While it is busy, it does not act on a new assignment."""

    def __init__(self, connection, group, name, topic):
        super().__init__(connection, group)
        self.id, self.topic, self.epoch = name, topic, 0
        self.owned, self.target, self.reported = [], [], []
        self.sends_all, self.is_busy = True, False

    def heartbeat(self):
        if not self.is_busy:
            self.owned = self.target
        fields = {"group_id": self.group, "member_id": self.id, "member_epoch": self.epoch}
        if self.sends_all:
            fields.update(rebalance_timeout_ms=600000, subscribed_topic_names=[self.topic.name])
        if self.sends_all or self.owned != self.reported:
            owned = {"topic_id": self.topic.id, "partitions": self.owned}
            fields["topic_partitions"] = [owned] if self.owned else []
        response = self.call("ConsumerGroupHeartbeat", 1, **fields)
        error = response["error_code"]
        self.reported, self.sends_all = self.owned, error != 0
        if error in (UNKNOWN_MEMBER, FENCED):
            assert not self.owned, f"{self.id} is fenced while it owns {self.owned}"
            self.epoch = 0
        elif error == 0:
            self.epoch = response["member_epoch"]
            self.interval_ms = response["heartbeat_interval_ms"]
            if response["assignment"] is not None:
                topics = response["assignment"]["topic_partitions"]
                self.target = [number for topic in topics for number in topic["partitions"]]
        return error


class KafkaConsumerGroup:
    """Kafka's side of a KIP-848 group, with a given assignment for each member id."""

    def __init__(self, kafka, name, topic, assignments):
        self.kafka, self.name, self.topic, self.assignments = kafka, name, topic, assignments
        self.members, self.sent = {}, {}
        kafka.hooks.update(ConsumerGroupHeartbeat=self.heartbeat, LeaveGroup=self.leave)

    def heartbeat(self, call):
        name, epoch = call.request["member_id"], call.request["member_epoch"]
        if epoch != 0 and name not in self.members:
            return {"error_code": UNKNOWN_MEMBER}
        owned = {"topic_id": self.topic.id, "partitions": self.assignments[name]}
        topics = [{**owned, "topic_name": self.topic.name}] if owned["partitions"] else []
        self.members[name] = {
            "member_id": name,
            "client_id": call.client_id,
            "client_host": f"/{name}",
            "assignment": {"topic_partitions": topics},
            "target_assignment": {"topic_partitions": topics},
        }
        self.kafka.consumers[self.name] = list(self.members.values())
        response = {"member_id": name, "member_epoch": 3, "heartbeat_interval_ms": 5000}
        is_full = call.request["subscribed_topic_names"] is not None
        if is_full or self.sent[name] != owned["partitions"]:
            self.sent[name] = list(owned["partitions"])
            response["assignment"] = {"topic_partitions": [owned]}
        return response

    def leave(self, call):
        for member in call.request["members"]:
            self.members.pop(member["member_id"], None)
        self.kafka.consumers[self.name] = list(self.members.values())
        return {}


class Running(Moves):
    KAFKA, NODE_PORT = {"port": 30700, "wide_partitions": 1}, 30710
    MORE = {
        **Moves.MORE,
        "gateway.move.timeout.ms": 3600000,
        "group.consumer.session.timeout.ms": 600000,
        "group.consumer.max.session.timeout.ms": 600000,
    }

    def setUp(self):
        super().setUp()
        self.kafka.topics["t"].logs = {2: [b"record"] * 4}

    def connect(self, side):
        return self.at_endpoint().connection if side == "kafka" else self.client().connection

    def at_endpoint(self):
        """On a follower, if there is one."""
        leader = self.cluster.wait_leader()
        node = max(self.cluster.alive(), key=lambda i: i != leader)

        def connect():
            try:
                return wire.Connection("127.0.0.1", self.cluster.first_ports[node], 60)
            except OSError:
                return None

        return Member(self.enterContext(wait_until(connect, 20, self.cluster.tails)), self.group)

    def run_in_kafka(self, *owned, **described):
        def describe(call):
            (group,) = self.kafka.respond(call)["groups"]
            protocol = {"protocol_type": "consumer", "protocol_data": "range"}
            return {"groups": [{**group, **protocol, **described}]}

        def leave(call):
            if call.request["member_id"] == "m":
                self.kafka.members[self.group] = []
            return {}

        self.kafka.members[self.group] = [
            {**DIRECT_MEMBER[0], "member_assignment": assignment(*owned)}
        ]
        self.kafka.hooks.update(DescribeGroups=describe, LeaveGroup=leave, Heartbeat=lambda _: {})
        member = self.at_endpoint()
        wait_until(lambda: member.heartbeat() == 0, 20, self.cluster.tails)
        return member

    def run_in_roster(self, *owned, **more):
        member = Member(self.client().connection, self.group)
        member.id = ""
        joined = wait_until(
            lambda: (response := member.rejoin(**more))["error_code"] == 0 and response,
            20,
            "no join",
        )
        member.id, member.generation = joined["member_id"], joined["generation_id"]
        member.send(
            "SyncGroup", assignments=[{"member_id": member.id, "assignment": assignment(*owned)}]
        )
        return member

    def begin(self, to, member, **more):
        """No request waits for the move afterwards, as if rosterctl had been killed."""
        wait_until(
            lambda: self.step(to, **more) and member.heartbeat() == REBALANCING,
            20,
            self.cluster.tails,
        )

    def release(self, member, offset):
        """As a cooperative member, which commits when its partition is revoked."""
        wait_until(lambda: member.heartbeat() == REBALANCING, 20, self.cluster.tails)
        joined = member.rejoin(0)
        self.assertEqual((joined["error_code"], joined["generation_id"]), (0, member.generation))
        self.assertEqual(member.send("SyncGroup")["assignment"], bytes(10))
        wait_until(lambda: member.try_commit(offset) == 0, 20, self.cluster.tails)
        self.assertEqual(member.rejoin(timeout_ms=1000)["error_code"], NOT_COORDINATOR)

    def run_classic(self, side, *owned):
        return self.run_in_kafka(*owned) if side == "kafka" else self.run_in_roster(*owned)

    def run_consumers(self, side):
        """Three with a partition each, and the last without. The first is busy."""
        topic = self.kafka.topics["t"]
        self.kafka.offsets[self.group] = {("t", p): (5, -1, "") for p in range(3)}
        KafkaConsumerGroup(self.kafka, self.group, topic, {"a": [0], "b": [1], "c": [2], "d": []})
        self.consumers = [Consumer(self.connect(side), self.group, name, topic) for name in "abcd"]
        self.await_shared()
        if side == "roster":
            # The idle member takes over, so that an assignment from scratch would differ.
            former = next(consumer for consumer in self.consumers if consumer.owned == [1])
            former.epoch, former.target = -1, []
            former.heartbeat()
            former.epoch, former.sends_all = 0, True
            self.consumers.remove(former)
            self.heartbeat_until(lambda: all(consumer.owned for consumer in self.consumers))
            self.consumers.append(former)
            self.await_shared()
        self.consumers.sort(key=lambda consumer: not consumer.owned)
        self.consumers[0].is_busy = True
        self.shares = {consumer.id: consumer.owned for consumer in self.consumers}
        return self.consumers[0]

    def heartbeat_until(self, probe):
        def poll():
            for consumer in self.consumers:
                consumer.heartbeat()
            owned = [partition for consumer in self.consumers for partition in consumer.owned]
            self.assertEqual(len(owned), len(set(owned)))
            return probe()

        wait_until(poll, 20, self.cluster.tails)

    def await_shared(self):
        def is_shared():
            is_settled = all(c.epoch > 0 and c.owned == c.target for c in self.consumers)
            return is_settled and sorted(c.owned for c in self.consumers) == [[], [0], [1], [2]]

        self.heartbeat_until(is_shared)

    def begin_consumers(self, to):
        """Returns without any heartbeat."""

        def has_begun():
            self.assertNotEqual(self.step(to).status, 200)
            listed = self.ctl("gateway", "groups").splitlines()
            return any(self.group in line and "leaving" in line for line in listed)

        wait_until(has_begun, 20, self.cluster.tails)

    def await_revoking(self):
        self.heartbeat_until(lambda: not any(consumer.target for consumer in self.consumers))

    def await_others_released(self):
        self.await_revoking()
        self.heartbeat_until(lambda: not any(consumer.owned for consumer in self.consumers[1:]))

    def await_resumed(self):
        """Each member gets its own partitions back, without waiting for the busy one."""
        self.heartbeat_until(lambda: all(c.owned == self.shares[c.id] for c in self.consumers))
        self.consumers[0].is_busy = False
        self.await_shared()

    def finish_consumers(self, to):
        """The busy member ends its batch, commits, and revokes."""
        busy = self.consumers[0]
        (partition,) = busy.owned
        member = {"member_id": busy.id, "generation_id_or_member_epoch": busy.epoch}
        wait_until(
            lambda: busy._write("OffsetCommit", 9, {partition: 9}, **member) == 0, 20, "no commit"
        )
        busy.is_busy = False
        self.heartbeat_until(lambda: busy.heartbeat() == NOT_COORDINATOR)
        self.move(to)
        self.assertEqual(self.offset_in(to, partition), 9)

    def offset_in(self, side, partition):
        if side == "kafka":
            return self.kafka.offset(self.group, partition)
        return self.client().fetched(partition)


def both_directions(check):
    """Makes a test that calls check(self, side, to) for a new group on each side."""

    def test(self):
        for side, group in ("kafka", self.group), ("roster", f"listed_{self.group}"):
            self.group = group
            self.kafka.hooks.clear()
            self.kafka.offsets[group] = {("t", 0): (5, -1, "")}
            check(self, side, OPPOSITE[side])

    return test


class OneNode(Running):
    OPTIONS = {"workers_base": 30770}

    def test_the_opposite_move_cancels(self):
        member = self.run_in_kafka(0)
        self.begin("roster", member)
        self.assert_upstream()
        finding = f"Group {self.group} is moving to Roster"
        wait_until(lambda: finding in self.ctl("doctor", self.group), 20, self.cluster.tails)
        self.move("kafka")
        self.assertNotIn(finding, self.ctl("doctor"))
        self.assertEqual(member.heartbeat(), 0)

    def test_a_group_that_leaves_kafka_is_not_called_missing(self):
        self.begin("roster", self.run_in_kafka(0))
        self.addCleanup(self.move, "kafka")
        for command in ["doctor"], ["group", "describe"]:
            output = self.ctl(*command, self.group)
            self.assertIn("is moving from Kafka to Roster", output)
            self.assertNotIn("not found", output)

    @both_directions
    def test_a_bulk_move_counts_a_cancellation(self, side, to):
        self.begin(to, self.run_classic(side, 0))
        output = self.ctl("gateway", "move", "--prefix", self.group, "--to", side, "--execute")
        self.assertIn("Groups: 1 cancelled.", output)

    def test_a_resumed_move_reports_why_it_failed(self):
        self.begin("roster", self.run_in_kafka(0))
        self.cluster.kill(1)
        self.cluster.restart(1)
        wait_until(lambda: self.step("roster").status == 202, 20, self.cluster.tails)
        self.kafka.pending[self.group] = {("t", 0): (9, -1, "")}
        self.kafka.members[self.group] = []
        self.assert_rejected("roster", "open-transaction")
        self.kafka.end(self.group, True)
        self.move("roster")
        self.assertEqual(self.cluster.logged(1, f"group={self.group} why=cancelled"), [])

    @both_directions
    def test_a_join_waits_for_the_end_of_the_move(self, side, to):
        def delay_s(timeout_ms):
            began = time.monotonic()
            self.assertEqual(other.rejoin(timeout_ms=timeout_ms)["error_code"], NOT_COORDINATOR)
            return time.monotonic() - began

        member = self.run_classic(side, 0)
        self.begin(to, member)
        other = Member(self.connect(side), self.group)
        other.id = "other"
        other.connection.socket.settimeout(JOIN_DELAY_S + timing.RESPONSE_S)
        self.assertGreater(delay_s(timeout_ms=2000), 1)
        self.assertGreater(delay_s(timeout_ms=600000), JOIN_DELAY_S - 1)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            delayed = pool.submit(delay_s, timeout_ms=600000)
            self.assertEqual(self.step(to).status, 202)
            self.release(member, 7)
        timing.at_most(self, "a join that the move ends", delayed.result(), JOIN_DELAY_S / 2)
        self.move(to)

    @both_directions
    def test_a_new_consumer_cannot_retry_in_a_tight_loop(self, side, to):
        self.begin(to, self.run_classic(side, 0))
        self.kafka.hooks["ConsumerGroupHeartbeat"] = lambda _: {"error_code": UNKNOWN_MEMBER}
        consumer = Consumer(self.connect(side), self.group, "new", self.kafka.topics["t"])
        began = time.monotonic()
        self.assertEqual([consumer.heartbeat() for _ in range(4)], [LOADING] * 4)
        self.assertGreater(time.monotonic() - began, 1)
        self.assertIn("cancels", self.ctl("gateway", "move", self.group, "--to", side, "--execute"))

    def test_a_member_that_bypasses_the_gateway_rejects_the_move(self):
        self.kafka.consumers[self.group] = DIRECT_MEMBER
        self.assert_rejected("roster", 'bypasses-gateway client_id="old-billing"', dry_run=True)

    def test_own_topics_in_kafka_are_logged(self):
        self.kafka.hooks.update(JoinGroup=lambda _: {}, ConsumerGroupHeartbeat=lambda _: {})
        for topic in "ab":
            self.post("/v1/topics", {"topic": topic, "partition_count": 1})
        member = self.at_endpoint()
        member.rejoin()
        member.rejoin(topic=b"a")
        subscribe(member, "b")
        for topic in "ab":
            self.cluster.wait_logged(1, "group_needs_move", self.group, f"topic={topic}")
        self.assertEqual(self.cluster.logged(1, "group_needs_move", "topic=t"), [])

    def test_what_cannot_leave_kafka(self):
        for why, owned, described in (
            ("connect", 0, {"protocol_type": "connect"}),
            ("streams", 0, {"protocol_data": "stream"}),
            ("rebalancing", 0, {"group_state": "PreparingRebalance"}),
            ("no-offset", 2, {}),
        ):
            self.run_in_kafka(owned, **described)
            self.assert_rejected("roster", why)
        member = self.run_in_kafka(0)
        self.move("roster", dry_run=True)
        self.assertEqual(member.transact({0: 6}), 0)
        self.kafka.end(self.group, True)
        self.assert_rejected("roster", "transactions: stop")
        self.assertEqual(self.cluster.logged(1, f"group_routed group={self.group}"), [])

    def test_listed_groups_that_cannot_leave_roster(self):
        for why, owned, assignor in (("streams", 0, "stream"), ("no-offset", 2, "range")):
            member = self.run_in_roster(owned, assignor=assignor)
            self.assert_rejected("kafka", why)
            member.call("LeaveGroup", 0, group_id=self.group, member_id=member.id)
        member = self.run_in_roster(0)
        self.assertRegex(
            self.ctl("gateway", "move", self.group, "--to", "kafka"), r"^.*can move.*$"
        )
        self.kafka.members[self.group] = DIRECT_MEMBER
        self.assert_rejected("kafka", "members-at-kafka")
        del self.kafka.members[self.group]
        member.transact(
            {0: 6}, member_id=member.id, generation_id_or_member_epoch=member.generation
        )
        self.kafka.end(self.group, True)
        self.assert_rejected("kafka", "transactions: stop")
        pause = f"/v1/groups/{self.group}/pause"  # rosterctl would wait for the member.
        wait_until(lambda: self.post(pause, {"all": True}).status == 202, 20, self.cluster.tails)
        self.assert_rejected("kafka", "paused")
        worker_api.Member(self.cluster, self.group, topics=["t"]).send()
        self.assert_rejected("kafka", "workers")
        self.assertEqual(self.cluster.logged(1, f"group_routed group={self.group}"), [])

    def test_listed_group_resumes_if_kafka_rejects_its_last_commit(self):
        member = self.run_in_roster(0)
        self.begin("kafka", member)
        self.kafka.hooks["OffsetCommit"] = lambda _: {
            "topics": [{"partitions": [{"error_code": GROUP_DENIED}]}]
        }
        self.release(member, 7)
        self.assertEqual(self.run_in_roster(0).fetched(), 7)


class Consumers(Running):
    @both_directions
    def test_members_revoke_and_commit_first(self, side, to):
        self.run_consumers(side)
        self.begin_consumers(to)
        self.await_others_released()
        self.assertEqual(self.step(to).status, 202)
        self.assertEqual([consumer.heartbeat() for consumer in self.consumers], [0] * 4)
        self.assertEqual([c.interval_ms for c in self.consumers], [5000, 1000, 1000, 1000])
        self.finish_consumers(to)

    @both_directions
    def test_a_cancellation_at_each_step(self, side, to):
        self.run_consumers(side)
        for await_step in (lambda: None), self.await_revoking, self.await_others_released:
            self.consumers.sort(key=lambda consumer: not consumer.owned)
            self.consumers[0].is_busy = True
            self.begin_consumers(to)
            await_step()
            self.move(side)
            self.await_resumed()

    def test_a_member_that_is_still_taking_its_partitions_is_awaited(self):
        topic = self.kafka.topics["t"]
        KafkaConsumerGroup(self.kafka, self.group, topic, {"a": [0]})
        consumer = Consumer(self.connect("kafka"), self.group, "a", topic)
        consumer.is_busy = True
        consumer.heartbeat()
        self.begin_consumers("roster")
        for _ in range(2):
            self.assertEqual(consumer.heartbeat(), 0)
            self.assertEqual(self.step("roster").status, 202)

    def reconnect(self):
        """The clients have seen no error, so their next heartbeats are not full ones."""
        for consumer in self.consumers:
            consumer.connection = self.connect("kafka")

    def test_a_cancellation_reaches_new_connections(self):
        self.run_consumers("kafka")
        self.begin_consumers("roster")
        self.await_others_released()
        self.move("kafka")
        self.reconnect()
        self.await_resumed()

    def test_a_cancellation_reaches_a_restarted_node(self):
        self.run_consumers("kafka")
        self.begin_consumers("roster")
        self.await_others_released()
        self.move("kafka")
        self.cluster.kill(1)
        self.cluster.restart(1)
        self.reconnect()
        self.await_resumed()

    def test_a_cancelled_move_leaves_no_listed_route(self):
        self.run_consumers("kafka")
        self.begin_consumers("roster")
        self.move("kafka")
        self.assertNotIn(self.group, self.ctl("gateway", "groups"))

    def test_without_a_move_a_new_connection_gets_no_error(self):
        """After an error, a client that is still taking its partitions would list none of them."""
        KafkaConsumerGroup(self.kafka, self.group, self.kafka.topics["t"], {"a": [0]})
        consumer = Consumer(self.connect("kafka"), self.group, "a", self.kafka.topics["t"])
        consumer.is_busy = True
        wait_until(lambda: consumer.heartbeat() == 0, 20, self.cluster.tails)
        consumer.connection = self.connect("kafka")
        self.assertEqual([consumer.heartbeat() for _ in range(3)], [0] * 3)

    def test_a_member_that_takes_its_partitions_on_a_new_connection_is_awaited(self):
        topic = self.kafka.topics["t"]
        group = KafkaConsumerGroup(self.kafka, self.group, topic, {"a": []})
        consumer = Consumer(self.connect("kafka"), self.group, "a", topic)
        wait_until(lambda: consumer.heartbeat() == 0, 20, self.cluster.tails)
        consumer.connection, consumer.is_busy = self.connect("kafka"), True
        group.assignments["a"] = [0]
        self.assertEqual((consumer.heartbeat(), consumer.target), (0, [0]))
        self.begin_consumers("roster")
        for _ in range(3):
            self.assertEqual(consumer.heartbeat(), 0)
            self.assertEqual(self.step("roster").status, 202)

    def test_a_release_is_noticed_on_new_connections(self):
        self.run_consumers("kafka")
        self.begin_consumers("roster")
        self.reconnect()
        self.await_others_released()
        self.finish_consumers("roster")

    def test_members_resume_if_kafka_does_not_remove_them(self):
        self.run_consumers("kafka").is_busy = False
        self.kafka.hooks["LeaveGroup"] = lambda _: {"error_code": GROUP_DENIED}
        self.begin_consumers("roster")
        self.heartbeat_until(lambda: self.cluster.logged(1, self.group, "why=group-denied"))
        self.await_shared()

    @both_directions
    def test_members_resume_if_the_handover_fails(self, side, to):
        busy = self.run_consumers(side)
        self.begin_consumers(to)
        self.await_others_released()
        if to == "roster":
            self.kafka.pending[self.group] = {("t", 0): (9, -1, "")}
        with self.mirror_rejected():
            busy.is_busy = False
            self.heartbeat_until(lambda: busy.epoch == 0)
            self.await_shared()

    def test_a_member_that_has_missed_a_move_rejoins(self):
        self.kafka.hooks["ConsumerGroupHeartbeat"] = lambda _: {"error_code": GROUP_NOT_FOUND}
        late = Consumer(self.connect("kafka"), self.group, "m", self.kafka.topics["t"])
        late.epoch = 7
        self.assertEqual(late.heartbeat(), UNKNOWN_MEMBER)


class Starts(Running):
    """t/0 has an offset, t/1 is empty, and t/2 has four records."""

    def finish(self, to, member):
        self.release(member, 7)
        self.move(to)
        return [self.offset_in(to, partition) for partition in range(3)]

    @both_directions
    def test_records_need_a_choice(self, side, to):
        member = self.run_classic(side, 0, 1, 2)
        self.assert_rejected(to, "no-offset: the group has never committed in t/2, where")
        output = self.ctl("gateway", "move", self.group, "--to", to, "--start-from", "latest")
        self.assertIn("In t/2, the group begins at the present end, which may skip", output)
        self.begin(to, member, start_from="earliest")
        self.assertEqual(self.finish(to, member), [7, 0, 0])

    @both_directions
    def test_latest_is_the_end_at_the_check(self, side, to):
        self.kafka.topics["t"].logs = {2: [b"record"] * 4}
        member = self.run_classic(side, 0, 1, 2)
        self.begin(to, member, start_from="latest")
        self.kafka.topics["t"].logs = {1: [b"record"], 2: [b"record"] * 6}
        self.assertEqual(self.finish(to, member), [7, 0, 4])

    @both_directions
    def test_a_commit_wins(self, side, to):
        member = self.run_classic(side, 0, 1, 2)
        self.begin(to, member, start_from="latest")
        self.assert_rejected(
            to, "other-start: a move with --start-from latest", start_from="earliest"
        )
        for partition in 1, 2:
            member.commit(
                3, partition, member_id=member.id, generation_id_or_member_epoch=member.generation
            )
        self.assertEqual(self.finish(to, member), [7, 3, 3])

    @both_directions
    def test_a_cancellation_names_the_partitions(self, side, to):
        member = self.run_classic(side, 0, 1)
        dry_run = self.ctl("gateway", "move", self.group, "--to", to)
        self.assertIn("unless you cancel it. The group had no offset in t/1.", dry_run)
        self.begin(to, member)
        output = self.ctl("gateway", "move", self.group, "--to", side, "--execute")
        self.assertIn("no offset in t/1.", output)
        self.assertIsNone(self.kafka.offset(self.group, 1))

    @both_directions
    def test_advice_to_stop_names_the_partitions(self, side, to):
        if side == "kafka":
            self.run_in_kafka(0, 1, 2, protocol_data="stream")
        else:
            self.run_in_roster(0, 1, 2, assignor="stream")
        self.assert_rejected(to, "start them again. The group had no offset in t/1-2.")

    def test_a_restart_after_the_last_member_has_left(self):
        def crash(_):
            self.cluster.kill(1)
            has_crashed.set()
            return HANG_UP

        has_crashed = threading.Event()
        self.begin("roster", self.run_in_kafka(0, 1))
        self.on_call("OffsetCommit", crash)
        self.kafka.members[self.group] = []
        wait_until(has_crashed.is_set, 20, self.cluster.tails)
        self.cluster.restart(1)
        self.cluster.wait_logged(1, f"group_imported group={self.group} offsets=2")

    def test_an_unknown_log_start_rejects_the_move(self):
        self.run_in_kafka(0, 1)
        self.kafka.hooks["ListOffsets"] = lambda _: {}
        self.assert_rejected("roster", "no-log-start: check that Kafka has a leader for t/1")

    def test_the_option_is_checked(self):
        command = "gateway", "move", self.group, "--to", "roster", "--start-from"
        self.assertIn("--start-from must be earliest or latest", self.ctl(*command, "first"))
        self.assertEqual(self.step("roster", start_from="first").status, 400)
        self.assertIn("--start-from has no effect", self.ctl(*command, "earliest"))


class ManyStarts(Running):
    def test_the_limit(self):
        topic = self.kafka.create_topic("many", STARTS_MAX + 100)
        owned = [*range(0, 198, 2), *range(198, STARTS_MAX + 100)]
        self.assertEqual(len(owned), STARTS_MAX + 1)
        KafkaConsumerGroup(self.kafka, self.group, topic, {"a": owned})
        consumer = Consumer(self.connect("kafka"), self.group, "a", topic)
        consumer.heartbeat()
        self.assert_rejected("roster", "too-many-starts", dry_run=True)
        self.cluster.wait_logged(1, "too-many-starts", "many/0, many/2", "many/88 and 9956 more")
        owned.pop()
        self.consumers = [consumer]
        consumer.heartbeat()
        self.begin_consumers("roster")
        self.heartbeat_until(lambda: consumer.heartbeat() == NOT_COORDINATOR)
        self.move("roster")
        self.assertEqual(len(self.kafka.offsets[self.group]), STARTS_MAX + 1)  # with t/0


class HungMember(Running):
    MORE = {**Running.MORE, "gateway.move.timeout.ms": 1000}

    @both_directions
    def test_the_other_consumers_resume(self, side, to):
        self.run_consumers(side)
        revoked = set()

        def has_ended(move):
            revoked.update(consumer.id for consumer in self.consumers if not consumer.owned)
            return move.done()

        def times_out_after_revocations():
            with concurrent.futures.ThreadPoolExecutor() as pool:
                move = pool.submit(self.assert_rejected, to, "member-timeout")
                self.heartbeat_until(lambda: has_ended(move))
            move.result()
            return len(revoked) == 3

        # On a busy machine, a move can time out before a heartbeat has seen it.
        wait_until(times_out_after_revocations, 20, self.cluster.tails)
        self.await_resumed()

    def test_the_group_stays_in_kafka(self):
        member = self.run_in_kafka(0)
        self.assert_rejected("roster", 'member-timeout client_id="old-billing"')
        self.assertEqual(member.heartbeat(), 0)

    def test_listed_group_stays_in_roster(self):
        member = self.run_in_roster(0)
        self.assert_rejected("kafka", "member-timeout")
        self.assertEqual(member.heartbeat(), 0)


class ThreeNodes(Running):
    NODES = 3

    def fail_over(self, how):
        leader = self.cluster.wait_leader()
        self.assertIn(self.cluster.kill(leader, how), (0, -signal.SIGKILL))
        self.cluster.restart(leader)

    def fail_over_consumers(self, side):
        self.fail_over(signal.SIGKILL)
        for consumer in self.consumers:
            consumer.connection = self.connect(side)

    @both_directions
    def test_the_next_leader_cancels_or_moves_consumers(self, side, to):
        self.run_consumers(side)
        self.begin_consumers(to)
        self.await_others_released()
        self.fail_over_consumers(side)
        self.move(side)
        self.await_resumed()

        self.consumers.sort(key=lambda consumer: not consumer.owned)
        self.consumers[0].is_busy = True
        self.begin_consumers(to)
        for await_step in self.await_revoking, self.await_others_released:
            self.fail_over_consumers(side)
            await_step()
        self.finish_consumers(to)

    @both_directions
    def test_the_next_leader_has_the_start_of_an_empty_partition(self, side, to):
        self.kafka.topics["t"].logs = {}
        member = self.run_classic(side, 0, 1)
        self.begin(to, member)
        self.kafka.topics["t"].log(1).append(b"record")
        self.fail_over(signal.SIGKILL)
        member.connection = self.connect(side)
        self.release(member, 7)
        self.move(to)
        self.assertEqual(self.offset_in(to, 1), 0)

    def test_listed_group_is_moved_by_the_next_leader(self):
        member = self.run_in_roster(0)
        self.begin("kafka", member)
        self.fail_over(signal.SIGKILL)
        member.connection = self.client().connection
        self.release(member, 7)
        wait_until(
            lambda: member.rejoin(timeout_ms=1000) and member.fetch() == -NOT_COORDINATOR,
            20,
            self.cluster.tails,
        )
        self.assertEqual(self.kafka.offset(self.group), 7)

        self.begin("roster", self.run_in_kafka(0))
        self.fail_over(signal.SIGTERM)
        self.release(self.at_endpoint(), 9)
        self.move("roster")
        stale = Member(self.client().connection, self.group)
        self.assertEqual((stale.try_commit(6), stale.fetched()), (UNKNOWN_MEMBER, 9))


class ManyGroups(Running):
    def begin_all(self, names):
        members = []
        for name in names:
            self.group = name
            self.kafka.offsets[name] = {("t", 0): (5, -1, "")}
            members.append(self.run_in_kafka(0))

        def begin(member):
            path = f"/v1/gateway/groups/{member.group}/move"
            wait_until(
                lambda: self.post(path, {"to": "roster"}) and member.heartbeat() == REBALANCING,
                20,
                self.cluster.tails,
            )

        with concurrent.futures.ThreadPoolExecutor(len(members)) as pool:
            list(pool.map(begin, members))

    def test_the_doctor_names_or_counts_every_moving_group(self):
        names = [f"g{i}" for i in range(NAMED_MOVES)]
        self.begin_all(names)
        output = self.ctl("doctor")
        for name in names:
            self.assertIn(f"Group {name} is moving to Roster", output)
        self.assertNotIn("not named", output)
        self.begin_all(["one-more"])
        self.assertIn("not named here: 1", self.ctl("doctor"))
