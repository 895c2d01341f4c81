"""Where a request ends. A proxy in front of the node must never see that in another place."""

import re
import signal
import socket

from tests.harness import http_api, timing

REQUEST_LINE_BYTES, HEAD_BYTES = 16 << 10, 40 << 10
POST = b"POST /v1/topics HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
CHUNKED = POST + b"Transfer-Encoding: chunked\r\n\r\n"
PROBE = b"GET /livez HTTP/1.1\r\nHost: x\r\n"
LAST = PROBE + b"Connection: close\r\n\r\n"


class Framing(http_api.SingleNodeTest):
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
            b"X: a\r\n Content-Length: 53",
            b"X: \0",
            b"X",
            b": x",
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
                responses = self.responses(sent)
                self.assertRegex(
                    responses, rb"(?s)^HTTP/1.1 400 .*Connection: close.*Malformed request"
                )
                self.assertEqual(responses.count(b"\r\nDate: "), 1)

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
