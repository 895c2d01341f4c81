"""All addresses of an IPv6 network are one client. The tests run in a network namespace, where any
address is theirs, and are skipped on a machine that gives them none."""

import select
import socket

import pytest

from tests.harness import http_api, https_api, machine, timing
from tests.harness.https_api import basic

ENTER = [
    "unshare",
    "--map-root-user",
    "--net",
    "sh",
    "-c",
    "PATH=$PATH:/usr/sbin:/sbin && "
    'ip link set lo up && ip -6 route add local fd00::/16 dev lo && exec "$@"',
    "sh",
]
FREEBIND = 15
PEERS_PENDING_MAX = 64


pytestmark = [
    pytest.mark.namespace(*ENTER),
    pytest.mark.skipif(not machine.allows(ENTER), reason="no network namespace with IPv6"),
]


class Networks(https_api.Case):
    def dial(self, port, source):
        sock = self.enterContext(socket.socket(socket.AF_INET6))
        sock.settimeout(timing.RESPONSE_S)
        sock.setsockopt(socket.IPPROTO_IP, FREEBIND, 1)
        sock.bind((source, 0))
        sock.connect(("::1", port))
        return sock

    def open(self, n=1, **settings):
        self.prepare(n)
        self.node, cluster = 1, self.cluster
        cluster.reconfigure(
            {
                "listeners": f"SSL://[::1]:{cluster.ports[1]}",
                "advertised.listeners": f"SSL://localhost:{cluster.ports[1]}",
                "admin.listen": f":{self.port()}",
                "connections.max.unauthenticated.ms": 600_000,
                "cluster.nodes": ",".join(
                    f"{i}@[::1]:{cluster.peer_ports[i]}" for i in cluster.ids
                ),
                **settings,
            }
        )
        cluster.spawn(1)
        self.wait_log(cluster, 1, "listening listener=workers")

    def assert_flood_is_evicted(self, port, slots):
        early = self.dial(port, "fd00:0:0:2::1")
        flood = [self.dial(port, f"fd00:0:0:1:{i:x}::1") for i in range(slots)]
        self.assertEqual(select.select([early, *flood], [], [], timing.RESPONSE_S)[0], flood[:1])

    def test_a_listener(self):
        self.open(**{"max.connections.unauthenticated": 6})
        self.assert_flood_is_evicted(self.cluster.ports[1], 6)

    def test_an_address_at_its_limit_loses_its_own_connection(self):
        self.open(**{"max.connections.per.ip": 1})
        socks = [self.dial(self.cluster.ports[1], f"fd00::{i}") for i in (1, 2, 2)]
        self.assertEqual(select.select(socks, [], [], timing.RESPONSE_S)[0], socks[1:2])

    def test_the_port_for_peers(self):
        self.open(2)
        port = self.cluster.peer_ports[1]
        socks = [
            self.dial(port, "fd00:0:0:2::1"),
            *(self.dial(port, f"fd00:0:0:1:{i:x}::1") for i in range(PEERS_PENDING_MAX)),
        ]
        self.wait_log(self.cluster, 1, "raftlog_peer_rejected")
        self.assertIn(socks[1].getsockname()[0], self.cluster.log(1).read_text())

    def test_logins_at_an_http_port(self):
        self.open(
            **{
                "admin.max.connections": 16,
                "admin.security.protocol": "SASL_PLAINTEXT",
                "connection.failed.authentication.delay.ms": 3000,
            }
        )
        self.wait(lambda: http_api.send(self.port(), "GET", "/readyz").status == 200, 20, "ready")
        flood = [self.dial(self.port(), f"fd00::{i + 1}") for i in range(5)]
        for i, sock in enumerate(flood):
            guess = basic("bob", f"guess{i}")
            sock.sendall(f"GET / HTTP/1.1\r\nHost: x\r\nAuthorization: {guess}\r\n\r\n".encode())
        self.assertEqual(sorted(int(sock.recv(12)[9:]) for sock in flood), [401] * 4 + [503])
