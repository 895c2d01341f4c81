"""Requests and responses over TLS, who a client is, and bytes that are no TLS."""

import json
import os
import signal
import socket
import ssl
import subprocess
import time

from tests.harness import certificates
from tests.harness.programs import ROSTERCTL
from tests.harness import node
from tests.integration.security.tls_node import API_VERSIONS, TlsTest


class Traffic(TlsTest):
    def test_both_versions_and_nothing_older(self):
        self.start()
        for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            context = self.ca.context()
            context.maximum_version = version
            client = self.client(context)
            self.assertEqual(client.metadata()["brokers"], {1: ("127.0.0.1", self.port)})
            self.assertEqual(client.socket.version(), version.name.replace("_", "."))
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers("ECDHE-ECDSA-AES128-SHA256")
        self.assertRaisesRegex(ssl.SSLError, "HANDSHAKE_FAILURE", self.client, context)
        context.set_ciphers("ALL:@SECLEVEL=0")
        context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_1
        self.assertRaisesRegex(ssl.SSLError, "ALERT_PROTOCOL_VERSION", self.client, context)
        self.node.wait_for('handshake_failed listener=SSL client=127.0.0.1 reason="unsupported')
        self.assertEqual(self.metric("roster_tls_handshakes_total", listener="SSL"), 2)
        self.assertEqual(self.metric("roster_tls_handshakes_failed_total"), 2)

    def test_chosen_versions_and_suites(self):
        self.start(ssl_cipher_suites="TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256")
        self.assertEqual(
            self.client().socket.cipher()[:2], ("ECDHE-ECDSA-AES128-SHA256", "TLSv1.2")
        )

    def test_bytes_one_at_a_time(self):
        self.start()
        manual = self.manual()

        def drip(data):
            for i in range(len(data)):
                manual.socket.sendall(data[i : i + 1])

        drip(manual.hello())
        manual.handshake().tls.write(API_VERSIONS)
        drip(manual.take())
        self.assertTrue(manual.response())

    def test_requests_that_wait_behind_a_limit_need_no_further_byte(self):
        self.start(connection_max_pipelined_requests=1)
        manual = self.manual().handshake()
        manual.tls.write(API_VERSIONS * 3000)  # three records, right behind the handshake
        for _ in range(3000):
            self.assertTrue(manual.response())

    def test_large_requests_and_responses_and_a_slow_reader(self):
        self.start(connection_max_unsent_bytes=4096)
        client = self.client()
        client.create_topic("jobs", 1000)
        for first in range(10):
            offsets = {("jobs", i): (i, -1, f"{i:04}" * 1000) for i in range(first, 1000, 10)}
            self.assertEqual(set(client.commit("g", offsets).values()), {0})
        plain = self.plain()
        plain.fetch_begin("g")
        expected = plain.fetch_end()
        self.assertEqual(len(expected[1]), 1000)
        for _ in range(3):
            client.fetch_begin("g")
        self.node.wait(
            lambda: self.metric("roster_limit_hits_total", limit="connection.max.unsent.bytes"),
            "the responses do not wait",
        )
        self.assertEqual([client.fetch_end() for _ in range(3)], [expected] * 3)
        self.wait_metric("roster_queued_bytes", 0)

    def test_the_budget_counts_half_a_record(self):
        self.start()
        manual = self.manual().handshake()
        self.assertTrue(manual.is_served())
        manual.tls.write(node.request(18, 0, 1, bytes(16000)))
        manual.socket.sendall(manual.take()[:-1])
        self.wait_metric("roster_queued_bytes", 16384)
        manual.socket.close()
        self.wait_metric("roster_queued_bytes", 0)

    def test_requests_before_the_end_are_carried_out(self):
        self.start()
        self.plain().create_topic("jobs", 1)
        for offset, (notifies, shuts) in enumerate([(True, False), (False, True), (True, True)]):
            manual, writer = self.manual().handshake(), self.plain()
            writer.socket.close()
            writer.socket = type("Pen", (), {"sendall": staticmethod(manual.tls.write)})
            writer.commit_begin("g", {("jobs", 0): offset})
            if notifies:
                self.assertRaises(ssl.SSLWantReadError, manual.tls.unwrap)
            # The end of the handshake, the request and the end of the connection arrive at once.
            self.node.process.send_signal(signal.SIGSTOP)
            manual.socket.sendall(manual.take())
            if shuts:
                manual.socket.shutdown(socket.SHUT_WR)
            self.node.process.send_signal(signal.SIGCONT)
            self.assertEqual(manual.response()[-2:], b"\0\0")
            self.assertTrue(manual.is_closed())
            self.assertEqual(self.plain().fetch("g"), (0, {("jobs", 0): offset}))

    def test_the_node_sends_close_notify(self):
        self.start()
        client = self.client(suppress_ragged_eofs=False)
        client.metadata()
        self.assertEqual(self.node.end(), 0)
        self.assertEqual(client.socket.recv(1), b"")

    def test_a_forged_record_ends_the_connection(self):
        self.start()
        manual = self.manual().handshake()
        self.assertTrue(manual.is_served())
        manual.tls.write(API_VERSIONS)
        record = manual.take()
        manual.socket.sendall(record[:-1] + bytes([record[-1] ^ 1]))
        self.assertRaisesRegex(ssl.SSLError, "BAD_RECORD_MAC", manual.response)
        self.node.wait_for("tls_broken listener=SSL client=127.0.0.1 effect=closed")

    def test_no_renegotiation(self):
        self.start()
        with subprocess.Popen(
            ["openssl", "s_client", "-tls1_2", "-connect", f"127.0.0.1:{self.port}"],
            stdin=subprocess.PIPE,
            text=True,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
        ) as client:
            client.stdin.write("R\n")
            client.stdin.flush()
            client.wait(node.SECONDS)
            self.assertIn("no renegotiation", client.stderr.read())

    def test_what_is_no_tls_gets_no_byte_and_tls_is_named_on_a_plain_port(self):
        self.start(socket_request_max_bytes=1 << 30, queued_max_bytes=1 << 30)
        for data in API_VERSIONS, b"GET / HTTP/1.1\r\n\r\n", b"\0", b"\x16\x00":
            raw = self.node.dial()
            raw.put(data)
            self.assertTrue(raw.is_closed(), data)
        self.node.wait_for("tls_expected listener=SSL client=127.0.0.1 effect=closed", 4)
        with node.Raw(self.port + 2) as raw:
            raw.put(self.manual().hello())
            self.assertTrue(raw.is_closed())
        self.node.wait_for(
            "tls_unexpected listener=PLAINTEXT client=127.0.0.1 effect=closed "
            'reason="the client uses TLS'
        )
        with node.Raw(self.port + 2) as raw:
            raw.put(b"PUT /v1/groups/g/members/m HTTP/1.1\r\n\r\n")
            self.assertTrue(raw.is_closed())
        self.node.wait_for("http_unexpected listener=PLAINTEXT client=127.0.0.1 effect=closed")
        self.node.wait_for("workers.listen (9095 by default) or admin.listen (9094)")

    def test_rosterctl_knows_a_port_for_kafka_behind_tls(self):
        self.start()
        done = subprocess.run(
            [
                ROSTERCTL,
                "-b",
                f"127.0.0.1:{self.port}",
                "--ca-file",
                self.ca.ca,
                "cluster",
                "status",
            ],
            capture_output=True,
            text=True,
        )
        self.assertIn("is a port for Kafka clients", done.stderr)


