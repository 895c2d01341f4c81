"""gateway.shared.host and its HAProxy. scenarios/load_balancer.py has the real clients."""

import concurrent.futures
import json
import queue
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

from tests.harness import apis, proxies, wire
from tests.harness.certificates import Authority
from tests.harness.fake_kafka import SILENCE, FakeKafka, GatewayCluster
from tests.harness.programs import ROSTERD, rosterctl
from tests.harness.timing import wait_until
from tests.integration.gateway.test_node_loss import (
    BROKERS,
    GROUP,
    NODE_ID_BASE,
    TRANSACTION,
    connect,
)

KAFKA_PORT, NODE_PORT = 30300, 30310
HOST, FIRST_PORT = "brokers.example.test", 7001
SETTINGS = {
    "gateway.groups": None,
    "gateway.shared.host": HOST,
    "gateway.advertised.port": FIRST_PORT,
}


class Case(unittest.TestCase):
    def start(self, count, settings=None, protocol="PLAINTEXT"):
        self.kafka = self.enterContext(FakeKafka(len(BROKERS), KAFKA_PORT))
        self.kafka.coordinators["at-3"] = 3
        settings = SETTINGS | (settings or {})
        self.nodes = self.enterContext(
            GatewayCluster(self.kafka, count, ROSTERD, NODE_PORT, settings, protocol)
        )
        self.wait_open(BROKERS)

    def port(self, broker):
        return self.nodes.first_ports[1] + BROKERS.index(broker)

    def is_open(self, broker, host="127.0.0.1"):
        with socket.socket() as client:
            return client.connect_ex((host, self.port(broker))) == 0

    def wait_open(self, brokers):
        """Waits until node 1 has the ports of exactly these brokers open."""
        wait_until(lambda: list(filter(self.is_open, BROKERS)) == brokers, 60, self.nodes.tails)

    def ctl(self, *args):
        admin = f"127.0.0.1:{self.nodes.admin_ports[1]}"
        return json.loads(rosterctl("-b", admin, "-o", "json", "gateway", *args).stdout)


class Addresses(Case):
    def test_a_lost_node_changes_no_address_and_no_id(self):
        self.start(3)
        self.nodes.kill(3, signal.SIGTERM)
        self.nodes.wait_agreed()
        expected = {broker: (HOST, FIRST_PORT + slot) for slot, broker in enumerate(BROKERS)}
        for library in ("librdkafka", "2.10.0"), ("librdkafka", "2.0.2"), ("kgo", "1"):
            with connect(self.port(1), *library) as connection:
                listed = connection.metadata([])["brokers"]
                self.assertEqual(listed[NODE_ID_BASE + 1], ("127.0.0.1", self.nodes.ports[1]))
                self.assertEqual({i: at for i, at in listed.items() if at[0] == HOST}, expected)
                for kind in GROUP, TRANSACTION:
                    found = apis.call(connection, "FindCoordinator", 2, key="at-3", key_type=kind)
                    self.assertEqual(found["node_id"], 3)
                    self.assertEqual((found["host"], found["port"]), expected[3])
        self.assertEqual(self.nodes.logged(1, "producer_needs_upgrade"), [])
        (endpoint,) = self.ctl("status")["brokers"][0]["endpoints"]
        self.assertEqual((endpoint["host"], endpoint["node_id"]), (HOST, None))


