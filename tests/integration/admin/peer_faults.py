"""Blocks some of the connections between nodes, as a firewall does that lets only others pass."""

import contextlib
import itertools
import socket

from tests.integration.security import tap

RAFT, CONTROL, CHANNEL, PROBE = 1, 2, 3, 4  # enum hello_purpose
PURPOSE_AT = 6  # in the opening of a handshake


class PeerFaults:
    """Create it after the cluster is configured, and before it starts."""

    def __init__(self, test, cluster):
        self.blocked, self.connections = set(), []
        self.relays = {}  # by (source, target)
        for source, target in itertools.permutations(cluster.ids, 2):
            port = cluster.peer_ports[target]
            relay = self.relays[source, target] = tap.Tap(0, port, self._filter(source, target))
            test.addCleanup(relay.close)
            relayed = f"@127.0.0.1:{relay.listener.getsockname()[1]}"
            config = cluster.config(source)
            config.write_text(config.read_text().replace(f"@127.0.0.1:{port}", relayed))

    def _filter(self, source, target):
        def admit(dialer, acceptor):
            opening = tap.take(dialer, tap.OPENING)
            kind = source, target, opening[PURPOSE_AT]
            self.connections.append((kind, dialer))
            if kind in self.blocked:
                while dialer.recv(4096):  # it gets no response, until it gives up
                    pass
                raise ConnectionError("blocked")
            acceptor.sendall(opening)
            return dialer, acceptor

        return admit

    def block(self, sources, targets, purposes=(RAFT, CONTROL, CHANNEL, PROBE)):
        self.blocked = set(itertools.product(sources, targets, purposes))
        for kind, connection in list(self.connections):
            if kind in self.blocked:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)

    def repair(self):
        self.blocked = set()
