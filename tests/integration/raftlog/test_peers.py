"""What a real node accepts on the port where the other nodes connect."""

import random
import socket
import struct
import time

from tests.harness import fake_peer, machine, timing
from tests.harness.timing import wait_until
from tests.integration.raftlog.cases import EAGER, PEER_PORT, Case


class PeersTest(Case):
    def test_outsider_is_rejected(self):
        """N1 (trusted messages): an unauthenticated client sends the 40 bytes that kill a node
        without the guard, and other nonsense."""
        append = struct.pack("<5Q", 1, 24, 1, 1, 1)
        with self.nodes(3, "acks=1", "load=1") as nodes:
            nodes.start()
            leader = nodes.wait_leader()
            port = PEER_PORT + leader.number
            for number, text in enumerate(
                [
                    append,
                    append * 100,
                    b"GET / HTTP/1.1\r\n\r\n",
                    struct.pack(">IHBB", 0x524C5031, 1, 1, 0)
                    + bytes(32)
                    + struct.pack(">I", 2**31),
                    b"\0" * 5000,
                ]
            ):
                with socket.create_connection(("127.0.0.1", port)) as outsider:
                    outsider.settimeout(timing.RESPONSE_S)
                    outsider.sendall(text)
                    try:
                        self.assertLessEqual(len(outsider.recv(100)), 40)
                        while outsider.recv(4096):
                            pass
                    except ConnectionResetError:
                        pass
                wait_until(
                    lambda n=number: leader.status()["rejected"] > n, 20, "expected: the rejection"
                )
            # Connections that send nothing are closed when their time is over, or when newer ones
            # need their place.
            silent = [socket.create_connection(("127.0.0.1", port)) for _ in range(200)]
            wait_until(lambda: leader.status()["rejected"] >= 200, 20, "expected: the time limit")
            for outsider in silent:
                outsider.close()
            self.assertTrue(leader.is_alive())
            self.assertTrue(leader.status()["elected"])
            self.assertIn("raftlog_peer_rejected", leader.log())
            self.check_all_there(nodes)
            self.check_logs(nodes, 3)

    def test_followers_are_connected_before_an_election(self):
        """Each peer has a control connection to a node, and one for the library's messages."""

        def count_callers(node):
            with open("/proc/net/tcp") as table:
                return sum(
                    row[1].endswith(f":{PEER_PORT + node.number:04X}") and row[3] == "01"
                    for row in map(str.split, table)
                )

        with self.nodes(3) as nodes:
            nodes.start()
            follower = nodes[nodes.wait_leader().number % 3 + 1]
            nodes.wait_equal(count=3)
            follower.kill()  # The first election may have left connections.
            follower.start()
            wait_until(
                lambda: all(count_callers(node) >= 4 for node in nodes.alive()),
                20,
                "expected: all connections",
            )

    def test_broken_peer_is_cut_off(self):
        """Messages that the library's decoder would believe are rejected, even if the peer knows
        the secret."""

        def numbers(kind, *values):
            return struct.pack(f"<{2 + len(values)}Q", kind, 8 * len(values), *values)

        bad = [
            struct.pack("<5Q", 1, 24, 1, 1, 1),  # kills a bare node
            numbers(9, 1, 1, 1),
            numbers(1, 0),
            numbers(3, 5, 1, 10, 4, 0),
            struct.pack("<8Q", 1, 64, 5, 7, 3, 7, 2**40, 0),
            struct.pack("<7QQBxxxIQ", 1, 64, 5, 7, 3, 7, 1, 5, 9, 8, 0) + b"12345678",
            struct.pack("<2Q", 5, 2**60),
            b"\xff" * 64,
        ]
        rng = random.Random(1)
        for _ in range(60):
            text = bytearray(rng.choice([numbers(2, 5, 0, 10), numbers(4, 5, 0, 0), bad[4]]))
            text[rng.randrange(16)] ^= 1 << rng.randrange(8)
            bad.append(bytes(text) + rng.randbytes(100))
        with self.nodes(3, "acks=1") as nodes:
            nodes.start()
            nodes.wait_leader()
            nodes[3].kill()
            leader = nodes.wait_leader(other_than=3)
            epoch = fake_peer.first_epoch([1, 2, 3], leader.log())
            for text in bad:
                peer = fake_peer.connect(PEER_PORT + leader.number, 3, leader.number, epoch)
                with peer:
                    peer.sendall(text)
                    peer.shutdown(socket.SHUT_WR)
                    self.assertTrue(fake_peer.is_closed(peer))
                self.assertTrue(leader.is_alive())
            self.assertIn("raftlog_peer_ended node=3 reason='bad-", leader.log())
            nodes.start()
            leader.request("propose 1", "proposed 0")
            self.check_all_there(nodes)
            self.check_logs(nodes, 3)

    def test_a_peer_needs_our_cut_and_may_append_to_its_hello(self):
        with self.nodes(3) as nodes:
            nodes.start()
            nodes.wait_leader()
            nodes[3].kill()
            leader = nodes.wait_leader(other_than=3)
            epoch = fake_peer.first_epoch([1, 2, 3], leader.log())

            def connect(appended):
                port = PEER_PORT + leader.number
                fake_peer.connect(port, 3, leader.number, epoch, appended=appended).close()

            connect(fake_peer.CUT.ljust(4096, b"\0"))  # a later release
            other_cuts = struct.pack(">II", 1023, 128 << 10), struct.pack(">II", 1024, 4 << 20)
            for cut in b"", *other_cuts:
                with self.assertRaisesRegex(ConnectionError, "not the peer"):
                    connect(cut)
                wait_until(lambda: "reason='bad-version'" in leader.log(), 20, "no reason")

    def test_unfit_peers_are_rejected(self):
        for arguments in (["secret=another secret of the test"], ["cluster=other"]):
            with self.nodes(3, EAGER) as nodes:
                nodes[1].start()
                nodes[2].start()
                nodes[3].start(*arguments)
                wait_until(
                    lambda: (
                        "peer_rejected" in nodes[1].log()
                        and "peer_incompatible" in nodes[3].log() + nodes[1].log()
                        or "peer_unreachable" in nodes[3].log()
                    ),
                    20,
                    "expected: the rejections",
                )
                reason = "bad-proof" if "secret" in arguments[0] else "wrong-cluster"
                wait_until(lambda: reason in nodes[1].log(), 20, "expected: the reason")
                time.sleep(0.5)
                self.assertFalse(any(node.status()["elected"] for node in nodes.alive()))
                lines = nodes[1].log().count("peer_rejected")
                self.assertLess(lines, 4, "log lines must be limited")

    def test_two_nodes_with_one_id(self):
        """The third node was given the id of the second. All of them say so, in a few lines, and
        once the id is right the cluster forms."""
        with self.nodes(3) as nodes:
            for number, node in nodes.all.items():
                node.arguments = [
                    f"bind=127.0.0.{number}",
                    "nodes=" + ",".join(f"{i}@127.0.0.{i}:{PEER_PORT}" for i in nodes.all),
                ]
            nodes[1].start()
            nodes[2].start()
            nodes[3].start("id=2")
            time.sleep(3)
            for node in nodes.all.values():
                wait_until(
                    lambda: "two running nodes have the same node.id" in node.log(),
                    20,
                    "expected: the hint",
                )
                self.assertLess(node.log().count("\n"), 20, node.log())
            nodes[3].kill()
            nodes[3].wipe()
            nodes[3].start()
            nodes.wait_leader()
            nodes.wait_equal(count=3)

    def test_names_and_both_address_families(self):
        """Hosts may be names, or addresses of either family. Connections leave from the bound
        address."""
        for host, bind in (("localhost", "127.0.0.1"), ("::1", "::1")):
            if host == "::1" and not machine.has_ipv6():
                self.skipTest(machine.NO_IPV6)
            with self.nodes(3) as nodes:
                for node in nodes.all.values():
                    node.arguments = [
                        item.replace("@127.0.0.1", f"@{host}")
                        for item in node.arguments
                        if not item.startswith("bind")
                    ]
                    node.arguments.append(f"bind={bind}")
                nodes.start()
                self.commit(nodes, 1)