class Ports(Case):
    def test_a_port_follows_its_broker_without_a_majority(self):
        self.start(3)
        self.nodes.kill(2)
        self.nodes.kill(3)
        self.kafka.brokers[2].stop()
        self.wait_open([1, 3])
        self.kafka.brokers[2].start()
        self.wait_open(BROKERS)

    def test_clients_do_not_wait_for_a_silent_broker(self):
        self.start(1)
        with wire.Connection("127.0.0.1", self.port(2)) as connection:
            apis.call(connection, "ApiVersions", 2)
            for api in "ApiVersions", "Metadata", "Produce":
                self.kafka.brokers[2].hooks[api] = lambda _: SILENCE
            apis.send(connection, "Produce", 7, acks=1)
            self.wait_open([1, 3])
            with self.assertRaises(wire.ClosedError):
                apis.receive(connection, "Produce", 7)

    def test_a_lost_broker_gets_no_old_request_later(self):
        """Only a reset keeps the node's kernel from delivering what it still has to send."""
        self.start(1)
        broker, calls, is_over = self.kafka.brokers[2], queue.Queue(), threading.Event()
        self.addCleanup(is_over.set)

        def hold(call):
            calls.put(call)
            is_over.wait()
            return SILENCE

        with wire.Connection("127.0.0.1", self.port(2)) as connection:
            broker.hooks["Produce"] = hold
            apis.send(connection, "Produce", 7, acks=1)
            at_broker = calls.get(timeout=60).socket
            for api in "ApiVersions", "Metadata":
                broker.hooks[api] = lambda _: SILENCE
            at_broker.settimeout(60)
            self.assertRaises(ConnectionResetError, at_broker.recv, 1)


class LoadBalancer(Case):
    # Node 1's ports on another host, so that the test needs no further ones.
    BALANCER = "127.0.78.2"

    def setUp(self):
        self.start(3, {"gateway.socket.connection.setup.timeout.ms": 600_000})

    def start_haproxy(self):
        nodes = self.nodes
        command = proxies.gateway_haproxy(
            nodes.directory, self.BALANCER, self.port(1), nodes, is_patient=True
        )
        process = self.enterContext(subprocess.Popen(command))
        self.addCleanup(process.terminate)
        wait_until(lambda: self.is_open(1, self.BALANCER), 20, nodes.tails)

    def call(self, broker):
        with wire.Connection(self.BALANCER, self.port(broker)) as connection:
            apis.call(connection, "ApiVersions", 2)

    def test_no_connection_fails_while_one_node_has_the_port_open(self):
        # These nodes pass the health check, and refuse every connection to a broker's port.
        self.nodes.reconfigure({"gateway.security.protocol": "SSL"})
        for i in 2, 3:
            self.nodes.kill(i)
            self.nodes.restart(i)
            self.nodes.wait_logged(i, "endpoint_withdrawn broker=2")
        self.start_haproxy()
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            list(pool.map(self.call, [2] * 400))

    def test_a_dead_broker_fails_its_own_connections_only(self):
        self.start_haproxy()
        self.kafka.brokers[2].stop()
        for i in self.nodes.ids:
            self.nodes.wait_logged(i, "endpoint_withdrawn broker=2")
        self.assertRaises(OSError, self.call, 2)
        self.call(1)


class Check(Case):
    def results(self):
        rows = self.ctl("check")["checks"]
        shared = [row for row in rows if row["check"].startswith("shared host")]
        return ["{result} {nodes} {detail}".format(**row) for row in shared]

    def restart_with(self, settings):
        self.nodes.kill(3)
        self.nodes.reconfigure(settings)
        self.nodes.restart(3)
        self.nodes.wait_agreed()

    def test_each_certificate_must_cover_the_host(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        complete = authority.node(hosts=["127.0.0.1", HOST])
        self.start(3, {"ssl.keystore.location": complete.pem}, "SSL")
        self.restart_with({"ssl.keystore.location": authority.node("other").pem})
        covered, lacking = self.results()
        self.assertEqual(covered, f"ok 1,2 {HOST}, which the certificate covers")
        self.assertIn(f"failed 3 the certificate does not cover {HOST}", lacking)
        self.nodes.wait_logged(3, "certificate_lacks_host", HOST)

    def test_all_nodes_must_advertise_the_same(self):
        self.start(3)
        self.assertEqual(self.results(), [f"ok 1,2,3 {HOST}"])
        self.restart_with({"gateway.advertised.port": 8001})
        self.assertIn(f"failed 3 {HOST}, from port 8001", self.results()[1])
        self.restart_with({"gateway.shared.host": ""})
        self.assertIn("failed 3 gateway.shared.host is not set", self.results()[1])
