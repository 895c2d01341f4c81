"""A node whose DNS lookups hang, as they do for a stopped container or with a lost DNS server."""

import os
import pathlib
import signal
import socket

from tests.harness.node import SECONDS, NodeTest


class HangingLookups(NodeTest):
    def spawn(self, **settings):
        """Starts a node, and waits until it looks up a name that is not in /etc/hosts. glibc then
        reads the file in HOSTALIASES. That is a pipe, so lookups hang until self.pipe is closed."""
        self.aliases = pathlib.Path(self.directory, "aliases")
        os.mkfifo(self.aliases)
        node = self.make(**settings)
        node.spawn(1, env={**os.environ, "HOSTALIASES": str(self.aliases)})
        node.wait(self.open_pipe, "no lookup")
        return node

    def open_pipe(self):
        try:
            self.pipe = open(os.open(self.aliases, os.O_WRONLY | os.O_NONBLOCK), "wb")
        except OSError:  # no reader yet
            return False
        self.addCleanup(self.pipe.close)
        return True

    def peers(self, *addresses):
        secret = pathlib.Path(self.directory, "secret")
        secret.touch(0o600)
        secret.write_text("s" * 32)
        own = f"127.0.0.1:{self.port + 1}"
        return {
            "node_id": 1,
            "cluster_id": "test",
            "peer_secret_file": secret,
            "cluster_nodes": ",".join(f"{i}@{at}" for i, at in enumerate((own, *addresses), 1)),
        }

    def assert_stops_without_the_lookup(self, node):
        node.process.send_signal(signal.SIGTERM)
        self.assertEqual(node.process.wait(SECONDS), 0)
        self.assertRegex(node.text(), "threads_abandoned .*\n.* stopped")

    def test_shutdown_does_not_wait_for_the_name_of_a_peer(self):
        self.assert_stops_without_the_lookup(self.spawn(**self.peers("gone-a:1", "gone-b:1")))

    def test_shutdown_does_not_wait_for_the_name_of_a_broker(self):
        self.assert_stops_without_the_lookup(self.spawn(gateway_bootstrap_servers="gone:9092"))

    def test_a_lookup_ends_during_the_shutdown(self):
        node = self.spawn(gateway_bootstrap_servers="gone:9092", shutdown_timeout_ms=600000)
        node.process.send_signal(signal.SIGTERM)
        status = pathlib.Path(f"/proc/{node.process.pid}/status")

        def has_closed():  # it removes its signal handlers last
            caught = int(status.read_text().split("SigCgt:")[1].split()[0], 16)
            return not caught >> (signal.SIGTERM - 1) & 1

        node.wait(has_closed, "still serves")
        self.aliases.unlink()
        self.pipe.write(b"gone ..\n")  # an invalid name, for which no DNS server is asked
        self.pipe.close()
        self.assertEqual(node.process.wait(SECONDS), 0)
        self.assertNotIn("threads_abandoned", node.text())

    def test_other_peers_are_still_dialed(self):
        """Six lookups hang, as many as for the connections to two lost peers."""
        with socket.create_server(("127.0.0.1", self.port + 2)) as peer:
            peer.settimeout(SECONDS)
            gone = [f"gone-{i}:1" for i in range(6)]
            self.spawn(**self.peers(*gone, f"localhost:{self.port + 2}", "127.0.0.1:1"))
            for _ in range(3):
                peer.accept()[0].close()
