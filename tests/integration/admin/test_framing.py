"""Where a request ends. A proxy in front of the node must never see that in another place."""

import re
import signal
import socket

from tests.harness import http_api, timing

REQUEST_LINE_BYTES, HEAD_BYTES = 16 << 10, 40 << 10
HEADERS_MAX = 100
POST = b"POST /v1/topics HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
CHUNKED = POST + b"Transfer-Encoding: chunked\r\n\r\n"
PROBE = b"GET /livez HTTP/1.1\r\nHost: x\r\n"
LAST = PROBE + b"Connection: close\r\n\r\n"


class Case(http_api.SingleNodeTest):
    def setUp(self):
        super().setUp()
        self.begin()

    def dial(self):
        return socket.create_connection(
            ("127.0.0.1", self.cluster.admin_ports[1]), timing.RESPONSE_S
        )

    def responses(self, sent):
        with self.dial() as one, one.makefile("rb") as stream:
            one.sendall(sent + LAST)
            return stream.read()

    def statuses(self, sent):
        return [int(found) for found in re.findall(rb"HTTP/1.1 (\d+) ", self.responses(sent))]

    def assert_malformed(self, sent, reason=b""):
        """The node rejects the request, and does not read the one that follows it."""
        responses = self.responses(sent)
        self.assertRegex(responses, rb"(?s)^HTTP/1.1 400 .*Connection: close.*Malformed request")
        self.assertIn(reason, responses)
        self.assertEqual(responses.count(b"\r\nDate: "), 1)


