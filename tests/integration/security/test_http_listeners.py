"""TLS and logins on the admin port and the worker port."""

import os
import pathlib
import select
import signal
import socket
import ssl
import subprocess
import time
import uuid

from tests.harness import base, certificates, http_api, https_api, timing, tokens
from tests.harness.https_api import basic, bearer
from tests.harness.programs import ROSTERD


class Logins(https_api.Case):
    def test_passwords_and_tokens(self):
        self.begin()
        nobody = self.send("GET", "/")
        self.assertEqual(
            [value.split()[0] for value in nobody.headers.get_all("WWW-Authenticate")],
            ["Basic", "Bearer"],
        )
        for who in (
            "Basic",
            "Basic !!!!",
            "Basic cm9vdA==",
            "Basic ====",
            "Digest x",
            "Bearer ",
            basic("root", "x" * 9000),
            basic("", "x"),
        ):
            self.assertEqual(self.send("GET", "/", who=who).status, 401, who)
        link = self.link()
        for who, status in (
            (basic("root"), 200),
            (basic("bob"), 403),
            (bearer("root"), 200),
            (None, 401),
            ("bASIC" + basic("root")[5:], 200),
        ):
            self.assertEqual(
                link.put("GET", "/v1/backup", None, who).read_response().status, status
            )

        def checks():
            return base.status(self.cluster, 1)["login_checks"]

        before = checks()
        for _ in range(10):
            self.send("GET", "/v1/groups/g/owners", who=basic("bob"), listener="workers")
        self.assertEqual(checks(), before, "a known password costs no further check")
        tricked = {"Origin": "https://other.example"}
        for who in None, basic("root"):  # a 401 would make the browser ask for a password
            self.assertEqual(
                self.send("POST", "/v1/topics", {"topic": "t"}, who, tricked).status, 403
            )

    def test_a_connection_does_not_keep_an_old_password_or_a_deleted_user(self):
        def statuses():
            return [
                link.put("GET", "/v1/backup", None, who).read_response().status
                for who in (basic("bob"), basic("bob", "another"))
            ]

        self.begin()
        link = self.link()
        self.assertEqual(statuses(), [403, 401])
        self.as_root("PUT", "/v1/users/bob/password", {"password": "another"})
        self.assertEqual(statuses(), [401, 403])
        self.as_root("DELETE", "/v1/users/bob")
        self.assertEqual(statuses(), [401, 401])

    def test_a_token_of_oauth(self):
        self.prepare()
        key, other = (tokens.Key(self.files, name, curve=True) for name in ("key", "other"))
        self.cluster.reconfigure(tokens.publish(self.files / "jwks.json", key))
        self.node = self.cluster.start()
        for listener, path in ("admin", "/v1/users"), ("workers", "/v1/groups/g/owners"):
            self.assertEqual(
                [
                    self.send("GET", path, who="Bearer " + token, listener=listener).status
                    for token in (
                        key.token("root"),
                        key.token("ann"),
                        key.token("root", exp=1),
                        other.token("root", {"kid": "key"}),
                    )
                ],
                [200, 403, 401, 401],
            )

    def test_no_body_is_taken_before_the_login(self):
        self.begin()
        for who, status in (None, 401), (basic("root", "wrong"), 401), (basic("bob"), 403):
            link = self.link().put("PUT", "/node/backup", None, who, {"Content-Length": "1000000"})
            self.assertEqual(link.read_response().status, status)

    def test_certificates(self):
        """The admin port requires one and has no SASL. For the other port it is one way in."""
        self.begin(
            settings={
                "admin.security.protocol": "SSL",
                "ssl.client.auth": "required",
                "listener.name.workers.ssl.client.auth": "requested",
            }
        )
        root, ann = (self.ca.context(self.ca.client(name)) for name in ("root", "ann"))
        for listener, path in ("admin", "/v1/topics/t"), ("workers", "/v1/groups/g/owners"):
            self.assertEqual(self.send("GET", "/readyz", listener=listener).status, 200)
            self.assertEqual(self.send("GET", path, listener=listener).status, 401)
            self.assertEqual(self.send("GET", path, listener=listener, context=ann).status, 403)
            self.assertIn(
                self.send("GET", path, listener=listener, context=root).status, (200, 404)
            )
        self.assertEqual(self.send("GET", "/node", who=bearer("root")).status, 401)
        self.assertEqual(
            self.send("GET", path, who=basic("bob"), listener=listener, context=root).status, 403
        )
        foreign = certificates.Authority(self.files / "other").client("root")
        for certificate in foreign, self.ca.client("root", days=-1):
            with self.assertRaises(OSError):
                self.send("GET", "/node", context=self.ca.context(certificate))

        config = self.cluster.config(1)
        text = config.read_text()
        config.write_text(text.replace("auth=required", "auth=require"))
        os.kill(self.cluster.pid(1), signal.SIGHUP)
        self.wait_log(
            self.cluster,
            1,
            'reload_rejected reason="TLS of admin: ssl.client.auth='
            "require: must be none, requested or required",
        )
        config.write_text(
            text.replace("auth=required", "auth=none")
            + "listener.name.admin.ssl.keystore.location=/nowhere\n"
        )
        os.kill(self.cluster.pid(1), signal.SIGHUP)
        self.wait_log(self.cluster, 1, "certificate_rejected listener=admin")
        self.assertEqual(self.send("GET", "/node").status, 401, "a mistake has opened the port")

    def test_both_a_certificate_and_a_login_and_public_metrics(self):
        self.begin(
            settings={"listener.name.admin.ssl.client.auth": "required", "metrics.public": "true"}
        )
        root = self.ca.context(self.ca.client("root"))
        self.assertEqual(
            [
                self.send("GET", "/node", who=who, context=context).status
                for who in (None, bearer("root"))
                for context in (None, root)
            ],
            [401, 401, 401, 200],
        )
        self.assertEqual(self.send("GET", "/metrics").status, 200)

    def test_a_node_that_has_not_caught_up(self):
        self.prepare(3, tokens=["ann"])
        self.node = 1
        self.cluster.spawn(1)
        self.wait_log(self.cluster, 1, "listening listener=workers")
        self.assertEqual(
            [
                self.send("GET", "/node/log", who=who).status
                for who in (basic("root"), basic("root", "x"), bearer("ann"), bearer("root"), None)
            ],
            [503, 503, 503, 200, 401],
        )

    def test_the_file_of_tokens(self):
        self.begin(tokens=["ann"])
        good = (self.files / "tokens").read_text().splitlines(True)[1]

        def check(text):
            self.file("tokens", text)
            return subprocess.run(
                [ROSTERD, "--config", self.cluster.config(1), "--check-config"],
                capture_output=True,
                text=True,
            ).stderr

        self.assertEqual(check(good.ljust(256 << 10)), "")
        self.assertIn("longer than 256 KiB", check(good.ljust((256 << 10) + 1)))
        self.assertRegex(check(good.strip() + " # until May\n"), "tokens:1: .* a comment needs")
        self.assertIn("tokens:2: expected the token's SHA-256", check(good + "a-token ann\n"))
        self.wait_log(self.cluster, 1, "tokens_incomplete count=1", 2)
        self.assertEqual(
            [self.send("GET", "/node", who=bearer(user)).status for user in ("root", "ann")],
            [200, 401],
        )


