"""A real consumer meets limits on connections. It is never notified that its login has failed, and
it comes in by itself when there is room."""

import logging
import threading

import kafka

from tests.harness import timing
from tests.harness.metrics import Metrics
from tests.integration.security import sasl


class Consumer(threading.Thread, logging.Handler):
    """Joins a group, commits the offset 7, and leaves. It notes what its library logs."""

    def __init__(self, port):
        threading.Thread.__init__(self, daemon=True)
        logging.Handler.__init__(self)
        self.port, self.lines, self.outcome = port, [], "it still waits"

    def emit(self, record):
        self.lines.append(record.getMessage())

    def run(self):
        try:
            consumer = kafka.KafkaConsumer(
                "jobs",
                bootstrap_servers=f"{sasl.HOSTS['LOGIN']}:{self.port}",
                group_id="g",
                api_version=(2, 1),
                security_protocol="SASL_PLAINTEXT",
                sasl_mechanism="SCRAM-SHA-256",
                sasl_plain_username="alice",
                sasl_plain_password="secret",
                enable_auto_commit=False,
                reconnect_backoff_ms=20,
                reconnect_backoff_max_ms=100,
                retry_backoff_ms=20,
            )
            while not consumer.assignment():
                consumer.poll(20)
            (job,) = consumer.assignment()
            consumer.commit({job: kafka.OffsetAndMetadata(7, "")})
            consumer.committed(job)  # The library may reuse a request from before the commit.
            self.outcome = consumer.committed(job)
            consumer.close()
        except Exception as error:
            self.outcome = error


class Limits(sasl.SaslTest):
    def open(self, settings):
        self.begin(settings={"group.initial.rebalance.delay.ms": 0, **settings})
        self.assertEqual(self.tool.create_topic("jobs", 1), 0)

    def hits(self, limit):
        return Metrics(self.cluster, 1)("roster_limit_hits_total", limit=limit)

    def consumer(self):
        consumer = Consumer(self.cluster.ports[1])
        logging.getLogger("kafka").addHandler(consumer)
        self.addCleanup(logging.getLogger("kafka").removeHandler, consumer)
        consumer.start()
        return consumer

    def assert_works(self, consumer):
        consumer.join(timing.RESPONSE_S)
        self.assertEqual(consumer.outcome, 7, consumer.lines[-9:])
        self.assertNotRegex("\n".join(consumer.lines), "AuthenticationFailed")
        self.assertNotIn("login_rejected", self.log())

    def recovers(self, limit):
        self.open({limit: 6, "coordinator.max.percent.per.ip": 100})
        self.tool.socket.close()
        others = []

        def is_full():
            """The node may not have seen the end of earlier connections yet."""
            client = self.connect()
            if (
                self.outcome_of(
                    lambda: (sasl.logins.login(client, "alice", "secret"), client.metadata([]))
                )
                == 0
            ):
                others.append(client)
            return len(others) == 6

        self.wait(is_full, 20, "there is room for fewer")
        self.assertEqual(self.outcome_of(lambda: self.logged_in().metadata([])), "closed")
        before = self.hits(limit)
        consumer = self.consumer()
        self.wait(lambda: self.hits(limit) >= before + 2, 20, "the consumer does not try again")
        self.assertEqual(consumer.outcome, "it still waits")
        for other in others:
            other.socket.close()
        self.assert_works(consumer)

    def test_connections_of_the_user(self):
        self.recovers("max.connections.per.user")

    def test_connections_count_from_their_login(self):
        self.open({"max.connections.per.user": 1})
        self.logged_in()
        self.assertEqual(self.outcome_of(lambda: self.logged_in().metadata([])), "closed")

    def test_connections_of_the_address(self):
        self.recovers("max.connections.per.ip")

    def test_connections_of_the_node(self):
        self.recovers("max.connections")

    def is_slowed(self, limit):
        """A consumer needs three connections. Only on a busy machine does one miss the limit."""
        before = self.hits(limit)
        self.wait(
            lambda: self.assert_works(self.consumer()) or self.hits(limit) > before,
            60,
            "no consumer meets the limit",
        )

    def test_rate_of_the_user(self):
        self.open({"max.connection.creation.rate.per.user": 2})
        self.is_slowed("max.connection.creation.rate.per.user")

    def test_rate_of_the_node(self):
        self.open({"max.connection.creation.rate": 3})
        self.is_slowed("max.connection.creation.rate")
