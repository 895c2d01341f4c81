"""Malformed and excessive requests to a single node, which keeps to its limits and goes on
serving.
"""

import json
import os
import random
import socket
import time

from tests.harness import base, http_api, timing
from tests.harness.programs import ROOT

TIMEOUT_MS = 3000
CONNECTIONS = 8
BODY_BYTES = 300


class Bad(http_api.AdminTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(
            1,
            {
                "admin.request.timeout.ms": TIMEOUT_MS,
                "admin.max.connections": CONNECTIONS,
                "admin.request.max.bytes": BODY_BYTES,
                "http.allowed.hosts": "lb.example.org, *.roster.example",
            },
        )
        self.port = self.cluster.admin_ports[1]

    def tearDown(self):
        try:
            self.assertEqual(http_api.send(self.port, "GET", "/livez").status, 200)
        finally:
            super().tearDown()

    def metric(self, name):
        return int(base.status(self.cluster, 1)["admin_" + name])

    def dial(self):
        one = socket.create_connection(("127.0.0.1", self.port), timeout=timing.RESPONSE_S)
        self.addCleanup(one.close)
        return one

    def rejected(self, method, target, status, phrase, body=None, **options):
        response = http_api.send(self.port, method, target, body, **options)
        self.assertEqual(response.status, status, response)
        self.assertEqual(set(response.json) - {"listener"}, {"error", "error_code", "message"})
        self.assertIn(phrase, response.json["message"])
        return response

    def test_paths(self):
        for target in (
            "/web",
            "//",
            "/v1",
            "/v1/",
            "/v1/topics/",
            "/v1/topics//shards",
            "/v2/cluster",
            "/livez/",
            "/V1/cluster",
            "/v1/groups/a/b",
            "/v1/groups/a/offsets/",
            "/x?",
            "/%2e%2e/etc/passwd",
            "/../../etc/passwd",
        ):
            self.rejected("GET", target, 404, "/openapi.json")
        stray = self.rejected("PUT", "/v1/groups/g/members/m", 404, "heartbeats to workers.listen")
        self.assertEqual(stray.json["listener"], "admin")
        for target in ("/v1/groups/%", "/v1/groups/%4", "/v1/groups/%zz", "/v1/topics/a%g0"):
            self.rejected("GET", target, 400, "hexadecimal")
        for target in ("/v1/groups/%25", "/v1/groups/..", "/v1/groups/%2e%2e", "/v1/groups/%00"):
            self.assertNotIn("listener", self.rejected("GET", target, 404, "not found").json)

    def test_methods(self):
        for method in ("POST", "PUT", "DELETE", "OPTIONS", "PATCH", "X" * 60):
            response = self.rejected(method, "/v1/cluster", 405, "GET")
            self.assertEqual(response.headers["Allow"], "GET")
        head = http_api.send(self.port, "HEAD", "/v1/cluster")
        self.assertEqual((head.status, head.body), (200, b""))

    def test_parameters(self):
        for query, phrase in (
            ("limit=0", "from 1 to 500"),
            ("limit=501", "from 1 to 500"),
            ("limit=x", "limit"),
            ("limit=", "limit"),
            ("limit", "limit"),
            ("limit=1e3", "limit"),
            ("limit=99999999999999999999", "limit"),
            ("after=x", "next"),
            ("after=1.2.3", "next"),
            ("after=-1", "next"),
            ("after=99999999999999999999", "next"),
            ("order=name", "not a parameter"),
            ("sort=name", "must be health"),
            ("total=1", "true or false"),
            ("prefix=%x", "percent-encoding"),
            ("state=bogus", "Empty, PreparingRebalance, "),
            ("type=bogus", "classic, consumer"),
            ("=", "not a parameter"),
            ("&limit=1", "not a parameter"),
        ):
            self.rejected("GET", "/v1/groups?" + query, 400, phrase)
        self.rejected("GET", "/v1/cluster?limit=1", 400, "not a parameter")
        for query in (
            "limit=1",
            "limit=500",
            "after=9223372036854775807",
            "prefix=",
            "limit=5&limit=6",
            "after=1.99999999999",
        ):
            self.assertEqual(
                http_api.send(self.port, "GET", "/v1/groups?" + query).status, 200, query
            )

    def test_bodies(self):
        """admin.request.max.bytes: a body at the limit and one byte beyond it, with its length and
        in pieces."""
        for size, status in ((BODY_BYTES, 405), (BODY_BYTES + 1, 405)):  # the path decides first
            self.rejected("POST", "/livez", status, "GET", b"x" * size)
        self.rejected("GET", "/livez", 400, "must not have a body", b"x" * BODY_BYTES)
        self.rejected("GET", "/livez", 413, "admin.request.max.bytes", b"x" * (BODY_BYTES + 1))
        for size, status in ((BODY_BYTES, b"400"), (BODY_BYTES + 1, b"413")):
            one = self.dial()
            one.sendall(
                b"POST /v1/topics HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n"
                b"Content-Type: application/json\r\n\r\n"
            )
            for _ in range(size):
                one.sendall(b"1\r\nx\r\n")
            one.sendall(b"0\r\n\r\n")
            self.assertEqual(one.recv(12), b"HTTP/1.1 " + status)
        self.assertEqual(self.metric("limit_body_bytes"), 2)
        self.assertEqual(self.metric("requests"), 6)

    def test_other_sites(self):
        """A browser cannot change anything for a page of another site. Reads go on, but the browser
        is not instructed to show them to the page."""
        own = f"127.0.0.1:{self.port}"
        topic = {"topic": "jobs"}
        for headers in (
            {"Origin": "http://other.example"},
            {"Origin": "null"},
            {"Origin": ""},
            {"Origin": f"http://{own}.other.example"},
            {"Origin": "http://127.0.0.1"},
            {"Sec-Fetch-Site": "cross-site"},
            {"Sec-Fetch-Site": "same-site"},
            {"Origin": f"http://{own}", "Sec-Fetch-Site": "cross-site"},
        ):
            self.rejected("POST", "/v1/topics", 403, "rosterctl", topic, headers=headers)
            self.rejected("DELETE", "/v1/topics/jobs", 403, "rosterctl", headers=headers)
            self.rejected("PUT", "/node/backup", 403, "rosterctl", b"x", headers=headers)
            read = http_api.send(self.port, "GET", "/v1/topics", headers=headers)
            self.assertEqual(read.status, 200)
            self.assertNotRegex(str(read.headers), "(?i)access-control|cookie")
            preflight = http_api.send(self.port, "OPTIONS", "/v1/topics", None, headers)
            self.assertEqual(preflight.status, 405)
        for host, status in (
            ("evil.example:9094", 421),
            ("evil.example", 421),
            ("127.0.0.1.evil.example:9094", 421),
            ("[::1]:9094", 404),
            ("10.0.0.1", 404),
            ("LocalHost:9094", 404),
        ):
            same = {"Host": host, "Origin": f"http://{host}"}
            self.assertEqual(
                http_api.send(self.port, "DELETE", "/v1/topics/jobs", headers=same).status,
                status,
                host,
            )
        for kind in (
            "text/plain",
            "application/x-www-form-urlencoded",
            "",
            "application/jsonp",
            "text/plain; application/json",
        ):
            self.rejected(
                "POST",
                "/v1/topics",
                415,
                "Content-Type: application/json",
                topic,
                headers={"Content-Type": kind},
            )
        self.assertEqual(http_api.send(self.port, "GET", "/v1/topics").json["topics"], [])
        good = {
            "Origin": f"http://{own}",
            "Sec-Fetch-Site": "same-origin",
            "Content-Type": "Application/JSON; charset=utf-8",
        }
        made = http_api.send(self.port, "POST", "/v1/topics", topic, headers=good)
        self.assertEqual(made.status, 201, made)

    def test_names(self):
        """A page that has made its own name lead to the node reads nothing."""
        for status, hosts in (
            (
                200,
                (
                    "roster",
                    "roster-0.roster.jobs.svc:9094",
                    "roster.jobs.svc.cluster.local.",
                    "LB.example.org:443",
                    "a.b.roster.example",
                    "10.1.2.3",
                    "[::1]:1",
                ),
            ),
            (
                421,
                (
                    "example.org",
                    "xlb.example.org",
                    "lb.example.org.evil.example",
                    "evil.svcs",
                    "evilroster.example",
                    "roster.example",
                    "1.2.3.4.example",
                    "a." * 200,
                ),
            ),
        ):
            for host in hosts:
                for path in "/v1/backup", "/metrics", "/":
                    found = http_api.send(self.port, "GET", path, headers={"Host": host})
                    self.assertEqual(found.status, status, (host, path))
                probe = http_api.send(self.port, "GET", "/readyz", headers={"Host": host})
                self.assertEqual(probe.status, 200)
        self.rejected("GET", "/node", 421, "http.allowed.hosts", headers={"Host": "evil.example"})

    def test_strays_do_not_fill_the_log(self):
        began = time.monotonic()
        for _ in range(50):
            http_api.send(self.port, "POST", "/nothing", {})
            http_api.send(self.port, "POST", "/v1/topics", {}, {"Host": "evil.example"})
        most = 5 * (2 + (time.monotonic() - began) // 10)
        for event in "admin_request", "unknown_host":
            self.assertTrue(0 < self.cluster.log(1).read_text().count(event) <= most, event)

    def test_heads(self):
        """A request line and headers may have HTTP_HEAD_BYTES. Longer ones get 414 or 431."""
        long = http_api.send(self.port, "GET", "/v1/groups/" + "g" * 9000)
        self.assertEqual(long.status, 404)
        for head in (
            b"GET /v1/groups/" + b"g" * 20000 + b" HTTP/1.1\r\nHost: x\r\n\r\n",
            b"GET /livez HTTP/1.1\r\nHost: x\r\nX: " + b"x" * 50000 + b"\r\n\r\n",
        ):
            one = self.dial()
            one.sendall(head)
            self.assertIn(one.recv(12)[9:], (b"414", b"431"))

    def test_no_http(self):
        rng = random.Random(int(os.environ.get("ROSTER_SEED", "9094")))
        good = b"GET /v1/groups?limit=5 HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\n{} "
        for _ in range(300):
            text = bytearray(good if rng.random() < 0.7 else rng.randbytes(200))
            for _ in range(rng.randrange(6)):
                text[rng.randrange(len(text))] = rng.randrange(256)
            with socket.create_connection(("127.0.0.1", self.port)) as one:
                one.settimeout(0.02)
                try:
                    one.sendall(bytes(text[: rng.randrange(len(text) + 1)]))
                    one.recv(65536)
                except OSError:
                    pass
        self.assertEqual(http_api.send(self.port, "GET", "/v1/cluster").status, 200)

    def test_several_on_one_connection(self):
        one = self.dial()
        one.sendall(
            b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"
            b"GET /v1/cluster HTTP/1.1\r\nHost: x\r\n\r\n"
            b"GET /v1/nothing HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"
        )
        got = b""
        while part := one.recv(65536):
            got += part
        self.assertEqual([got.count(s) for s in (b"HTTP/1.1 200", b"HTTP/1.1 404")], [2, 1])

    def test_slow_ones_are_closed(self):
        """admin.request.timeout.ms: a connection that sends its bytes too slowly, or nothing, is
        closed in time."""
        began = time.monotonic()
        silent, slow = self.dial(), self.dial()
        slow.settimeout(0.1)
        while True:
            try:
                slow.sendall(b"G" if time.monotonic() - began < 0.15 else b"E")
                if slow.recv(1) == b"":
                    break
            except TimeoutError:
                self.assertLess(time.monotonic() - began, 5 * timing.TIMEOUT_FACTOR)
            except ConnectionError:
                break
        self.assertGreater(time.monotonic() - began, TIMEOUT_MS / 1000 - 0.2)
        self.assertEqual(silent.recv(1), b"")
        # A connection that sends a request now and then gets its full time again with every
        # response.
        busy = self.dial()
        for _ in range(15):
            busy.sendall(b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
            self.assertIn(b"200 OK", busy.recv(4096))
            time.sleep(TIMEOUT_MS / 10_000)

    def test_a_reader_that_does_not_read(self):
        """Bytes that the node has not read are dropped with their connection."""
        stuck = [socket.socket() for _ in range(3)]
        for one in stuck:
            one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
            one.connect(("127.0.0.1", self.port))
            self.addCleanup(one.close)
            one.sendall(b"GET /openapi.json HTTP/1.1\r\nHost: x\r\n\r\n" * 500)
        time.sleep(TIMEOUT_MS / 1000 + 0.7)
        for one in stuck:
            one.settimeout(timing.RESPONSE_S)
            try:
                while one.recv(65536):
                    pass
            except ConnectionError:
                pass

    def test_silent_connections(self):
        """admin.max.connections: silent connections make room, so a health probe gets a
        response."""
        held = [self.dial() for _ in range(10 * CONNECTIONS)]
        for _ in range(33):
            self.assertEqual(http_api.send(self.port, "GET", "/livez").status, 200)
        self.assertGreater(self.metric("limit_idle"), 0)
        self.assertGreater(self.metric("limit_connections"), 0)
        self.assertIn("limit key=admin.max.connections", base.log_text(self.cluster, 1))
        for one in held:
            one.close()

    def test_the_log_reports_who_did_what(self):
        http_api.send(self.port, "DELETE", "/v1/cluster", headers={"User-Agent": 'a "b"\\'})
        text = base.log_text(self.cluster, 1)
        line = [x for x in text.splitlines() if " admin_request " in x][-1]
        self.assertRegex(
            line,
            r'INFO admin_request method=DELETE target=/v1/cluster body="" status=405 '
            r"error=INVALID_REQUEST client=127\.0\.0\.1 "
            r'agent="a\\x20\\x22b\\x22\\x5c" ms=\d+$',
        )
        http_api.send(self.port, "GET", "/v1/cluster")
        self.assertNotIn("method=GET", base.log_text(self.cluster, 1))

    def test_two_nodes_on_a_machine(self):
        """The second node cannot take the port. It says what is wrong and what to do."""
        other = self.make(1, {"admin.listen": f"127.0.0.1:{self.port}"})
        other.expected_exits = {1}
        other.spawn(1)
        self.assertEqual(other.processes[1].wait(20), 1)
        self.assertRegex(base.log_text(other, 1), "admin.listen .*change this key, or leave it")

    def test_the_document_is_served(self):
        response = http_api.send(self.port, "GET", "/openapi.json")
        with open(ROOT / "docs/openapi.json", "rb") as file:
            self.assertEqual(response.body, file.read())
        self.assertEqual(json.loads(response.body)["openapi"], "3.1.0")
