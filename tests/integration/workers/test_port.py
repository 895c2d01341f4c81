"""The limits of the worker port, and what it refuses to web pages."""

import json
import os
import pathlib
import resource
import signal
import socket

from tests.harness import base, http_api, timing, worker_api
from tests.harness.metrics import Metrics

MIB = 1 << 20
MEMBER = "/v1/groups/g/members/00000000-0000-4000-8000-000000000001"
UPLOAD = (
    b"PUT " + MEMBER.encode() + b" HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
    b"Content-Length: %d\r\n\r\n"
)
PROBE = b"GET /leaderz HTTP/1.1\r\nHost: x\r\n\r\n"


class Port(worker_api.Case):
    def watch(self, **options):
        return worker_api.Held(
            self.port, "GET", f"/v1/groups/g/owners?version={2**52}&wait_ms=25000", **options
        )

    def connect(self, sent=b""):
        """From another address than that of members."""
        client = self.enterContext(
            socket.create_connection(("127.0.0.1", self.port), timing.RESPONSE_S, ("127.0.0.2", 0))
        )
        client.sendall(sent)
        return client

    def queued(self):
        return Metrics(self.cluster, 1)("roster_limit_used", limit="workers.queued.max.bytes")

    def test_bodies_and_browsers(self):
        one = worker_api.Member(self.begin())
        body = json.dumps(one.body(wait_ms=0)).encode()

        def put(text, **headers):
            return http_api.send(self.port, "PUT", one.path, text, headers)

        self.assertEqual(put(body.ljust(MIB)).status, 200)
        self.assert_rejected(
            put(b"", **{"Content-Length": MIB + 1}), 413, "workers.request.max.bytes"
        )
        for depth, phrase in (16, '"topics"'), (17, "depth"), (100_000, "depth"):
            nested = b"[" * (depth - 1) + b'"[\\"["' + b"]" * (depth - 1)
            self.assert_rejected(put(b'{"topics": %s}' % nested), 400, phrase)
        for more, items, text in (
            (0, 'Unknown field "x"', 'Unknown field "x"'),
            (1, "16000 items", "262144 bytes"),
        ):
            self.assert_rejected(put({"x": [[1, 2]] * (16_000 + more)}), 400, items)
            self.assert_rejected(put({"x": dict.fromkeys(range(16_000 + more))}), 400, items)
            self.assert_rejected(put({"x": ',"'.ljust((256 << 10) - 1 + more)}), 400, text)
        self.assert_rejected(put(b'{"x": 0.%s}' % (b"1" * 300_000)), 400, "262144 bytes")
        self.assert_rejected(put(body.ljust(5000) + b"x"), 400, "not a JSON object")
        self.assertEqual(put(body, X="x" * 6000).status, 200)
        self.assertEqual(put(None, X="x" * 40960).status, 431)

        self.assertEqual(put(body, **{"Content-Type": "application/merge-patch+json"}).status, 200)
        self.assert_rejected(put(body, **{"Content-Type": "text/plain"}), 415, "Content-Type")
        for headers in {"Origin": "http://site.example"}, {"Sec-Fetch-Site": "cross-site"}:
            self.assert_rejected(put(body, **headers), 403, "Cross-site")
            self.assertEqual(
                http_api.send(self.port, "DELETE", one.path, None, headers).status, 403
            )
        self.assert_rejected(put(body, Host="site.example:9095"), 421, "http.allowed.hosts")
        self.assertNotIn("workers_request", base.log_text(self.cluster, 1))

    def test_escapes_and_non_ascii_characters(self):
        self.begin(settings={"workers.request.max.bytes": 2 * MIB})
        texts = ["é\\" * 512] * 512
        for last, phrase in ("", 'Unknown field "x"'), ("€", "524288 escapes"):
            body = json.dumps({"x": [*texts, last]}, ensure_ascii=False).encode()
            self.assert_rejected(http_api.send(self.port, "PUT", MEMBER, body), 400, phrase)

    def test_connections(self):
        self.begin(settings={"workers.max.connections": 80})
        held = [self.watch() for _ in range(40)]
        self.wait_held(40)
        self.assert_rejected(self.watch().read_response(), 429, "workers.max.connections.per.ip")
        held += [self.watch(source="127.0.0.2") for _ in range(39)]
        self.wait_held(79)
        self.cluster.kill(1, signal.SIGSTOP)  # so that none of these seems silent
        held.append(self.watch(source="127.0.0.2"))
        late = worker_api.Held(self.port, "GET", "/leaderz", source="127.0.0.3")
        self.cluster.kill(1, signal.SIGCONT)
        self.wait_held(80)
        self.assertEqual(Metrics(self.cluster, 1)("roster_workers_connections_total"), 81)
        held.pop().close()
        self.assertEqual(late.read_response().status, 200)

    def test_it_serves_in_a_burst_and_afterwards(self):
        self.begin(settings={"max.connections": 100, "workers.max.connections.per.ip": 3000})
        # Ten watches in a row, so that each connection is held for longer than any stall.
        watch = b"GET /v1/groups/g/owners?version=%d&wait_ms=25000 HTTP/1.1\r\nHost: x\r\n\r\n"
        flood = [self.connect(10 * (watch % 2**52)) for _ in range(2001)]
        self.wait_held(2001)
        self.assertEqual(http_api.send(self.port, "GET", "/leaderz").status, 200)
        for client in flood:
            client.close()
        self.wait_held(0)
        self.assertEqual(http_api.send(self.port, "GET", "/leaderz").status, 200)

    def test_the_sockets_of_peers_end_before_those_of_a_burst(self):
        """Linux ends them from the highest descriptor down (raftlog/peer/close_first.h)."""
        cluster = self.begin(3)
        process = pathlib.Path(f"/proc/{cluster.pid(1)}")

        def close_first():
            return sorted(fd for fd in map(int, os.listdir(process / "fd")) if fd > 500)

        # Two of a peer's links are the channels on which the nodes fetch each other's reports.
        self.wait(lambda: len(close_first()) == 13, 10, "the listener and six links for each peer")
        listening = f":{cluster.peer_ports[1]:04X} "
        inodes = [
            f"socket:[{line.split()[9]}]"
            for table in process.glob("net/tcp*")
            for line in table.read_text().splitlines()
            if listening in line and " 0A " in line
        ]
        self.assertEqual([os.readlink(process / "fd" / str(close_first()[-1]))], inodes)
        cluster.kill(2)
        self.wait(lambda: len(close_first()) == 7, 10, "the links to a dead peer stay open")

    def test_a_held_request_outlasts_the_timeout(self):
        self.begin(settings={"workers.request.timeout.ms": 1000})
        self.cluster.kill(1, signal.SIGSTOP)
        held = self.watch()
        self.cluster.kill(1, signal.SIGCONT)
        self.wait_held(1)
        with socket.create_connection(("127.0.0.1", self.port), timing.RESPONSE_S) as silent:
            self.assertEqual(silent.recv(1), b"")
        self.cluster.kill(1, signal.SIGTERM)
        self.assert_rejected(held.read_response(), 503, "Try another")

    def test_memory(self):
        one = worker_api.Member(
            self.begin(settings={"workers.queued.max.bytes": 65536}, shards=1000)
        )
        self.settle([one], [1000])
        self.wait(lambda: self.queued() == 0, 5, "the memory stays in use")
        with socket.create_connection(("127.0.0.1", self.port)) as slow:
            slow.sendall(UPLOAD % 200_000 + b" " * 100_000)
            self.wait(lambda: self.queued() > 65536, 5, "the body does not count")
            for response in (
                one.send(offsets=one.shards),
                one.send(version=0),
                http_api.send(self.port, "GET", "/v1/groups/g/owners"),
            ):
                self.assert_rejected(response, 429, "workers.queued.max.bytes")
            one.send_heartbeat()
        self.wait(lambda: self.queued() == 0, 5, "the memory stays in use")
        one.send_heartbeat(offsets=one.shards)
        self.wait(lambda: self.queued() == 0, 5, "the memory stays in use")

    def test_one_address_leaves_memory_to_others(self):
        one = worker_api.Member(self.begin(settings={"workers.queued.max.bytes": MIB}))
        self.connect(UPLOAD % MIB + b" " * 500_000)
        self.wait(lambda: self.queued() >= MIB // 2, 5, "the body does not count")
        self.assertIn(b" 429 ", self.connect(UPLOAD % 50_000 + b" " * 50_000).recv(100))
        body = json.dumps(one.body(wait_ms=0)).encode().ljust(50_000)
        self.assertEqual(worker_api.call(self.cluster, "PUT", one.path, body).status, 200)

    def test_parsed_values_count_as_memory(self):
        self.begin(settings={"workers.queued.max.bytes": MIB})
        self.connect(UPLOAD % MIB + b" " * 500_000)
        self.wait(lambda: self.queued() >= MIB // 2, 5, "the body does not count")
        sparse, dense = b"[0]".ljust(3000), b"[" + b"0," * 1498 + b"10]"
        for body, status in (sparse, b" 400 "), (dense, b" 429 "):
            self.assertIn(status, self.connect(UPLOAD % len(body) + body).recv(100))

    def test_the_parser_stops_when_memory_is_used_up(self):
        self.begin(settings={"workers.queued.max.bytes": 8 * MIB})
        body = b"[" + (b"[" + b"{}," * 9999 + b"{}],") * 17  # its values take about 7 MiB
        clients = [self.connect(UPLOAD % (len(body) + 1) + body) for _ in range(4)]
        self.wait(lambda: self.queued() >= 4 * len(body), 5, "the bodies do not count")
        self.cluster.kill(1, signal.SIGSTOP)
        for client in clients:
            client.sendall(b"x")
        self.cluster.kill(1, signal.SIGCONT)
        self.assertIn(b"429", [client.recv(100).split()[1] for client in clients])

    def test_long_bodies_of_one_address_keep_no_other_waiting(self):
        self.begin()
        self.cluster.kill(1, signal.SIGSTOP)
        *flood, other = (
            worker_api.Held(self.port, "PUT", MEMBER, {"unknown": [0] * 2400}, source)
            for source in ["127.0.0.2"] * 200 + ["127.0.0.1"]
        )
        self.assertLess(self.wake_and_count(flood, [other]), 120)
        for held in *flood, other:
            self.assert_rejected(held.read_response(), 400, "unknown")

    def test_one_silent_address_does_not_fill_the_port(self):
        self.begin(settings={"workers.max.connections": 16, "workers.request.timeout.ms": 3600_000})
        clients = [self.connect() for _ in range(16)]
        for client in clients[10:]:
            self.assertEqual(client.recv(1), b"")
        for i, status in (7, b" 200 "), (8, b" 429 "), (9, b" 429 "):
            clients[i].sendall(PROBE)
            self.assertIn(status, clients[i].recv(100))

    def test_an_end_that_comes_with_the_last_bytes(self):
        self.begin(settings={"workers.request.timeout.ms": 3600_000})
        self.cluster.kill(1, signal.SIGSTOP)
        clients = [self.connect(sent) for sent in (PROBE[:-2], UPLOAD % 9 + b"{", PROBE, 3 * PROBE)]
        for client in clients:
            client.shutdown(socket.SHUT_WR)
        self.cluster.kill(1, signal.SIGCONT)
        self.assertEqual(
            [client.makefile("rb").read().count(b" 200 OK") for client in clients], [0, 0, 1, 3]
        )

    def test_very_many_parameters(self):
        self.begin()
        self.assert_rejected(http_api.send(self.port, "GET", "/leaderz?" + "a&" * 1000), 400, '"a"')

    def test_few_open_files(self):
        with worker_api.Throwaway(
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
        ) as node:
            self.assertEqual(
                Metrics(node, 1)("roster_limit_max", limit="workers.max.connections"), 332
            )
