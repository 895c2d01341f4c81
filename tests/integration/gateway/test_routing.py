"""Requests reach the group's coordinator, be it Roster or Kafka: R32 (moves)."""

import re
import signal
import threading
import unittest

from tests.harness import apis, wire
from tests.harness.fake_kafka import (
    GROUP_ID_NOT_FOUND,
    HOST,
    NOT_COORDINATOR,
    SILENCE,
    FakeKafka,
    GatewayCluster,
)
from tests.harness.programs import ROSTERD
from tests.harness.timing import wait_until
from tests.harness.wire import compact_array, compact_string, int32

KAFKA_PORT, NODE_PORT = 31100, 31110
SHARE_HEARTBEAT, SHARE_DESCRIBE, SHARE_FETCH, SHARE_ACKNOWLEDGE = 76, 77, 78, 79
STREAMS_HEARTBEAT, LOADING, NODE_ID = 88, 14, 1000001
INVALID_GROUP_ID = 24
GROUPS_MAX = 10000  # SHARE_STREAMS_GROUPS_MAX


def heartbeat(connection, key, group):
    connection.send(key, 1, compact_string(group), True)
    response = connection.receive(True)
    response.int32()
    return response.int16()


def describe(connection, groups):
    """Returns the first group's error."""
    connection.send(SHARE_DESCRIBE, 1, compact_array(map(compact_string, groups)) + bytes(2), True)
    response = connection.receive(True)
    response.int32()
    assert response.uvarint() == len(groups) + 1
    return response.int16()


def commit(connection, group, offset):
    response = apis.call(
        connection,
        "OffsetCommit",
        8,
        group_id=group,
        topics=[{"name": "t", "partitions": [{"committed_offset": offset}]}],
    )
    return response["topics"][0]["partitions"][0]["error_code"]


