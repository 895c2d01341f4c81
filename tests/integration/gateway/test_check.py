"""rosterctl gateway check, and a gateway whose gateway.groups has its default."""

import json
import shlex
import signal
import socket
import subprocess
import unittest

from tests.harness import acls, http_api, logins
from tests.harness.apis import APIS, call
from tests.harness.fake_kafka import SILENCE, FakeKafka, GatewayCluster
from tests.harness.programs import ROSTERCTL, ROSTERD
from tests.harness.timing import wait_until

KAFKA_PORT, NODE_PORT = 30800, 30810
SASL = "SASL_PLAINTEXT"
SETTINGS = {
    "gateway.groups": None,
    "gateway.security.protocol": SASL,
    "gateway.sasl.mechanism": "PLAIN",
    "gateway.sasl.username": "roster",
    "gateway.sasl.password": "x",
    "gateway.socket.connection.setup.timeout.ms": 600_000,
    "gateway.request.timeout.ms": 600_000,
    "sasl.enabled.mechanisms": "PLAIN",
}


class Case(unittest.TestCase):
    NODES = 1

    def setUp(self):
        self.kafka = self.enterContext(FakeKafka(2, KAFKA_PORT, users={"roster": "x"}))
        self.kafka.create_topic("t", 1)
        self.cluster = self.enterContext(
            GatewayCluster(self.kafka, self.NODES, ROSTERD, NODE_PORT, SETTINGS, SASL)
        )
        self.brokers = [f"broker {at}" for at in self.kafka.bootstrap().split(",")]
        wait_until(lambda: self.ctl().returncode == 0, 20, self.ctl)

    def tearDown(self):
        self.assertEqual(self.cluster.kill(1, signal.SIGTERM), 0, self.cluster.tails())

    def ctl(self, *args):
        node = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        command = [ROSTERCTL, "-b", node, "--timeout", "100s", "gateway", "check", *args]
        return subprocess.run(command, text=True, capture_output=True, check=False)

    def problems(self, status, *args):
        done = self.ctl("-o", "json", *args)
        self.assertEqual(done.returncode, status, done)
        self.report = json.loads(done.stdout)
        return {
            row["check"]: "{result} {nodes} {detail}".format(**row)
            for row in self.report["checks"]
            if row["result"] != "ok"
        }


class OneNode(Case):
    def test_kafka_coordinates_groups_by_default(self):
        with self.cluster.connect(1) as client:
            logins.login(client, "roster", "x", "PLAIN")
            wait_until(
                lambda: (
                    call(client, "FindCoordinator", 3, key="g")["node_id"] in self.kafka.brokers
                ),
                20,
                self.cluster.tails,
            )

    def test_permissions(self):
        group = "it's $a group"
        names = "--group", group, "--topic", "t,u"
        for denied, operation, resource in (
            ((acls.DESCRIBE, acls.TOPIC, "t"), "Describe", "topic"),
            ((acls.READ, acls.TOPIC, "u"), "Read", "topic"),
            ((acls.DESCRIBE, acls.GROUP, group), "Describe", "group"),
            ((acls.READ, acls.GROUP, group), "Read", "group"),
            ((acls.DELETE, acls.GROUP, group), "Delete", "group"),
        ):
            self.kafka.allows = lambda _, *right, denied=denied: right != denied
            self.assertEqual([*self.problems(1, *names)], [f"{resource} {denied[2]}: {operation}"])
            (grant,) = self.report["grants"]
            self.assertEqual(
                shlex.split(grant)[3:],
                [
                    f"--operation={operation}",
                    f"--{resource}={denied[2]}",
                    "--allow-principal=User:roster",
                ],
            )
        self.assertEqual(self.kafka.calls("FindCoordinator"), [])  # It can create a topic.
        self.assertFalse(any(c.request["topics"] for c in self.kafka.calls("OffsetDelete")))
        for c in self.kafka.calls("Metadata"):
            self.assertFalse(c.request["topics"] and c.request["allow_auto_topic_creation"])

        self.kafka.hooks["Heartbeat"] = lambda _: {"error_code": -1}
        self.assertEqual([*self.problems(5)], ["group *: Read"])
        self.assertEqual(self.report["grants"], [])

    def test_brokers(self):
        old = [{"api_key": api.key, "max_version": 9} for api in set(APIS.values())]
        self.kafka.brokers[2].hooks["ApiVersions"] = lambda _: {"api_keys": old}
        self.assertIn("failed 1 version:", self.problems(1)[self.brokers[1]])
        self.kafka.brokers[2].stop()
        self.kafka.users["roster"] = "changed"  # Established sessions still work.
        found = self.problems(1)
        self.assertIn("failed 1 login:", found[self.brokers[0]])
        self.assertIn("failed 1 connect:", found[self.brokers[1]])
        self.assertIn("untested", found["topic *: Read"])

    def test_waiting_checks_end_with_their_client_or_node(self):
        def begin():
            before = len(self.kafka.calls("Heartbeat"))
            client = socket.create_connection(("127.0.0.1", self.cluster.admin_ports[1]))
            client.sendall(
                b"GET /node/gateway/check?group=slow HTTP/1.1\r\nHost: localhost\r\n\r\n"
            )
            wait_until(lambda: len(self.kafka.calls("Heartbeat")) > before, 20, self.cluster.tails)
            return self.enterContext(client)

        def status(query=""):
            return http_api.get(self.cluster, 1, f"/node/gateway/check{query}").status

        self.kafka.hooks["Heartbeat"] = lambda c: (
            SILENCE if c.request["group_id"] == "slow" else None
        )
        first, _ = begin(), begin()
        self.assertEqual(status(), 503)
        first.close()
        wait_until(lambda: status() == 200, 20, self.cluster.tails)
        self.assertEqual(status("?topic=" + "t," * 33), 400)


class ThreeNodes(Case):
    NODES = 3

    def test_each_node_is_tested(self):
        self.cluster.kill(3)
        self.assertIn("untested 3 ", self.problems(5)["node"])
        self.cluster.reconfigure({"gateway.sasl.password": "wrong"})
        self.cluster.restart(3)
        self.assertIn("failed 3 login:", self.problems(1)[self.brokers[0]])
