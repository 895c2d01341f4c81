"""The settings of groups in Kafka's config APIs, at every listener and endpoint."""

import json
import unittest
import urllib.request

from tests.harness import apis, logins
from tests.harness.fake_kafka import FakeKafka, GatewayCluster
from tests.harness.programs import ROSTERD
from tests.harness.timing import wait_until
from tests.harness.wire import (
    Connection,
    Reader,
    array,
    compact_array,
    compact_string,
    int16,
    int32,
    string,
)

KAFKA_PORT, NODE_PORT = 31720, 31730
ALTER, INCREMENTAL, LIST = 33, 44, 74
GROUP, GROUP_SOURCE = 32, 8
DENIED, INVALID_CONFIG, INVALID_REQUEST, POLICY_VIOLATION = 30, 40, 42, 44
SESSION, HEARTBEAT = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"
SHARE = "share.auto.offset.reset"


def alter(connection, groups, api=INCREMENTAL, validates=False):
    """[groups] is {name: {key: value}}; None deletes. Returns (error, message) for each group."""

    def entry(key, value):
        return string(key) + bytes([value is None] * (api == INCREMENTAL)) + string(value)

    response = connection.call(
        api,
        0,
        array(
            [
                bytes([GROUP]) + string(name) + array([entry(*item) for item in entries.items()])
                for name, entries in groups.items()
            ]
        )
        + bytes([validates]),
    )
    response.int32()
    return response.array(
        lambda: (response.int16(), response.string(), response.int8(), response.string())[:2]
    )


def results(connection, *names):
    return apis.call(
        connection,
        "DescribeConfigs",
        4,
        resources=[
            {"resource_type": GROUP, "resource_name": name, "configuration_keys": None}
            for name in names
        ],
    )["results"]


def describe(connection, name):
    """The settings that are not defaults, or an error."""
    (result,) = results(connection, name)
    return result["error_code"] or {
        row["name"]: row["value"]
        for row in result["configs"]
        if row["config_source"] == GROUP_SOURCE
    }


class Kafka(FakeKafka):
    """Stores any group configuration. [errors] maps users to the error that they get."""

    def __init__(self, **more):
        super().__init__(1, KAFKA_PORT, **more)
        self.configs, self.errors = {}, {}
        self.versions |= {ALTER: (0, 2), INCREMENTAL: (0, 1), LIST: (0, 1)}
        self.hooks = {
            ALTER: self.alter,
            INCREMENTAL: self.alter,
            LIST: self.list,
            "DescribeConfigs": self.describe,
        }

    def alter(self, call):
        body, error = Reader(call.body), self.errors.get(call.user, 0)
        groups = body.array(
            lambda: (
                body.int8(),
                body.string(),
                body.array(
                    lambda: (body.string(), body.take(call.key == INCREMENTAL), body.string())[::2]
                ),
            )
        )
        for _, name, entries in [] if error or body.int8() else groups:
            kept = self.configs.get(name, {}) if call.key == INCREMENTAL else {}
            self.configs[name] = kept | dict(entries)
        return int32(0) + array(
            [int16(error) + string(None) + bytes([GROUP]) + string(name) for _, name, _ in groups]
        )

    def describe(self, call):
        return {
            "results": [
                {
                    "error_code": self.errors.get(call.user, 0),
                    "resource_type": GROUP,
                    "resource_name": name,
                    "configs": [
                        {"name": key, "value": value, "config_source": GROUP_SOURCE}
                        for key, value in self.configs.get(name, {}).items()
                    ],
                }
                for name in (row["resource_name"] for row in call.request["resources"])
            ]
        }

    def list(self, _):
        return (
            bytes(7)
            + compact_array(
                [
                    compact_string(name) + bytes([GROUP, 0])
                    for name in self.configs
                    if self.configs[name]
                ]
            )
            + b"\0"
        )


