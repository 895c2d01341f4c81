"""Moves of groups whose members run: R32 (moves). scenarios/moves.py has real clients."""

import signal
import struct

from tests.harness import wire, worker_api
from tests.harness.fake_kafka import GROUP_DENIED, wait
from tests.integration.gateway.test_moves import NOT_COORDINATOR, Moves
from tests.integration.gateway.test_offsets import DIRECT_MEMBER, LOADING, Client

UNKNOWN_MEMBER, REBALANCING, FENCED = 25, 27, 110


def partitions(*numbers):
    return struct.pack(f">ihci{len(numbers)}i", 1, 1, b"t", len(numbers), *numbers)


def assignment(*numbers):
    return bytes(2) + partitions(*numbers) + bytes(4)


def subscribe(client, topic):
    return client.call(
        "ConsumerGroupHeartbeat",
        1,
        group_id=client.group,
        member_id="m",
        rebalance_timeout_ms=600000,
        subscribed_topic_names=[topic],
        topic_partitions=[],
    )["error_code"]


class Member(Client):
    """A classic consumer of the topic t."""

    id, generation = "m", 3

    def rejoin(self, *owned, assignor="range", topic=b"t"):
        metadata = struct.pack(">hihci", 2, 1, 1, topic, 0) + partitions(*owned)
        return self.call(
            "JoinGroup",
            3,
            group_id=self.group,
            member_id=self.id,
            protocol_type="consumer",
            session_timeout_ms=600000,
            rebalance_timeout_ms=600000,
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


class Running(Moves):
    KAFKA, NODE_PORT = {"port": 30700}, 30710
    MORE = {**Moves.MORE, "gateway.move.timeout.ms": 3600000}

    def at_endpoint(self):
        """On a follower, if there is one."""
        leader = self.cluster.wait_leader()
        node = max(self.cluster.alive(), key=lambda i: i != leader)

        def connect():
            try:
                return wire.Connection("127.0.0.1", self.cluster.first_ports[node], 60)
            except OSError:
                return None

        return Member(self.enterContext(wait(connect, self.cluster.tails)), self.group)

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
        wait(lambda: member.heartbeat() == 0, self.cluster.tails)
        return member

    def run_in_roster(self, *owned, **more):
        member = Member(self.client().connection, self.group)
        member.id = ""
        joined = wait(
            lambda: (response := member.rejoin(**more))["error_code"] == 0 and response, "no join"
        )
        member.id, member.generation = joined["member_id"], joined["generation_id"]
        member.send(
            "SyncGroup", assignments=[{"member_id": member.id, "assignment": assignment(*owned)}]
        )
        return member

    def begin(self, to, member):
        """No request waits for the move afterwards, as if rosterctl had been killed."""
        wait(lambda: self.step(to) and member.heartbeat() == REBALANCING, self.cluster.tails)

    def release(self, member, offset):
        """As a cooperative member, which commits when its partition is revoked."""
        wait(lambda: member.heartbeat() == REBALANCING, self.cluster.tails)
        joined = member.rejoin(0)
        self.assertEqual((joined["error_code"], joined["generation_id"]), (0, member.generation))
        self.assertEqual(member.send("SyncGroup")["assignment"], bytes(10))
        wait(lambda: member.try_commit(offset) == 0, self.cluster.tails)
        self.assertEqual(member.rejoin()["error_code"], NOT_COORDINATOR)


class OneNode(Running):
    OPTIONS = {"workers_base": 30770}

    def test_the_opposite_move_cancels(self):
        member = self.run_in_kafka(0)
        self.begin("roster", member)
        self.assert_upstream()
        finding = f"Group {self.group} is moving to Roster"
        wait(lambda: finding in self.ctl("doctor", self.group), self.cluster.tails)
        self.move("kafka")
        self.assertNotIn(finding, self.ctl("doctor"))
        self.assertEqual(member.heartbeat(), 0)

    def test_a_resumed_move_reports_why_it_failed(self):
        self.begin("roster", self.run_in_kafka(0))
        self.cluster.kill(1)
        self.cluster.restart(1)
        wait(lambda: self.step("roster").status == 202, self.cluster.tails)
        self.kafka.pending[self.group] = {("t", 0): (9, -1, "")}
        self.kafka.members[self.group] = []
        self.assert_rejected("roster", "open-transaction")
        self.kafka.end(self.group, True)
        self.move("roster")
        self.assertEqual(self.cluster.logged(1, f"group={self.group} why=cancelled"), [])

    def test_a_fenced_member_leaves_when_it_rejoins(self):
        def heartbeat(epoch):
            fields = {"group_id": self.group, "member_id": "m", "member_epoch": epoch}
            return member.call("ConsumerGroupHeartbeat", 1, instance_id="i", **fields)["error_code"]

        def in_kafka(call):
            if call.request["member_epoch"] == -1:
                self.kafka.consumers[self.group] = []
            return {}

        member = self.at_endpoint()
        owned = {"topic_partitions": [{"topic_name": "t", "partitions": [1]}]}
        self.kafka.consumers[self.group] = [{**DIRECT_MEMBER[0], "assignment": owned}]
        self.kafka.hooks["ConsumerGroupHeartbeat"] = in_kafka
        self.assert_rejected("roster", 'bypasses-gateway client_id="old-billing"', dry_run=True)
        self.assertEqual(heartbeat(3), 0)
        self.assert_rejected("roster", "no-offset topic=t partition=1")
        self.kafka.offsets[self.group]["t", 1] = (8, -1, "")
        self.assertIn("commit may fail", self.ctl("gateway", "move", self.group, "--to", "roster"))
        wait(lambda: self.step("roster") and heartbeat(3) == FENCED, self.cluster.tails)
        self.assert_upstream()
        self.assertEqual(heartbeat(0), LOADING)
        self.move("roster")
        self.assertEqual(self.client().fetched(1), 8)

    def test_listed_consumers_get_a_warning(self):
        client = self.client()
        self.kafka.offsets[self.group] = {("t", p): (5, -1, "") for p in range(3)}
        wait(lambda: subscribe(client, "t") == 0, self.cluster.tails)
        self.assertIn("commit may fail", self.ctl("gateway", "move", self.group, "--to", "kafka"))

    def test_own_topics_in_kafka_are_logged(self):
        self.kafka.hooks.update(JoinGroup=lambda _: {}, ConsumerGroupHeartbeat=lambda _: {})
        for topic in "ab":
            self.post("/v1/topics", {"topic": topic, "partitions": 1})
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
            ("no-offset topic=t partition=2", 2, {}),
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
        wait(lambda: self.post(pause, {"all": True}).status == 202, self.cluster.tails)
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


class HungMember(Running):
    MORE = {**Moves.MORE, "gateway.move.timeout.ms": 1000}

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

    def test_listed_group_is_moved_by_the_next_leader(self):
        member = self.run_in_roster(0)
        self.begin("kafka", member)
        self.fail_over(signal.SIGKILL)
        member.connection = self.client().connection
        self.release(member, 7)
        wait(lambda: member.rejoin() and member.fetch() == -NOT_COORDINATOR, self.cluster.tails)
        self.assertEqual(self.kafka.offset(self.group), 7)

        self.begin("roster", self.run_in_kafka(0))
        self.fail_over(signal.SIGTERM)
        self.release(self.at_endpoint(), 9)
        self.move("roster")
        stale = Member(self.client().connection, self.group)
        self.assertEqual((stale.try_commit(6), stale.fetched()), (UNKNOWN_MEMBER, 9))
