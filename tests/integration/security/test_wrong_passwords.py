"""A wrong password costs one key derivation, however often it is tried, and the doctor tells a
failed login from a missing leader. tests/stress/test_old_password.py has the same under load."""

import select
import signal
import socket
import threading
import time

from tests.harness import base, http_api, https_api, logins, timing, tokens
from tests.harness.https_api import basic
from tests.harness.logins import PLAIN
from tests.harness.programs import UNREACHABLE, rosterctl
from tests.integration.security import sasl
from tests.integration.security.sasl import FAILED

DELAY = "connection.failed.authentication.delay.ms"
SLOW_LOGIN_S = 9  # longer than the doctor waits for a leader (CLIENT_PROBES_MS)


class Http(https_api.Case):
    def checks(self):
        return int(base.status(self.cluster, self.node)["login_checks"])

    def log_in(self, user, password, **where):
        return self.send("GET", "/node", who=basic(user, password), **where).status

    def begin_plain(self, settings=None):
        self.prepare(settings={"admin.security.protocol": "SASL_PLAINTEXT", **(settings or {})})
        self.node = self.cluster.start()
        self.wait(lambda: http_api.send(self.port(), "GET", "/readyz").status == 200, 20, "ready")

    def dial(self, host):
        address, source = ("127.0.0.1", self.port()), (f"127.0.1.{host}", 0)
        return self.enterContext(socket.create_connection(address, timing.RESPONSE_S, source))

    @staticmethod
    def put_login(sock, user, password=None):
        head = f"GET /node HTTP/1.1\r\nHost: x\r\nAuthorization: {basic(user, password)}\r\n\r\n"
        sock.sendall(head.encode())

    @staticmethod
    def read_status(sock):
        return int(sock.recv(12)[9:])

    def test_known_and_unknown_names_are_checked_once_and_always_delayed(self):
        self.begin(settings={DELAY: 100})
        for checks, user in enumerate(("bob", "nobody"), 1):
            for _ in range(3):
                began = time.monotonic()
                self.assertEqual(self.log_in(user, "old"), 401)
                self.assertGreater(time.monotonic() - began, 0.09)
            self.assertEqual(self.checks(), checks)
        self.assertEqual(self.log_in("bob", "another guess"), 401)
        self.assertEqual(self.checks(), 3)

        rejections = self.as_root("GET", "/v1/cluster").json["rejections"]
        self.assertEqual(
            {(each["user"], each["reason"], each["count"]) for each in rejections},
            {("bob", "wrong-password", 4), ("nobody", "unknown-user", 3)},
        )

    def test_a_wrong_password_works_on_every_node_once_it_is_set(self):
        def status_at(node, user):
            """A node that is not sure to be current responds with 503."""
            return self.wait(
                lambda: self.log_in(user, "next", node=node),
                10,
                "the login is undecided",
                accept=lambda status: status != 503,
            )

        def statuses(user):
            return {status_at(node, user) for node in self.cluster.ids}

        self.begin(3)
        self.assertEqual(statuses("bob"), {401})
        self.as_root("PUT", "/v1/users/bob/password", {"password": "next"})
        self.assertEqual(statuses("bob"), {200})
        self.assertEqual(statuses("ann"), {401})
        self.as_root("POST", "/v1/users", {"user": "ann", "password": "next"})
        self.assertEqual(statuses("ann"), {200})

    def test_a_change_does_not_show_which_name_has_changed(self):
        """A client can tell a hit from a miss, so both names must miss."""
        self.begin()
        for user in "bob", "nobody":
            self.log_in(user, "guess")
        self.as_root("PUT", "/v1/users/bob/password", {"password": "next"})
        before = self.checks()
        for user in "bob", "nobody":
            self.log_in(user, "guess")
        self.assertEqual(self.checks(), before + 2)

    def test_tries_that_arrive_together_share_one_check(self):
        """As at a node that has just started, and has cached nothing."""
        self.begin_plain()
        fleet = [self.dial(host) for host in range(1, 201)]
        self.cluster.kill(1, signal.SIGSTOP)
        for sock in fleet:
            self.put_login(sock, "bob", "old")
        self.cluster.kill(1, signal.SIGCONT)
        self.assertEqual({self.read_status(sock) for sock in fleet}, {401})
        self.assertEqual(self.checks(), 1)

    def test_a_fleet_leaves_slots_for_other_logins(self):
        """Of 40 connections, 20 may wait for a login, and 10 with a password known to be wrong."""
        self.begin_plain({"admin.max.connections": 40, DELAY: 3000})
        first, other = self.dial(1), self.dial(2)
        self.put_login(first, "bob", "old")
        self.assertEqual(self.read_status(first), 401)

        fleet = [self.dial(host) for host in range(3, 23)]
        self.cluster.kill(1, signal.SIGSTOP)  # so that no delay ends before the last try arrives
        for sock in fleet:
            self.put_login(sock, "bob", "old")
        self.cluster.kill(1, signal.SIGCONT)
        select.select(fleet, [], [], timing.RESPONSE_S)
        self.put_login(other, "root")
        self.assertEqual(self.read_status(other), 200)
        self.assertEqual(sorted(map(self.read_status, fleet)), [401] * 10 + [503] * 10)

    def test_a_rejected_token_is_checked_again(self):
        self.prepare()
        key = tokens.Key(self.files, "key", curve=True)
        self.cluster.reconfigure(tokens.publish(self.files / "jwks.json", key))
        self.node = self.cluster.start()
        early = "Bearer " + key.token("root", nbf=int(time.time()) + 1800)
        for checks in 1, 2:
            self.assertEqual(self.send("GET", "/node", who=early).status, 401)
            self.assertEqual(self.checks(), checks)


