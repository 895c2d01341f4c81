"""librdkafka finds Kafka's coordinators after the loss of a node (rewrite_coordinator.c).
A frozen node forwards no old request. scenarios/node_loss.py has the real clients."""

import contextlib
import ctypes
import os
import signal
import time
import unittest

from tests.harness import apis, wire
from tests.harness.fake_kafka import FakeKafka, GatewayCluster
from tests.harness.programs import ROSTERD, rosterctl
from tests.harness.timing import wait_until

KAFKA_PORT, NODE_PORT = 30200, 30210
GROUP, TRANSACTION = 0, 1
BROKERS = [1, 2, 3]
NODE_ID_BASE = 1_000_000
RESET_PERIOD_S = 3


def connect(port, library, version="2.10.0"):
    connection = wire.Connection("127.0.0.1", port)
    apis.call(
        connection, "ApiVersions", 3, client_software_name=library, client_software_version=version
    )
    return connection


class Librdkafka:
    """Keeps a coordinator as librdkafka does. It accepts only an id that Metadata lists, and copies
    the address only when the id changes. An error makes a consumer forget the id."""

    def __init__(self, key_type, broker):
        self.key_type, self.broker = key_type, broker
        self.id = self.port = None

    def look_up(self, port):
        with connect(port, "librdkafka") as connection:
            found = apis.call(
                connection, "FindCoordinator", 2, key=f"at-{self.broker}", key_type=self.key_type
            )
            listed = connection.metadata([])["brokers"]
        if found["error_code"] and self.key_type == GROUP:
            self.id = self.port = None
        elif found["node_id"] in listed and found["node_id"] != self.id:
            self.id = found["node_id"]
            _, self.port = listed[self.id]