class Principals(TlsTest):
    def begin(self, **settings):
        self.audit = os.path.join(self.directory, "audit")
        self.start(audit_log_file=self.audit, **settings)
        self.topics = 0

    def user_of(self, client):
        """Whom the audit log names for a change by this client."""
        self.topics += 1
        name = f"topic-{self.topics}"
        client.create_topic(name, 1)

        def lines():
            return [x for x in certificates.read(self.audit).split("\n")[:-1] if name in x]

        self.node.wait(lines, "the audit log lacks the change")
        return json.loads(lines()[0])["actor"]["user"]["name"].removeprefix("User:")

    def assert_rejected(self, certificate, alert):
        with self.assertRaisesRegex(ssl.SSLError, alert):
            self.manual(self.ca.context(certificate)).handshake().is_served()

    def test_required(self):
        self.begin(ssl_client_auth="required")
        bob = self.ca.client("/O=Example/CN=Jürgen, B./emailAddress=b@example.org")
        self.assertEqual(
            self.user_of(self.client(self.ca.context(bob))),
            "1.2.840.113549.1.9.1=#160d62406578616d706c652e6f7267,CN=Jürgen\\, B.,O=Example",
        )
        below = certificates.Authority(self.keys, "Below", issuer=self.ca).client("carol")
        self.assertEqual(self.user_of(self.client(self.ca.context(below))), "CN=carol")
        self.assert_rejected(None, "CERTIFICATE_REQUIRED")
        self.assert_rejected(self.ca.client("old", days=-1), "CERTIFICATE_EXPIRED")
        self.assert_rejected(certificates.Authority(self.keys, "Other").client("eve"), "UNKNOWN_CA")
        self.assert_rejected(self.ca.issue("/CN=server", usage="serverAuth"), "UNSUPPORTED_CERT")
        self.node.wait_for('reason="certificate verify failed: certificate has expired"')
        self.assertEqual(self.node.end(), 0)
        lines = [json.loads(line) for line in certificates.read(self.audit).splitlines()]
        logins = [(x["status"], x["user"]["name"]) for x in lines if x["class_uid"] == 3002]
        self.assertIn(("Success", "CN=carol"), logins)
        self.assertIn("Failure", dict(logins))

    def test_requested_with_rules(self):
        self.begin(
            ssl_client_auth="requested",
            ssl_principal_mapping_rules="RULE:^CN=(.*?),OU=workers$/$1/L",
        )
        alice = self.ca.context(self.ca.client("/OU=workers/CN=Alice"))
        self.assertEqual(self.user_of(self.client(alice)), "alice")
        self.assertEqual(self.user_of(self.client()), "ANONYMOUS")
        self.assert_rejected(self.ca.client("old", days=-1), "CERTIFICATE_EXPIRED")
        self.assertFalse(
            self.manual(self.ca.context(self.ca.client("Alice"))).handshake().is_served()
        )
        self.node.wait_for('rules yield no user name for this subject: CN=Alice"')
        reserved = self.ca.context(self.ca.client("/OU=workers/CN=kafka:ann"))
        self.assertFalse(self.manual(reserved).handshake().is_served())

    def test_a_certificate_that_nobody_has_requested_counts_for_nothing(self):
        self.begin()
        self.assertEqual(self.user_of(self.client(self.ca.context(self.own))), "ANONYMOUS")

    def test_a_resumed_session_keeps_its_user(self):
        self.begin(ssl_client_auth="required")
        context = self.ca.context(self.ca.client("alice"))
        for version, resumes in (ssl.TLSVersion.TLSv1_3, True), (ssl.TLSVersion.TLSv1_2, False):
            context.maximum_version = version
            client = self.client(context)
            client.metadata()
            for _ in range(2):
                client = self.client(context, session=client.socket.session)
                self.assertEqual(self.user_of(client), "CN=alice")
                self.assertEqual(client.socket.session_reused, resumes)

    def test_a_session_ends_with_any_certificate_of_its_chain(self):
        def visit(certificate):
            """Returns the context, and a session that has been resumed once."""
            context, session = self.ca.context(certificate), None
            for _ in range(2):
                client = self.client(context, session=session)
                client.metadata()
                session = client.socket.session
            return context, session

        def is_rejected(context, session):
            try:
                with self.client(context, session=session) as client:
                    client.socket.sendall(API_VERSIONS)
                    client.socket.recv(1)
            except ssl.SSLError as error:
                return "EXPIRED" in str(error)
            except ConnectionError:
                pass
            return False

        self.begin(ssl_client_auth="required")
        brief = 4 / certificates.DAY
        visits = [
            visit(self.ca.client("brief", days=brief)),
            visit(certificates.Authority(self.keys, "Brief", brief, self.ca).client("long")),
        ]
        time.sleep(4)  # until both have expired
        for one in visits:
            self.node.wait(lambda: is_rejected(*one), "the session outlives a certificate")