class Connections(https_api.Case):
    def dial(self, source="127.0.0.1"):
        return self.enterContext(
            socket.create_connection(("127.0.0.1", self.port()), timing.RESPONSE_S, (source, 0))
        )

    def descriptors(self):
        """Counts the node's sockets. One that it closes meanwhile does not count."""
        folder = pathlib.Path(f"/proc/{self.cluster.pid(1)}/fd")
        return sum(path.is_socket() for path in folder.iterdir())

    def test_a_client_without_tls(self):
        self.begin()
        self.assertEqual(http_api.send(self.port(), "GET", "/livez").status, 200)
        moved = http_api.send(self.port(), "GET", "/v1/topics?limit=1")
        self.assertEqual(
            (moved.status, moved.headers["Location"]),
            (307, f"https://127.0.0.1:{self.port()}/v1/topics?limit=1"),
        )
        response = http_api.send(
            self.port(), "GET", "/node", headers={"Authorization": bearer("root")}
        )
        self.assertEqual(response.status, 400)
        self.assertIn("sent in the clear", response.json["message"])
        self.wait_log(self.cluster, 1, "request_without_tls listener=admin")

    def test_a_slow_reader_gets_everything(self):
        self.begin()
        whole = self.as_root("GET", "/openapi.json").body
        one = self.context.wrap_socket(self.dial(), server_hostname="localhost")
        head = f"GET /openapi.json HTTP/1.1\r\nHost: x\r\nAuthorization: {bearer('root')}\r\n"
        one.sendall((f"{head}\r\n" * 99 + f"{head}Connection: close\r\n\r\n").encode())

        def request_count():
            return int(base.status(self.cluster, 1)["admin_requests"])

        self.wait(
            lambda: 10 < request_count() == request_count(), 20, "the node does not come to rest"
        )
        self.assertLess(request_count(), 100, "the node has kept responses that nobody reads")
        with one, one.makefile("rb") as stream:
            self.assertEqual(stream.read().count(whole), 100)

    def test_a_large_body_and_a_client_that_hangs_up(self):
        self.begin()
        self.as_root("PUT", "/v1/topics/t/shards/a", {})
        path = f"/v1/groups/g/members/{uuid.uuid4()}"
        heartbeat = b'{"version": 0, "topics": ["t"], "wait_ms": 0' + b" " * 1_000_000 + b"}"
        self.as_root("PUT", path, heartbeat, listener="workers")
        before = self.descriptors()
        links = [
            self.link("workers").put(
                "GET", f"/v1/groups/x/owners?version={2**52}&wait_ms=25000", None, bearer("root")
            )
            for _ in range(5)
        ]
        self.assertGreater(self.descriptors(), before)
        for link in links:
            link.close()
        self.wait(lambda: self.descriptors() <= before, 15 / timing.TIMEOUT_FACTOR, "they are held")

    def test_unfinished_handshakes_keep_nobody_out(self):
        self.begin(settings={"admin.max.connections": 8})
        hello = ssl.MemoryBIO()
        with self.assertRaises(ssl.SSLWantReadError):
            self.context.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="x").do_handshake()
        hello = hello.read()
        for i in range(40):
            self.dial("127.0.0.2").sendall((hello, hello[:9], b"", b"\x16" * 99)[i % 4])
        self.assertEqual(self.send("GET", "/livez").status, 200)

    def test_many_addresses_get_half_of_the_port_for_their_handshakes(self):
        """The timeout is shorter than the time of a handshake, so it would end them all first."""
        self.begin(settings={"admin.request.timeout.ms": 1990, "admin.max.connections": 64})
        self.cluster.kill(1, signal.SIGSTOP)
        for i in range(64):
            self.dial(f"127.0.1.{1 + i % 16}")
        probe = self.dial()
        probe.sendall(b"GET /livez HTTP/1.1\r\n\r\n")
        self.cluster.kill(1, signal.SIGCONT)
        self.assertIn(b" 200 ", probe.recv(100))
        self.assertIn(int(base.status(self.cluster, 1)["admin_limit_idle"]), range(16, 33))

    def test_unauthenticated_at_200_addresses_keep_neither_a_probe_nor_a_first_login_out(self):
        """Each address guesses a password, and has two connections that say nothing."""
        self.prepare(
            settings={
                "connection.failed.authentication.delay.ms": 3000,
                "admin.security.protocol": "SASL_PLAINTEXT",
            }
        )
        self.node = self.cluster.start()
        self.wait(
            lambda: http_api.send(self.port(), "GET", "/readyz").status == 200, 20, "not ready"
        )
        guess = f"GET / HTTP/1.1\r\nHost: x\r\nAuthorization: {basic('x', 'x' * 2000)}\r\n\r\n"
        for i in range(600):
            self.dial(f"127.0.1.{1 + i // 3}").sendall(guess.encode() * (i % 3 == 0))
        self.assertEqual(
            [
                http_api.send(self.port(), "GET", path, headers=headers).status
                for path, headers in (("/livez", {}), ("/node", {"Authorization": basic("bob")}))
            ],
            [200, 200],
        )
        self.assertEqual(int(base.status(self.cluster, 1)["admin_limit_connections"]), 0)

    def occupy(self, path, headers, source="127.0.0.1"):
        """Asks for more than the kernel's buffers take, and reads nothing."""

        def request_count():
            return int(base.status(self.cluster, 1)["admin_requests"])

        before, one = request_count(), self.enterContext(socket.socket())
        one.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 500)  # keeps these buffers small
        one.bind((source, 0))
        one.connect(("127.0.0.1", self.port()))
        one = self.enterContext(self.context.wrap_socket(one, server_hostname="localhost"))
        one.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\n{headers}\r\n".encode() * 100)
        self.wait(
            lambda: before < request_count() == request_count(),
            20,
            "the node does not come to rest",
        )
        return one

    def test_requests_under_way_are_limited_and_probes_are_not(self):
        def status(path="/node"):
            return self.send("GET", path, who=bearer("root")).status

        login = f"Authorization: {bearer('root')}\r\n"
        self.begin(settings={"admin.max.requests": 2})
        first = self.occupy("/metrics", login)
        self.assertEqual(status(), 200)
        self.occupy("/metrics", login)
        self.wait(lambda: status() == 503, 20, "a third request is served")
        self.assertEqual(status("/livez"), 200)
        self.wait_log(self.cluster, 1, "limit key=admin.max.requests limit=2")
        first.close()
        self.wait(lambda: status() == 200, 20, "the place is not given back")

    def status_for(self, source, login):
        with self.context.wrap_socket(self.dial(source), server_hostname="localhost") as sock:
            sock.sendall(f"GET /node HTTP/1.1\r\nHost: x\r\n{login}\r\n".encode())
            return int(sock.recv(12)[9:])

    def assert_shares_slots(self, greedy, second, third):
        """Each of them is an address and a header for its login. There are four slots."""

        def ended():
            return int(base.status(self.cluster, 1)["admin_limit_idle"])

        for source, login in greedy:
            self.assertEqual(self.status_for(source, login), 200)
            self.occupy("/metrics", login, source)
        self.wait(lambda: self.status_for(*greedy[0]) == 503, 20, "it gets a fourth place")
        self.assertEqual((self.status_for(*second), ended()), (200, 0))
        self.occupy("/metrics", third[1], third[0])
        self.wait(
            lambda: self.status_for(*third) == 200 and ended() == 1,
            20,
            "three unread responses keep out somebody who has one",
        )

    def test_one_user_cannot_take_all_slots(self):
        self.begin(
            tokens=["ann", "eve"],
            settings={"admin.max.requests": 4, "allow.everyone.if.no.acl.found": "true"},
        )
        root, ann, eve = (f"Authorization: {bearer(user)}\r\n" for user in ("root", "ann", "eve"))
        self.assert_shares_slots(
            [(f"127.0.0.{i}", eve) for i in (2, 3, 4)], ("127.0.0.2", root), ("127.0.0.2", ann)
        )

    def test_one_address_cannot_take_all_slots(self):
        self.begin(
            settings={
                "admin.max.requests": 4,
                "admin.security.protocol": "SSL",
                "allow.everyone.if.no.acl.found": "true",
            }
        )
        self.assert_shares_slots([("127.0.0.2", "")] * 3, ("127.0.0.1", ""), ("127.0.0.3", ""))

    def test_who_does_not_read_public_responses_keeps_no_place(self):
        def has_given_way(count):
            return (
                self.send("GET", "/node", who=bearer("root")).status == 200
                and int(base.status(self.cluster, 1)["admin_limit_idle"]) == count
            )

        self.begin(
            settings={
                "admin.max.requests": 1,
                "metrics.public": "true",
                "admin.request.timeout.ms": 600_000,
            }
        )
        self.occupy("/metrics", "")
        self.wait(lambda: has_given_way(1), 20, "the slot is not freed")
        self.occupy("/openapi.json", f"Authorization: {bearer('root')}\r\n")
        self.wait(lambda: has_given_way(2), 20, "a mere login keeps the place")

    def test_probes_cannot_keep_a_full_port(self):
        self.begin(settings={"admin.max.connections": 1})
        self.assertEqual(self.send("GET", "/livez").headers["Connection"], "close")
        self.assertIsNone(self.send("GET", "/readyz", listener="workers").headers["Connection"])

    def test_a_long_backlog_shortens_the_time_of_a_flood(self):
        self.begin(settings={"admin.max.connections": 5})
        self.cluster.kill(1, signal.SIGSTOP)
        for _ in range(100):
            self.dial("127.0.0.2")
        self.cluster.kill(1, signal.SIGCONT)
        self.wait_log(self.cluster, 1, "idle_timeout_shortened listener=admin")
        self.assertEqual(self.send("GET", "/livez").status, 200)

    def test_the_body_of_a_probe_holds_no_memory(self):
        """A body that was kept would be rejected for the memory, with 429 or 503."""
        self.begin(settings={"workers.queued.max.bytes": 65536})
        head = b"GET /readyz HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n"
        flood = [
            self.enterContext(
                socket.create_connection(("127.0.0.1", self.port("workers")), timing.RESPONSE_S)
            )
            for _ in range(3)
        ]
        for piece in head, *[bytes(100_000)] * 10:
            for sock in flood:
                sock.sendall(piece)
            self.send("GET", "/readyz", listener="workers")
        self.assertEqual([int(sock.recv(12)[9:]) for sock in flood], [400] * 3)

    def test_tls_at_a_port_without_it(self):
        self.begin(settings={"workers.security.protocol": "PLAINTEXT"})
        self.cluster.kill(1, signal.SIGSTOP)  # so the bytes are there when the node first looks
        sock = self.enterContext(socket.create_connection(("127.0.0.1", self.port("workers"))))
        sock.sendall(b"\x16\x03\x01\x02\x00")
        self.cluster.kill(1, signal.SIGCONT)
        self.wait_log(self.cluster, 1, "tls_unexpected listener=workers client=127.0.0.1")

    def test_logins_that_wait_get_only_a_part_of_the_port(self):
        self.begin(
            settings={"admin.max.connections": 8, "connection.failed.authentication.delay.ms": 3000}
        )

        waiting, began = {}, time.monotonic()

        def guess(source, count):
            """Returns the address that gets the next response, and its status."""
            for _ in range(count):
                link = self.link(source=f"127.0.0.{source}")
                new_guess = basic("bob", str(uuid.uuid4()))
                waiting[link.put("GET", "/", None, new_guess).sock] = source
            if time.monotonic() - began > 2:
                self.skipTest("the machine is too busy to send all logins within the longest delay")
            while True:
                for sock in select.select(list(waiting), [], [])[0]:
                    sock.setblocking(False)
                    try:
                        status = int(sock.recv(12)[9:])
                        sock.shutdown(socket.SHUT_RDWR)
                        return waiting.pop(sock), status
                    except ssl.SSLWantReadError:
                        continue  # only a ticket has come

        self.assertEqual([guess(2, 3), guess(3, 3)], [(2, 503), (3, 503)])
        self.assertEqual([guess(4, 1), guess(5, 1)], [(3, 503), (2, 503)], "they must give way")
        self.assertEqual(guess(6, 1), (6, 503))
        self.assertEqual(self.send("GET", "/livez").status, 200)