class Routing(unittest.TestCase):
    def open(self, **settings):
        self.kafka = self.enterContext(FakeKafka(1, KAFKA_PORT))
        self.kafka.create_topic("t", 1)
        for key in (SHARE_HEARTBEAT, STREAMS_HEARTBEAT):
            self.kafka.hooks[key] = lambda call: bytes(7)
        node = self.enterContext(
            GatewayCluster(
                self.kafka,
                1,
                ROSTERD,
                NODE_PORT,
                {"gateway.groups": "ours*", "group.initial.rebalance.delay.ms": 0, **settings},
            )
        )
        self.addCleanup(lambda: self.assertEqual(node.kill(1, signal.SIGTERM), 0))
        self.port = int(re.search(r"port=(\d+)", node.wait_logged(1, "endpoint_opened")[0])[1])
        self.leader, self.endpoint = self.enterContext(node.connect(1)), self.connect()

    def connect(self):
        return self.enterContext(wire.Connection("127.0.0.1", self.port))

    def coordinator(self, group):
        return apis.call(self.leader, "FindCoordinator", 3, key=group)["node_id"]

    def test_each_group_has_one_coordinator(self):
        self.open()
        for connection in (self.leader, self.endpoint):
            found = apis.call(connection, "FindCoordinator", 4, coordinator_keys=["ours", "other"])
            self.assertCountEqual(
                [(row["key"], row["host"], row["port"]) for row in found["coordinators"]],
                [("ours", "127.0.0.1", NODE_PORT + 1), ("other", "127.0.0.1", self.port)],
            )
        self.assertEqual(commit(self.endpoint, "other", 1), 0)
        self.assertEqual(commit(self.endpoint, "ours", 1), NOT_COORDINATOR)
        self.assertEqual(commit(self.leader, "other", 1), NOT_COORDINATOR)
        for names, error in ((["other"], 0), (["other", "ours"], NOT_COORDINATOR)):
            for api, version, groups in (
                ("DescribeGroups", 5, names),
                ("OffsetFetch", 8, [{"group_id": n} for n in names]),
            ):
                response = apis.call(self.endpoint, api, version, groups=groups)
                self.assertEqual({group["error_code"] for group in response["groups"]}, {error})

    def test_lists_have_no_mirrors_or_ledgers(self):
        self.open()
        wait_until(lambda: commit(self.leader, "ours", 1) == 0, 20, "no commit")
        self.kafka.hooks["ListGroups"] = lambda call: {
            "groups": [
                *({"group_id": name} for name in ("ours", "other", "__roster-ledger-azpasza.ours")),
                {"group_id": "ours-share", "protocol_type": "share"},
            ]
        }
        self.assertEqual(
            [
                group["group_id"]
                for connection in (self.leader, self.endpoint)
                for group in apis.call(connection, "ListGroups", 5)["groups"]
            ],
            ["ours", "other", "ours-share"],
        )

    def test_no_client_reaches_a_ledger(self):
        self.open()
        ledger = "__roster-ledger-azpasza.ours"
        self.assertEqual(commit(self.endpoint, ledger, 1), NOT_COORDINATOR)
        self.assertEqual(heartbeat(self.leader, STREAMS_HEARTBEAT, ledger), INVALID_GROUP_ID)

    def test_only_endpoints_have_the_versions_of_an_older_kafka(self):
        self.open()
        self.kafka.versions[8] = 2, 8
        del self.kafka.versions[68]
        for connection, expected in ((self.leader, [10, 1]), (self.endpoint, [8])):
            rows = apis.call(connection, "ApiVersions", 0)["api_keys"]
            self.assertEqual([r["max_version"] for r in rows if r["api_key"] in (8, 68)], expected)

    def test_a_join_outlasts_the_request_timeout(self):
        self.open(**{"gateway.request.timeout.ms": 1000})
        rebalanced = threading.Event()
        self.addCleanup(rebalanced.set)
        self.kafka.hooks["JoinGroup"] = lambda call: rebalanced.wait() and {"generation_id": 7}
        self.kafka.hooks["ListGroups"] = lambda call: SILENCE
        apis.send(self.endpoint, "JoinGroup", 5, group_id="other")
        wait_until(lambda: self.kafka.calls("JoinGroup"), 20, "the join does not pass")
        self.assertRaises(wire.ClosedError, apis.call, self.connect(), "ListGroups", 0)
        rebalanced.set()
        self.assertEqual(apis.receive(self.endpoint, "JoinGroup", 5)["generation_id"], 7)

    def test_a_share_member_marks_its_group_and_a_description_does_not(self):
        self.open()
        wait_until(lambda: describe(self.leader, ["ours"]) == GROUP_ID_NOT_FOUND, 20, "no response")
        self.assertEqual(heartbeat(self.endpoint, SHARE_HEARTBEAT, "ours"), NOT_COORDINATOR)
        self.assertEqual(self.coordinator("ours"), NODE_ID)
        wait_until(
            lambda: heartbeat(self.leader, SHARE_HEARTBEAT, "ours") == NOT_COORDINATOR,
            20,
            "no mark",
        )
        self.assertEqual(self.coordinator("ours"), 1)
        self.assertEqual(heartbeat(self.endpoint, SHARE_HEARTBEAT, "ours"), 0)

    def test_streams_takes_the_offsets_of_its_classic_group_along(self):
        self.open(**{"gateway.offsets.mirror.interval.ms": 600000})
        wait_until(lambda: commit(self.leader, "ours", 5) == 0, 20, "no commit")
        self.assertEqual(heartbeat(self.leader, SHARE_HEARTBEAT, "ours"), GROUP_ID_NOT_FOUND)
        member = apis.call(
            self.leader,
            "JoinGroup",
            3,
            group_id="ours",
            protocol_type="p",
            session_timeout_ms=600000,
            rebalance_timeout_ms=600000,
            protocols=[{"name": "p"}],
        )["member_id"]
        self.assertEqual(heartbeat(self.leader, STREAMS_HEARTBEAT, "ours"), LOADING)
        apis.call(self.leader, "LeaveGroup", 0, group_id="ours", member_id=member)
        wait_until(
            lambda: heartbeat(self.leader, STREAMS_HEARTBEAT, "ours") == NOT_COORDINATOR,
            20,
            "no mark",
        )
        self.assertEqual(self.kafka.offsets["ours"]["t", 0][0], 5)
        self.assertEqual(commit(self.leader, "ours", 6), NOT_COORDINATOR)
        self.assertEqual(commit(self.endpoint, "ours", 6), 0)

    def test_groups_in_one_request_are_limited(self):
        self.open()
        self.assertEqual(describe(self.leader, ["other"] * GROUPS_MAX), NOT_COORDINATOR)
        self.assertRaises(wire.ClosedError, describe, self.leader, ["other"] * (GROUPS_MAX + 1))

    def test_share_responses_name_no_broker(self):
        def endpoints(host, port):
            return compact_array([int32(1) + compact_string(host) + int32(port) + bytes(2)]) + b"\0"

        def fetched(size):
            return bytes(19) + compact_string("r" * size) + compact_array([bytes(19)]) + b"\0"

        self.open()
        mapped = endpoints("127.0.0.1", self.port)
        for key, version, head, partition, tail in (
            (SHARE_ACKNOWLEDGE, 1, 8, bytes(17), mapped),
            (SHARE_ACKNOWLEDGE, 2, 12, bytes(17), mapped),
            (SHARE_FETCH, 1, 12, fetched(10), mapped),
            (SHARE_FETCH, 2, 12, fetched(1 << 20), b"\1\1\x7f\x13" + bytes(0x13)),
        ):
            body = bytes(head) + compact_array([bytes(16) + compact_array([partition] * 2) + b"\0"])
            self.kafka.canned[key, version] = body + endpoints(HOST, KAFKA_PORT + 1)
            self.endpoint.send(key, version, b"", True)
            response = self.endpoint.receive()
            self.assertTrue(response.take(len(body)) == body)
            self.assertEqual(response.take(len(tail)), tail)