class Framing(Case):
    def test_what_can_be_read_in_two_ways_ends_the_connection(self):
        heads = (
            b"Content-Length: 0\r\nContent-Length: 53",
            b"Content-Length : 53",
            b"Content-Length: +0",
            b"Content-Length: 0, 0",
            b"Content-Length: 0 0",
            b"Content-Length:",
            b"Content-Length: 18446744073709551616",
            b"Transfer-Encoding : chunked",
            b"Transfer-Encoding: identity",
            b"X: a\nY: b",
            b"X: a\rY: b",
            b"X: \0",
            b"X",
            b"Host: y",
            b"Authorization: a\r\nAuthorization: b",
        )
        chunked = (
            b"Transfer-Encoding: gzip, chunked",
            b"Transfer-Encoding: \vchunked",
            b"Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked",
            b"Content-Length: 5\r\nTransfer-Encoding: chunked",
        )
        bodies = (
            b"1;\nx\r\n{\r\n0\r\n",
            b"1\r\n{..0\r\n",
            b"1\r\n{}\r\n0\r\n",
            b"0 1\r\n",
            b"0x0\r\n",
            b"-0\r\n",
            b"\r\n0\r\n",
            b"10000000000000000\r\n",
            b"0\r\nGET /\r\n",
        )
        lines = (
            b"GET /livez",
            b"GET  /livez HTTP/1.1",
            b"GET /livez HTTP/2.0",
            b"GET /\tx HTTP/1.1",
            b"GET /livez HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0",
        )
        for sent in (
            *(PROBE + head + b"\r\n\r\n" for head in heads),
            *(PROBE + head + b"\r\n\r\n0\r\n\r\n" for head in chunked),
            *(CHUNKED + body + b"\r\n" for body in bodies),
            *(line + b"\r\n\r\n" for line in lines),
        ):
            with self.subTest(sent):
                self.assert_malformed(sent)

    def test_a_body_is_never_taken_for_a_request(self):
        length = b"Content-Length: %d\r\n\r\n" % len(LAST)
        self.assertEqual(self.statuses(b"POST /nothing HTTP/1.1\r\n" + length), [404])
        self.assertEqual(self.statuses(PROBE + length + LAST), [400, 200])
        self.assertEqual(self.statuses(b"GET /nothing HTTP/1.1\r\n\r\n"), [404, 200])

    def test_forms_that_clients_use(self):
        self.assertEqual(
            self.statuses(
                CHUNKED + b'A;x=y\r\n{"topic": \r\n4\r\n"a"}\r\n0\r\nContent-Length: 9\r\n\r\n'
            ),
            [201, 200],
        )
        self.assertEqual(
            self.statuses(
                POST + b"Connection: Upgrade\r\nUpgrade: h2c\r\n"
                b'content-length:\t14 \r\n\r\n{"topic": "b"}\r\n'
            ),
            [201, 200],
        )
        self.assertEqual(self.statuses(b"GET /livez HTTP/1.0\r\n\r\n"), [200])
        self.assertEqual(self.statuses("GET /é HTTP/1.1\r\n\r\n".encode()), [404, 200])
        self.assertRegex(
            self.responses(b"HEAD /openapi.json HTTP/1.1\r\n\r\n"),
            rb"Content-Length: \d{4,}\r\n(.+\r\n)*\r\nHTTP/1.1 200 ",
        )
        with self.dial() as one:
            one.sendall(POST + b"Expect: 100-continue\r\nContent-Length: 14\r\n\r\n")
            self.assertEqual(one.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
            one.sendall(b'{"topic": "c"}')
            self.assertIn(b" 201 ", one.recv(100))

    def test_the_longest_head(self):
        """HTTP_HEAD_BYTES and HTTP_REQUEST_LINE_BYTES."""
        for size, statuses in (HEAD_BYTES, [200, 200]), (HEAD_BYTES + 1, [431]):
            self.assertEqual(
                self.statuses((PROBE + b"X: ").ljust(size - 4, b"x") + b"\r\n\r\n"), statuses
            )
        for size, status in (REQUEST_LINE_BYTES, 404), (REQUEST_LINE_BYTES + 1, 414):
            line = b"GET /".ljust(size - 11, b"x") + b" HTTP/1.1\r\n"
            self.assertEqual(self.statuses(line + b"\r\n")[0], status)

    def test_the_most_headers(self):
        """HTTP_HEADERS_MAX. PROBE has one header already."""
        for count, statuses in (HEADERS_MAX, [200, 200]), (HEADERS_MAX + 1, [431]):
            self.assertEqual(self.statuses(PROBE + b"X:\r\n" * (count - 1) + b"\r\n"), statuses)

    def test_an_orderly_end_responds_to_what_has_arrived(self):
        clients = [self.enterContext(self.dial()) for _ in range(50)]
        for one in clients:
            one.sendall(b"HEAD /livez HTTP/1.1\r\n\r\n")
            self.assertIn(b" 200 ", one.recv(1000))
        self.cluster.kill(1, signal.SIGSTOP)  # so that the requests arrive with the signal
        for one in clients:
            one.sendall(b"GET /v1/topics HTTP/1.1\r\n\r\n")
        self.cluster.processes[1].terminate()
        self.cluster.kill(1, signal.SIGCONT)
        for one in clients:
            self.assertRegex(one.recv(12), rb"HTTP/1.1 (200|503)")
        self.assertEqual(self.cluster.processes[1].wait(timing.RESPONSE_S), 0)


class LlhttpFaults(Case):
    """The faults that docs/SECURITY.md lists. The reasons show that Roster's own checks reject the
    requests, whichever release of llhttp it was built with."""

    BAD_LINE_END = b"does not end in CR LF"
    BAD_NAME = b"does not begin with a name and a colon"

    def test_cve_2023_30589_cr_ends_a_header(self):
        sent = PROBE + b"X:\r_Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
        self.assert_malformed(sent, self.BAD_LINE_END)

    def test_cve_2024_22019_long_chunk_extension(self):
        for size, statuses in (HEAD_BYTES, [201, 200]), (HEAD_BYTES + 1, [431]):
            line = b"e;".ljust(size - 2, b"x") + b"\r\n"
            sent = CHUNKED + line + b'{"topic": "a"}\r\n0\r\n\r\n'
            self.assertEqual(self.statuses(sent), statuses)

    def test_cve_2024_27982_folded_header(self):
        for start in b"X: a\r\n ", b"X: a\r\n\t", b"X:\r\n ":
            sent = PROBE + start + b"Content-Length: %d\r\n\r\n" % len(LAST)
            self.assert_malformed(sent, self.BAD_NAME)

    def test_cve_2025_23167_cr_ends_the_head(self):
        self.assert_malformed(PROBE + b"\r_", self.BAD_LINE_END)

    def test_lf_without_cr(self):
        for sent in b"GET /livez HTTP/1.1\nHost: x\r\n\r\n", PROBE + b"\n":
            self.assert_malformed(sent, self.BAD_LINE_END)

    def test_empty_header_name(self):
        self.assert_malformed(PROBE + b": x\r\n\r\n", self.BAD_NAME)

    def test_empty_transfer_encoding(self):
        # No reason is expected, since a release without this fault rejects the request first.
        for rest in b"\r\n", b" \r\nContent-Length: 0\r\n":
            self.assert_malformed(PROBE + b"Transfer-Encoding:" + rest + b"\r\n")

    def test_tab_after_connection_close(self):
        for value in b"close\t", b"close\t, TE":
            self.assertEqual(self.statuses(PROBE + b"Connection: " + value + b"\r\n\r\n"), [200])