class NodeLoss(unittest.TestCase):
    def setUp(self):
        self.kafka = self.enterContext(FakeKafka(len(BROKERS), KAFKA_PORT))
        self.kafka.coordinators.update({f"at-{broker}": broker for broker in BROKERS})
        self.nodes = self.enterContext(
            GatewayCluster(self.kafka, 3, ROSTERD, NODE_PORT, {"gateway.groups": None})
        )
        self.wait_without_aliases()
        self.clients = [
            Librdkafka(key_type, broker) for key_type in (GROUP, TRANSACTION) for broker in BROKERS
        ]
        self.wait_connected(self.nodes.ids, self.nodes.ports[1])

    def listed(self, port, library):
        """The broker ids in Metadata, without those of the nodes."""
        with connect(port, library) as connection:
            ids = connection.metadata([])["brokers"]
        return sorted(i for i in ids if i - NODE_ID_BASE not in self.nodes.ids)

    def wait(self, probe, problem):
        def tolerant():
            try:
                return probe()
            except OSError:  # a node that has not caught up closes librdkafka's connections
                return False

        wait_until(tolerant, 20, problem)

    def wait_without_aliases(self):
        ports = [*self.nodes.ports.values(), *self.nodes.first_ports.values()]
        self.wait(
            lambda: all(self.listed(port, "librdkafka") == BROKERS for port in ports),
            "Metadata does not list exactly Kafka's brokers",
        )

    def wait_connected(self, nodes, lookup_port):
        """Each client looks up its coordinator until it has its port on one of [nodes]."""

        def is_connected(client):
            slot = BROKERS.index(client.broker)
            return client.port in [self.nodes.first_ports[i] + slot for i in nodes]

        def reconnect():
            for client in self.clients:
                if not is_connected(client):
                    client.look_up(lookup_port)
            return all(map(is_connected, self.clients))

        self.wait(reconnect, lambda: f"not all are on {nodes}: {list(map(vars, self.clients))}")

    def test_a_rolling_restart_with_lookups_at_endpoints(self):
        for lost in self.nodes.ids:
            self.nodes.kill(lost, signal.SIGTERM)
            others = self.nodes.alive()
            self.wait_connected(others, self.nodes.first_ports[others[0]])
            self.nodes.restart(lost)
            self.wait_without_aliases()

    def test_a_killed_node_that_is_not_the_advertised_one(self):
        """A producer gets there by Metadata that it cached during an earlier failure."""
        for client in self.clients:
            client.port = self.nodes.first_ports[3] + BROKERS.index(client.broker)
        self.nodes.kill(3)
        self.wait_connected([1, 2], self.nodes.ports[1])

    def test_a_frozen_node(self):
        self.nodes.kill(3, signal.SIGSTOP)
        self.addCleanup(self.nodes.kill, 3)
        self.wait_connected([1, 2], self.nodes.ports[1])

    def test_a_node_that_is_removed_before_it_stops(self):
        admin = f"127.0.0.1:{self.nodes.admin_ports[1]}"
        removal = rosterctl("-b", admin, "cluster", "remove", 3, "--force")
        self.assertEqual(removal.returncode, 0, removal.stderr)
        with self.nodes.connect(1) as connection:
            wait_until(
                lambda: NODE_ID_BASE + 3 not in connection.metadata([])["brokers"],
                20,
                "the node is still listed",
            )
        self.nodes.kill(3)
        self.wait_connected([1, 2], self.nodes.ports[1])

    def test_a_lookup_of_a_group_succeeds_on_retry_with_kafkas_id(self):
        """A producer that commits offsets would wait for ever for an alias that has ended."""
        self.nodes.kill(3)
        self.wait_connected([1, 2], self.nodes.ports[1])
        first_period = time.time() // RESET_PERIOD_S
        found = []
        with connect(self.nodes.first_ports[1], "librdkafka") as connection:

            def has_retried():
                found.append(apis.call(connection, "FindCoordinator", 2, key="at-3")["node_id"])
                return -1 in found and found[-1] != -1

            wait_until(has_retried, 20, lambda: f"the lookups have found {set(found)}")
        periods = time.time() // RESET_PERIOD_S - first_period + 1
        self.assertEqual(set(found), {-1, 3})
        self.assertLessEqual(found.count(-1), periods)

    def test_franz_go_gets_an_id_that_makes_it_refresh_its_metadata(self):
        self.nodes.kill(3)
        self.wait_connected([1, 2], self.nodes.ports[1])
        for key_type in GROUP, TRANSACTION:
            with connect(self.nodes.ports[1], "kgo") as connection:
                found = apis.call(connection, "FindCoordinator", 2, key="at-3", key_type=key_type)
                self.assertNotIn(found["node_id"], BROKERS)
                self.assertIn(found["node_id"], connection.metadata([])["brokers"])

    def test_an_old_librdkafka_sees_no_alias_but_forgets_a_groups_coordinator(self):
        self.nodes.kill(3)
        self.wait_connected([1, 2], self.nodes.ports[1])
        sees_alias = {
            "2.0.2": False,
            "2.12.0-rdkafka-2.9.0": False,
            "dev": False,
            "1.4.0-librdkafka-2.10.0": True,
            "3.0.0": True,
        }
        for version, expected in sees_alias.items():
            with connect(self.nodes.ports[1], "librdkafka", version) as connection:
                highest = max(connection.metadata([])["brokers"])
            self.assertEqual(highest > NODE_ID_BASE + 3, expected, version)
        with connect(self.nodes.ports[1], "librdkafka", "2.0.2") as connection:
            wait_until(
                lambda: apis.call(connection, "FindCoordinator", 2, key="at-3")["error_code"],
                20,
                "no lookup is rejected",
            )

    def test_an_old_librdkafka_producer_is_logged(self):
        self.assertEqual(self.nodes.logged(1, "producer_needs_upgrade"), [])
        with connect(self.nodes.ports[1], "librdkafka", "2.0.2") as connection:
            apis.call(connection, "FindCoordinator", 2, key="at-3", key_type=TRANSACTION)
        self.nodes.wait_logged(1, "producer_needs_upgrade")

    def test_other_libraries_see_no_alias(self):
        self.nodes.kill(3)
        self.wait_connected([1, 2], self.nodes.ports[1])
        for port in (self.nodes.ports[1], self.nodes.first_ports[1]):
            self.assertEqual(self.listed(port, "sarama"), BROKERS)
            with connect(port, "sarama") as connection:
                found = apis.call(
                    connection, "FindCoordinator", 2, key="at-3", key_type=TRANSACTION
                )
            self.assertEqual(found["node_id"], 3)

    def test_a_broker_is_not_asked_to_confirm_its_alias(self):
        self.nodes.kill(3)
        self.wait_connected([1, 2], self.nodes.ports[1])
        moved = self.clients[-1]
        with wire.Connection("127.0.0.1", moved.port) as connection:
            apis.call(
                connection,
                "ApiVersions",
                5,
                client_software_name="librdkafka",
                client_software_version="2",
                cluster_id=self.kafka.cluster_id,
                node_id=moved.id,
            )
        requests = [call.request for call in self.kafka.calls("ApiVersions") if call.version == 5]
        (request,) = [it for it in requests if it["client_software_name"] == "librdkafka"]
        self.assertEqual((request["cluster_id"], request["node_id"]), (None, -1))


