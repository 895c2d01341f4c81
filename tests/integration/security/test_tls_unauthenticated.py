"""Connections that do not finish their handshake cannot keep others out."""

import select
import ssl

from tests.integration.security.tls_node import TlsTest

CLOSED = ssl.SSLEOFError, ssl.SSLZeroReturnError, ConnectionError
HITS = "roster_limit_hits_total"


class Unauthenticated(TlsTest):
    def flood(self, count, source="127.0.0.1"):
        before = self.metric("roster_client_connections_accepted_total")
        handshakes = [self.manual(source=source) for _ in range(count)]
        self.wait_metric("roster_client_connections_accepted_total", before + count)
        return handshakes

    def assert_closed(self, handshakes, closed):
        """Exactly these of the silent [hands] are closed."""
        self.assertTrue(all(manual.is_closed() for manual in closed))
        ended = select.select([manual.socket for manual in handshakes], [], [], 0)[0]
        self.assertEqual(set(ended), {manual.socket for manual in closed})

    def test_the_oldest_of_the_largest_flood_makes_room(self):
        self.start(max_connections_unauthenticated=6)
        member = self.manual().handshake()
        self.assertTrue(member.is_served())
        early = self.flood(1, "127.0.0.2")
        flood = self.flood(5)
        self.assertEqual(self.metric(HITS, limit="max.connections.unauthenticated"), 0)
        flood += self.flood(1)
        self.assert_closed(early + flood, flood[:1])
        late = self.flood(1, "127.0.0.3")
        flood += self.flood(20)
        self.assert_closed(early + late + flood, flood[:-4])
        self.assertEqual(self.metric(HITS, limit="max.connections.unauthenticated"), 22)
        for manual in member, *early, *late, flood[-1]:
            self.assertTrue(manual.handshake().is_served())
        self.wait_metric("roster_limit_used", 3, limit="max.connections.unauthenticated")

    def test_of_equal_floods_the_oldest_goes(self):
        self.start(max_connections_unauthenticated=3)
        handshakes = [self.flood(1, f"127.0.0.{i}")[0] for i in range(2, 8)]
        self.assert_closed(handshakes, handshakes[:3])

    def test_unauthenticated_give_way_at_the_other_limits_and_members_do_not(self):
        self.start(max_connections=4, max_connections_per_ip=2)
        others, own = self.flood(2, "127.0.0.2"), self.flood(2)
        members = self.flood(2)
        self.assert_closed(others + own, own)
        self.assertTrue(all(manual.handshake().is_served() for manual in members))
        self.assertRaises(CLOSED, self.manual().handshake)
        members += self.flood(2, "127.0.0.3")
        self.assert_closed(others, others)
        self.assertTrue(all(manual.handshake().is_served() for manual in members))
        self.assertRaises(CLOSED, self.manual(source="127.0.0.4").handshake)
        self.assertTrue(all(manual.is_served() for manual in members))

    def test_a_handshake_has_its_time(self):
        self.start(**{"connections.max.unauthenticated.ms": 3000})
        member, plain = self.manual().handshake(), self.plain()
        self.assertTrue(member.is_served())
        halfway, cut = self.manual(), self.manual()
        halfway.socket.sendall(halfway.hello())
        cut.socket.sendall(cut.hello()[:-1])
        handshakes = [halfway, cut, *(self.manual() for _ in range(100))]
        self.assertTrue(all(manual.is_closed() for manual in handshakes))
        self.assertEqual(self.metric(HITS, limit="connections.max.unauthenticated.ms"), 102)
        self.assertTrue(member.is_served() and plain.metadata())

    def test_clients_go_while_threads_have_their_handshakes(self):
        self.start(max_connections_unauthenticated=20)
        hello = self.manual().hello()
        for i in range(300):
            manual = self.manual()
            manual.socket.sendall(hello + bytes(i * 100))
            if i % 3 == 0:
                manual.socket.close()
        self.assertTrue(self.manual().handshake().is_served())
        for _ in range(20):
            self.manual().socket.sendall(hello)  # The node ends in the midst of these.

    def test_a_hello_cannot_claim_memory(self):
        self.start()
        manual = self.manual()
        manual.socket.sendall(b"\x16\x03\x01\x00\x05" + b"\x01\x02\x00\x00\x03")
        self.assertTrue(manual.is_closed())
        self.node.wait_for("the client's hello is longer than its record")
