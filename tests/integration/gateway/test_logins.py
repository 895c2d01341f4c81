"""Logins on a gateway's listener: Kafka verifies them."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.harness import logins, tokens
from tests.harness.apis import call, send
from tests.harness.certificates import Authority, write
from tests.harness.fake_kafka import HANG_UP, FakeKafka, GatewayCluster
from tests.harness.fake_kafka_sasl import token
from tests.harness.logins import OAUTHBEARER, PLAIN, SHA_256, SHA_512, Rejected, Scram
from tests.harness.programs import ROSTERD
from tests.harness.timing import wait_until

KAFKA_PORT, NODE_PORT = 31470, 31480
USERS = {"gateway": "own", "ann": "a", "b,o=b": "b", "eve": "e", "ANONYMOUS": "x"}
MECHANISMS = (PLAIN, SHA_256, SHA_512, OAUTHBEARER)
LOGIN = {
    "gateway.security.protocol": "SASL_PLAINTEXT",
    "gateway.sasl.username": "gateway",
    "gateway.sasl.password": "own",
}
DENIED, UNSUPPORTED_MECHANISM, FAILED = 30, 33, 58


def log_in(connection, name, mechanism=PLAIN, password=None, version=1):
    secret = password or USERS[name]
    secret = token(name, secret) if mechanism == OAUTHBEARER else secret
    return logins.login(connection, name, secret, mechanism, version)


def group_error(connection):
    return connection.describe_group("jobs")[0]


class Logins(unittest.TestCase):
    """Eve is the name of Roster's super user. In Kafka she alone may do nothing."""

    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.kafka = cls.enterClassContext(FakeKafka(2, KAFKA_PORT, users=USERS))
        cls.kafka.allows = lambda user, *_: user != "eve"
        write(cls.directory / "users", "ann:of-roster\n")
        cls.node = cls.enterClassContext(
            GatewayCluster(
                cls.kafka,
                1,
                ROSTERD,
                NODE_PORT,
                protocol="SASL_PLAINTEXT",
                settings={
                    **LOGIN,
                    "sasl.enabled.mechanisms": ",".join(MECHANISMS),
                    "connection.failed.authentication.delay.ms": 0,
                    "authorizer.class.name": "StandardAuthorizer",
                    "super.users": "User:eve",
                    "scram.bootstrap.file": cls.directory / "users",
                    "admin.security.protocol": "PLAINTEXT",
                    "gateway.offsets.import": "false",
                    "audit.log.file": cls.directory / "audit",
                },
            )
        )

    @classmethod
    def tearDownClass(cls):
        assert cls.node.kill(1, 15) == 0, cls.node.tails()

    def setUp(self):
        self.kafka.hooks, self.kafka.lifetime_ms = {}, 0
        self.kafka.mechanisms = list(MECHANISMS)

    def connect(self):
        return self.enterContext(self.node.connect(1))

    def logged_in(self, name="ann", **how):
        """Tries again after a login without a response, as clients do."""

        def attempt():
            try:
                log_in(connection := self.connect(), name, **how)
            except OSError:
                return None
            return connection

        return wait_until(attempt, 20, self.node.tails)

    def respond_to_clients(self, api, response):
        """A hook for all but the gateway's own logins, which have SCRAM-SHA-512."""
        self.kafka.hooks = {
            api: lambda request: (
                None
                if SHA_512 in (request.login.mechanism, request.request.get("mechanism"))
                else response(request)
            )
        }

    def assert_rejected(self, act, error=FAILED):
        connection = self.connect()
        with self.assertRaises(Rejected) as caught:
            act(connection)
        self.assertEqual(caught.exception.error, error)
        self.assertRaises(OSError, group_error, connection)

    def upstream_identity(self, connection):
        name = os.urandom(4).hex()
        call(connection, "Metadata", 12, topics=[{"name": name}])
        return [
            each.user
            for each in self.kafka.calls("Metadata")
            if each.client_id == "test"
            and [topic["name"] for topic in each.request["topics"] or ()] == [name]
        ]

    def test_each_mechanism_makes_the_same_user_in_both(self):
        for mechanism in MECHANISMS:
            for version, name, error in ((1, "b,o=b", 0), (0, "ann", 0), (1, "eve", DENIED)):
                with self.subTest(mechanism=mechanism, name=name):
                    connection = self.logged_in(name, mechanism=mechanism, version=version)
                    self.assertEqual(group_error(connection), error)
                    self.assertEqual(self.upstream_identity(connection), [name])

    def test_only_the_upstream_password_counts(self):
        for mechanism in MECHANISMS:
            self.assert_rejected(lambda c, m=mechanism: log_in(c, "ann", m, "of-roster"))

        def is_audited():
            lines = map(json.loads, (self.directory / "audit").read_text().split("\n")[:-1])
            return any("kafka-rejected" in str(line) and "ann" in str(line) for line in lines)

        wait_until(is_audited, 20, self.node.tails)

    def test_a_login_that_does_not_show_its_user_is_rejected_even_if_kafka_accepts_it(self):
        def sending(mechanism, message):
            def act(connection):
                logins.handshake(connection, mechanism)
                if logins.step(connection, message)[0]:
                    logins.step(connection, "\x01")

            return act

        def bearer(claims, header="n,,", more=""):
            payload = tokens.encode(claims.encode())
            return sending(OAUTHBEARER, logins.bearer(f"e30.{payload}.x{more}", header))

        self.respond_to_clients("SaslAuthenticate", lambda _: {})
        bearer('{"sub":"ann"}')(connection := self.connect())
        for _ in range(2):  # without a login, the first request would end the connection
            call(connection, "ListOffsets", 1)
        for act in (
            sending(PLAIN, "ann\0eve\0e"),
            sending(PLAIN, "\0ANONYMOUS\0x"),
            sending(PLAIN, "\0kafka:ann\0a"),
            sending(OAUTHBEARER, logins.bearer("opaque")),
            bearer('{"sub":"eve","sub":"ann"}'),
            bearer('{"sub":["ann"]}'),
            bearer('{"sub":"ann\\u0000"}'),
            bearer('{"sub":" eve"}'),
            bearer('{"sub":"*"}'),
            bearer('{"sub":"eve"}', header="n,a=ann,"),
            bearer('{"sub":"ann"}', more=".y.z"),
            bearer('{"sub":"ann"}', more="\x01auth=Bearer other"),
        ):
            self.assert_rejected(act)

    def test_a_delegation_token_stands_for_a_user_whom_the_login_does_not_name(self):
        def act(connection):
            scram = Scram("ann", "a", more=",tokenauth=TRUE")
            logins.handshake(connection, SHA_256)
            logins.step(connection, scram.final(logins.step(connection, scram.first())[0]))

        self.assert_rejected(act)

    def test_half_a_login_is_none(self):
        logins.handshake(connection := self.connect(), SHA_256)
        logins.step(connection, Scram("ann", "a").first())
        self.assertEqual(group_error(connection), 34)
        logins.handshake(connection := self.connect(), OAUTHBEARER)
        self.assertIn("invalid_token", logins.step(connection, logins.bearer(token("ann", "x")))[0])
        self.assertEqual(group_error(connection), 34)

    def test_what_is_no_verdict_of_upstream_gets_no_response(self):
        for api, response, mechanism in (
            ("SaslHandshake", {"error_code": 34}, PLAIN),  # a listener without SASL
            ("SaslHandshake", HANG_UP, PLAIN),
            ("SaslAuthenticate", HANG_UP, OAUTHBEARER),
            ("SaslAuthenticate", b"", PLAIN),
            ("SaslAuthenticate", {"error_code": -1}, PLAIN),
            ("SaslAuthenticate", {"auth_bytes": b"more"}, PLAIN),
        ):
            with self.subTest(api=api, response=response):
                self.respond_to_clients(api, lambda _, response=response: response)
                self.assertRaises(OSError, log_in, self.connect(), "ann", mechanism)
        self.respond_to_clients(
            "SaslAuthenticate", lambda request: {**self.kafka.respond(request), "error_code": 0}
        )
        self.assertRaises(OSError, log_in, self.connect(), "ann", SHA_256, "wrong")

    def test_a_mechanism_that_kafka_lacks(self):
        self.kafka.mechanisms = [SHA_512]
        self.assert_rejected(lambda c: log_in(c, "ann"), UNSUPPORTED_MECHANISM)

    def test_the_session_ends_with_upstream_even_if_the_client_cannot_be_notified(self):
        self.kafka.lifetime_ms = 200
        connection = self.logged_in(version=0)
        with self.assertRaises(OSError):
            wait_until(lambda: group_error(connection), 20, "the session goes on")

    def test_a_session_is_renewed_by_its_user_alone(self):
        self.kafka.lifetime_ms = 3_600_000
        connection = self.logged_in()
        for broker in self.kafka.brokers.values():
            broker.hang_up()
        self.assertAlmostEqual(log_in(connection, "ann"), 3_600_000, delta=60_000)
        self.assertEqual(self.upstream_identity(connection), ["ann"])
        self.assert_rejected(lambda c: (log_in(c, "eve"), log_in(c, "ann")))

    def test_no_request_rides_behind_a_renewal_by_another_user(self):
        self.kafka.lifetime_ms = 3_600_000
        logins.handshake(connection := self.logged_in("eve"), PLAIN)
        logins.step_begin(connection, "\0ann\0a")
        send(connection, "Metadata", 12, topics=[{"name": "behind"}])
        self.assertRaises(Rejected, logins.step_end, connection)
        self.assertRaises(OSError, connection.receive)
        self.assertFalse(any(b"behind" in each.body for each in self.kafka.calls("Metadata")))

    def test_groups_go_on_without_kafka_and_new_logins_wait(self):
        connection = self.logged_in()
        self.assertEqual(group_error(connection), 0)
        try:
            for broker in self.kafka.brokers.values():
                broker.stop()
            self.assertRaises(OSError, log_in, self.connect(), "ann")
            self.assertEqual(group_error(connection), 0)
        finally:
            for broker in self.kafka.brokers.values():
                broker.start()
        self.logged_in()
        self.assertEqual(group_error(connection), 0)
        with self.assertRaises(OSError):
            wait_until(
                lambda: self.upstream_identity(connection),
                20,
                "the connection stays without its login",
            )