class GroupConfigs(unittest.TestCase):
    def start(self, count, settings, protocol="PLAINTEXT", **more):
        self.kafka = self.enterContext(Kafka(**more))
        self.nodes = self.enterContext(
            GatewayCluster(self.kafka, count, ROSTERD, NODE_PORT, settings, protocol)
        )

    def tearDown(self):
        for i in self.nodes.alive():
            self.assertEqual(self.nodes.kill(i, 15), 0, self.nodes.tails())

    def connect(self, port):
        def attempt():
            try:
                return self.enterContext(Connection("127.0.0.1", port))
            except OSError:
                return None

        return wait_until(attempt, 20, self.nodes.tails)

    def test_every_address_alters_and_describes(self):
        self.start(3, {})
        ports = [*self.nodes.first_ports.values(), *self.nodes.ports.values()]
        for value, port in enumerate(ports, 50000):
            client = self.connect(port)
            groups = {"g": {SESSION: str(value)}, "h": {"roster.max.shards": str(value)}}
            self.assertEqual(alter(client, groups), [(0, None)] * 2)
            wait_until(
                lambda: {name: describe(client, name) for name in groups} == groups, 20, port
            )
            self.assertIn("45000 to 60000", alter(client, {"g": {SESSION: "1"}})[0][1])
        self.assertEqual(self.kafka.configs, {"g": {}, "h": {}})

    def test_invalid_and_replaced_settings(self):
        self.start(1, {"group.consumer.max.heartbeat.interval.ms": 45000})
        client = self.connect(self.nodes.first_ports[1])
        self.kafka.configs["g"] = {SESSION: "55555"}
        kept = {SESSION: "45000", "roster.crash.backoff": "true"}
        alter(client, {"g": kept})
        for key, value in (
            ("colour", "1"),
            (SHARE, "earliest"),
            (HEARTBEAT, "soon"),
            ("roster.rebalance.delay.ms", "3600001"),
            ("roster.crash.backoff", "1"),
        ):
            ((error, message),) = alter(client, {"g": {SESSION: "46000", key: value}})
            self.assertEqual(error, INVALID_CONFIG)
            self.assertIn(key, message)
        self.assertIn("must exceed", alter(client, {"g": {HEARTBEAT: "45000"}})[0][1])
        self.assertEqual(alter(client, {"g": {SESSION: "47000"}}, validates=True), [(0, None)])
        self.assertEqual(describe(client, "g"), kept)
        alter(client, {"g": {HEARTBEAT: "6000"}}, ALTER)
        self.assertEqual(describe(client, "g"), {HEARTBEAT: "6000"})
        self.assertEqual(self.kafka.configs, {"g": {SESSION: "55555"}})
        self.kafka.errors[None] = INVALID_REQUEST  # as from Kafka 3.9
        alter(client, {"g": {HEARTBEAT: None}})
        self.assertEqual(describe(client, "g"), {})

    def test_number_of_groups(self):
        self.start(1, {})
        client = self.connect(self.nodes.first_ports[1])
        for count, errors in (
            (1000, (INVALID_CONFIG, 0)),
            (1001, (POLICY_VIOLATION, INVALID_REQUEST)),
        ):
            groups = {f"g{i}": {"colour": "1"} for i in range(count)}
            self.assertEqual(
                (alter(client, groups)[-1][0], results(client, *groups)[-1]["error_code"]), errors
            )

    def test_kafka_keeps_its_groups_and_keys(self):
        self.start(1, {"gateway.groups": "own-*"})
        client = self.connect(self.nodes.first_ports[1])
        kafkas = {"other": {SESSION: "1"}, "own-new": {SHARE: "earliest"}}
        groups = {"own-g": {SESSION: "50000"}, **kafkas}
        self.assertEqual(alter(client, groups, ALTER)[0][0], POLICY_VIOLATION)
        self.assertEqual(alter(client, groups), [(0, None)] * 3)
        self.assertEqual(alter(client, {"own-g": {SHARE: "earliest"}})[0][0], INVALID_CONFIG)
        self.assertEqual(self.kafka.configs, {"own-g": {}, **kafkas})
        self.assertEqual({name: describe(client, name) for name in groups}, groups)
        client.send(LIST, 1, bytes([2, GROUP, 0]), True)
        response = client.receive(True)
        response.take(6)
        self.assertCountEqual(
            response.compact_array(lambda: (response.compact_string(), response.take(2))[0]), groups
        )

    def test_kafka_authorizes_its_users(self):
        self.start(
            1,
            {
                "gateway.security.protocol": "SASL_PLAINTEXT",
                "gateway.sasl.username": "gateway",
                "gateway.sasl.password": "x",
                "authorizer.class.name": "StandardAuthorizer",
                "super.users": "User:eve;User:ANONYMOUS",
            },
            "SASL_PLAINTEXT",
            users=dict.fromkeys(("gateway", "ann", "eve"), "x"),
        )
        for port in (self.nodes.first_ports[1], self.nodes.ports[1]):
            ann, eve = self.connect(port), self.connect(port)
            logins.login(ann, "ann", "x", logins.SHA_256)
            logins.login(eve, "eve", "x", logins.SHA_256)
            self.assertEqual(alter(ann, {"g": {SESSION: "50000"}}), [(0, None)])
            for error in (DENIED, INVALID_REQUEST):
                self.kafka.errors["eve"] = error
                self.assertEqual(alter(eve, {"g": {SESSION: "51000"}}), [(error, None)])
                self.assertEqual(describe(eve, "g"), error)
            self.assertEqual(describe(ann, "g"), {SESSION: "50000"})
            urllib.request.urlopen(
                urllib.request.Request(
                    f"http://127.0.0.1:{self.nodes.admin_ports[1]}/v1/acls",
                    json.dumps({"user": "kafka:ann", "deny": ["all"], "groups": ["h"]}).encode(),
                    {"Content-Type": "application/json"},
                )
            ).close()
            self.assertEqual(alter(ann, {"h": {SESSION: "50000"}}), [(DENIED, None)])
            self.assertEqual(describe(ann, "h"), DENIED)

    def test_roster_authorizes_other_clients(self):
        self.start(1, {"authorizer.class.name": "StandardAuthorizer", "super.users": "User:admin"})
        client = self.connect(self.nodes.first_ports[1])
        self.assertEqual(alter(client, {"g": {SESSION: "50000"}}), [(DENIED, None)])
        self.assertEqual(describe(client, "g"), DENIED)