class Kafka(sasl.SaslTest):
    def test_plain_is_checked_once_and_scram_never(self):
        self.begin()
        for mechanism in (PLAIN, logins.SHA_256) * 3:
            self.assertEqual(self.outcome("alice", "old", mechanism), FAILED)
        self.assertEqual(self.metric("roster_login_checks_total"), 1)
        logins.set_user(self.tool, "alice", "old")
        self.assertEqual(self.outcome("alice", "old", PLAIN), 0)

    def test_a_node_without_a_leader_rejects_no_cached_password(self):
        """The password may have been set meanwhile."""
        self.begin(3)
        leader = self.cluster.wait_leader()
        follower, other = (i for i in self.cluster.ids if i != leader)

        def outcome():
            return self.outcome("alice", "next", PLAIN, node=follower)

        self.wait(lambda: outcome() == FAILED, 10, "the password is not rejected")
        for i in leader, other:
            self.cluster.kill(i)
        self.assertEqual(outcome(), "closed")
        self.assertEqual(self.metric("roster_login_checks_total", follower), 1)


class Doctor(https_api.Case):
    """The node lacks the keys for the doctor's token, so its login waits as in a long queue."""

    def begin_without_keys(self):
        self.prepare()
        self.key, self.key_file = tokens.Key(self.files, "key", curve=True), self.files / "jwks"
        self.cluster.reconfigure(tokens.publish(self.key_file, self.key))
        self.key_file.unlink()
        self.node = self.cluster.start()
        self.token_file = self.file("token", self.key.token("root"))

    def run_doctor(self, timeout):
        return rosterctl(
            *("-b", f"https://127.0.0.1:{self.port()}", "--ca-file", self.ca.ca),
            *("--token-file", self.token_file, "--timeout", timeout, "doctor"),
            timeout=400,
        )

    def test_a_login_that_fails_is_reported(self):
        self.begin_without_keys()
        done = self.run_doctor("4s")
        self.assertIn("may be too busy to check the login", done.stderr)
        self.assertEqual((done.returncode, done.stdout), (UNREACHABLE, ""))

    def test_a_slow_login_is_not_taken_for_a_missing_leader(self):
        self.begin_without_keys()
        publication = threading.Timer(SLOW_LOGIN_S, tokens.publish, (self.key_file, self.key))
        publication.start()
        done = self.run_doctor("150s")
        publication.join()
        self.assertNotIn("no_leader", done.stdout)
        self.assertIn("Cluster: healthy.", done.stdout, done.stderr)