class SetUps(unittest.TestCase):
    def node(self, protocol, settings):
        node = GatewayCluster(FakeKafka(1, KAFKA_PORT), 1, ROSTERD, NODE_PORT, settings, protocol)
        self.addCleanup(node.stop)
        return node

    def test_logins_on_one_side_only_are_rejected(self):
        for protocol, settings in (("PLAINTEXT", LOGIN), ("SASL_PLAINTEXT", {})):
            done = subprocess.run(
                [*self.node(protocol, settings).command(1), "--check-config"],
                capture_output=True,
                text=True,
                check=False,
            )
            self.assertEqual(done.returncode, 78)
            self.assertIn("both need SASL, or neither", done.stderr)

    def test_wider_access_needs_a_setting(self):
        own = Authority(self.enterContext(tempfile.TemporaryDirectory())).node()
        sasl = "SASL_PLAINTEXT"
        safe = {
            **LOGIN,
            "authorizer.class.name": "StandardAuthorizer",
            "admin.security.protocol": sasl,
        }
        two = f"{sasl}://127.0.0.1:{NODE_PORT + 1},PLAINTEXT://127.0.0.1:{NODE_PORT + 2}"

        def check(protocol, settings, allows):
            node = self.node(protocol, {**settings, "gateway.allow.wider.access": allows})
            return subprocess.run(
                [*node.command(1), "--check-config"], capture_output=True, text=True, check=False
            )

        self.assertEqual(check(sasl, safe, "false").returncode, 0)
        for protocol, settings, phrase in (
            (
                "PLAINTEXT",
                {"gateway.security.protocol": "SSL", **own.settings("gateway.")},
                "certificate",
            ),
            (sasl, {**safe, "authorizer.class.name": ""}, "authorizer.class.name"),
            (sasl, {**safe, "allow.everyone.if.no.acl.found": "true"}, "allow.everyone"),
            (sasl, {**safe, "admin.security.protocol": "PLAINTEXT"}, "admin port"),
            (
                sasl,
                {
                    **safe,
                    "workers.listen": f"127.0.0.1:{NODE_PORT + 2}",
                    "workers.security.protocol": "PLAINTEXT",
                },
                "workers' port",
            ),
            (sasl, {**safe, "listeners": two, "advertised.listeners": two}, "a listener"),
        ):
            with self.subTest(phrase):
                done = check(protocol, settings, "false")
                self.assertEqual(done.returncode, 78)
                self.assertRegex(done.stderr, f"would widen access.*{phrase}")
                self.assertEqual(check(protocol, settings, "true").returncode, 0)

    def test_logins_take_only_the_open_files_that_are_theirs(self):
        kafka = self.enterContext(FakeKafka(1, KAFKA_PORT, users=USERS))
        node = self.node(
            "SASL_PLAINTEXT",
            {
                **LOGIN,
                "sasl.enabled.mechanisms": PLAIN,
                "max.connections": 100,
                "max.connections.per.ip": 100,
            },
        )
        command = node.command(1)
        node.command = lambda _: ["prlimit", "--nofile=2048", *command]
        node.start()
        connections = []
        with self.assertRaises(OSError):
            while True:
                log_in(connection := self.enterContext(node.connect(1)), "ann")
                connections.append(connection)
        node.wait_logged(1, f"kafka_connections_limited taken={len(connections)} ")
        self.assertTrue(connections and kafka.seen)

    def test_warnings(self):
        own = Authority(self.enterContext(tempfile.TemporaryDirectory())).node()
        for protocol, settings, effects in (
            (
                "PLAINTEXT",
                {"gateway.security.protocol": "SSL", **own.settings("gateway.")},
                ["permissions of the gateway's certificate"],
            ),
            ("SASL_SSL", {**LOGIN, **own.settings()}, ["every group", "forwarded to Kafka"]),
        ):
            node = self.node(protocol, settings)
            node.spawn(1)
            for effect in effects:
                node.wait_logged(1, "gateway_not_secured", effect)
            node.stop()
