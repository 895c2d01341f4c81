"""The limits of the workers' port, and what it refuses to web pages."""

import json
import resource
import signal
import socket

import door
from door import Figures, ask, base, timing

MIB = 1 << 20


class Port(door.Case):
    def watch(self, **options):
        return door.Held(self.port, "GET", "/v1/groups/g/owners?version=9999&wait_ms=25000",
                         **options)

    def test_bodies_and_browsers(self):
        one = door.Member(self.begin())
        body = json.dumps(one.body(wait_ms=0)).encode()

        def put(text, **headers):
            return ask.send(self.port, "PUT", one.path, text, headers)
        self.assertEqual(put(body.ljust(MIB)).status, 200)
        self.assert_refused(put(b"", **{"Content-Length": MIB + 1}), 413,
                            "workers.request.max.bytes")
        for depth, phrase in (16, '"topics"'), (17, "depth"), (100_000, "depth"):
            nested = b"[" * (depth - 1) + b'"[\\"["' + b"]" * (depth - 1)
            self.assert_refused(put(b'{"topics": %s}' % nested), 400, phrase)
        self.assert_refused(put(body.ljust(5000) + b"x"), 400, "not a JSON object")
        self.assertEqual(put(body, X="x" * 6000).status, 200)
        self.assertEqual(put(None, X="x" * 8192).status, 431)

        self.assert_refused(put(body, **{"Content-Type": "text/plain"}), 415, "Content-Type")
        for headers in ({"Origin": "http://site.example"}, {"Sec-Fetch-Site": "cross-site"},
                        {"Origin": "http://site.example:9095", "Host": "site.example:9095"}):
            self.assert_refused(put(body, **headers), 403, "browser")
            self.assertEqual(ask.send(self.port, "DELETE", one.path, None, headers).status, 403)
        self.assertEqual(put(body, Host="balancer.example").status, 200)
        self.assertNotIn("workers_request", base.log_text(self.cluster, 1))

    def test_connections(self):
        self.begin(settings={"workers.max.connections": 80})
        held = [self.watch() for _ in range(40)]
        self.wait_held(40)
        self.assert_refused(self.watch().answer(), 429, "workers.max.connections.per.ip")
        held += [self.watch(source="127.0.0.2") for _ in range(39)]
        self.wait_held(79)
        self.cluster.kill(1, signal.SIGSTOP)  # so that none of these seems silent
        held.append(self.watch(source="127.0.0.2"))
        late = door.Held(self.port, "GET", "/leaderz", source="127.0.0.3")
        self.cluster.kill(1, signal.SIGCONT)
        self.wait_held(80)
        self.assertEqual(Figures(self.cluster, 1)("roster_workers_connections_total"), 81)
        held.pop().close()
        self.assertEqual(late.answer().status, 200)

    def test_a_held_request_outlasts_the_timeout(self):
        self.begin(settings={"workers.request.timeout.ms": 1000})
        self.cluster.kill(1, signal.SIGSTOP)
        held = self.watch()
        self.cluster.kill(1, signal.SIGCONT)
        self.wait_held(1)
        with socket.create_connection(("127.0.0.1", self.port), timing.REPLY_S) as silent:
            self.assertEqual(silent.recv(1), b"")
        self.cluster.kill(1, signal.SIGTERM)
        self.assert_refused(held.answer(), 503, "Ask another")

    def test_memory(self):
        one = door.Member(self.begin(settings={"workers.queued.max.bytes": 65536}, shards=1000))
        self.settle([one], [1000])

        def used():
            return Figures(self.cluster, 1)("roster_limit_used", limit="workers.queued.max.bytes")
        self.wait(lambda: used() == 0, 5, "the memory stays in use")
        with socket.create_connection(("127.0.0.1", self.port)) as slow:
            slow.sendall(b"PUT /v1/beats HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
                         b"Content-Length: 200000\r\n\r\n" + b" " * 100_000)
            self.wait(lambda: used() > 65536, 5, "the body does not count")
            for answer in (one.send(progress=one.shards), one.send(version=0),
                           ask.send(self.port, "GET", "/v1/groups/g/owners")):
                self.assert_refused(answer, 429, "workers.queued.max.bytes")
            one.beat()
        self.wait(lambda: used() == 0, 5, "the memory stays in use")
        one.beat(progress=one.shards)
        self.wait(lambda: used() == 0, 5, "the memory stays in use")
        beats = [{"group": "g", "member": one.id}] * 5
        self.assert_refused(ask.send(self.port, "PUT", "/v1/beats", {"beats": beats}), 429,
                            "workers.queued.max.bytes")

    def test_few_open_files(self):
        with door.Throwaway(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE,
                                                                  (1024, 1024))) as node:
            self.assertEqual(Figures(node, 1)("roster_limit_max", limit="workers.max.connections"),
                             288)