class Pause(unittest.TestCase):
    def setUp(self):
        self.kafka = self.enterContext(FakeKafka(1, KAFKA_PORT))
        self.node = self.enterContext(
            GatewayCluster(
                self.kafka,
                1,
                ROSTERD,
                NODE_PORT,
                {"gateway.pause.max.ms": 1000, "gateway.groups": ""},
            )
        )
        self.node.wait_logged(1, "endpoint_opened")

    def connect(self):
        return self.enterContext(wire.Connection("127.0.0.1", self.node.first_ports[1]))

    def working_connection(self):
        def attempt():
            try:
                connection = self.connect()
                apis.call(connection, "ApiVersions", 2)
            except OSError:  # a busy machine pauses the node too
                return None
            return connection

        return wait_until(attempt, 20, self.node.tails)

    def freeze(self):
        self.node.kill(1, signal.SIGSTOP)
        os.waitid(os.P_PID, self.node.pid(1), os.WSTOPPED)  # all threads have stopped

    def assert_request_is_dropped(self, connection):
        apis.send(connection, "Produce", 7, acks=1)
        time.sleep(1.5)
        self.node.kill(1, signal.SIGCONT)
        with self.assertRaises(ConnectionError):
            apis.receive(connection, "Produce", 7)
        self.node.wait_logged(1, "endpoint_connection_", "gateway.pause.max.ms")
        self.working_connection()
        self.assertEqual(self.kafka.calls("Produce"), [])

    @contextlib.contextmanager
    def main_thread_stopped(self):
        """Unlike SIGSTOP, ptrace(2) stops a single thread."""
        seize, interrupt, detach = 0x4206, 0x4207, 17
        ptrace, pid = ctypes.CDLL(None).ptrace, self.node.pid(1)
        for request in seize, interrupt:
            self.assertEqual(ptrace(request, pid, None, None), 0)
        os.waitpid(pid, 0)
        yield
        self.assertEqual(ptrace(detach, pid, None, None), 0)

    def test_in_the_main_loop_alone(self):
        connection = self.working_connection()
        with self.main_thread_stopped():
            apis.send(connection, "OffsetCommit", 8, group_id="g")
            time.sleep(3)
        with self.assertRaises(ConnectionError):
            apis.receive(connection, "OffsetCommit", 8)
        self.assertEqual(self.kafka.calls("OffsetCommit"), [])

    def test_on_an_open_connection(self):
        connection = self.working_connection()
        self.freeze()
        self.assert_request_is_dropped(connection)

    def test_on_a_connection_that_waits_to_be_accepted(self):
        self.freeze()
        self.assert_request_is_dropped(self.connect())
