"""A proxy in front of one node, which forwards everything and notes each request.

It reads only a request's length, API key, version and client id and, for a Fetch, its max-wait.
Clients are given the proxy's address as the node's (advertised.listeners). Listeners with TLS have
no proxy.
"""

import asyncio
import contextlib
import functools
import struct

FETCH, SASL_HANDSHAKE = 1, 17
KEYS_MAX = 1000  # what seems to have a higher key is a bare token of SASL
FLEXIBLE_SINCE = 12  # versions of Fetch with tagged fields in the request header
NO_REPLICA_ID_SINCE = 15


class Traffic:
    """The requests of one connection."""

    def __init__(self, now):
        self.client, self.opened = "", now
        self.fetches, self.others, self.max_wait_ms = [], [], 0
        self.keys = set()  # the keys of all APIs that were called
        self.logins, self.is_cut = 0, False  # is_cut: the node has closed it first

    def note(self, now, frame):
        if len(frame) < 10:
            return
        key, version, _, length = struct.unpack_from(">hhih", frame)
        if not 0 <= key <= KEYS_MAX:
            return
        self.logins += key == SASL_HANDSHAKE
        at = 10 + max(length, 0)
        self.client = frame[10:at].decode(errors="replace")
        self.keys.add(key)
        if key != FETCH:
            self.others.append(now)
            return
        at += (1 if version >= FLEXIBLE_SINCE else 0) + (0 if version >= NO_REPLICA_ID_SINCE else 4)
        self.max_wait_ms = struct.unpack_from(">i", frame, at)[0]
        self.fetches.append(now)

    def count(self, since):
        return {
            "client": self.client,
            "max_wait_ms": self.max_wait_ms,
            "fetches": sum(t >= since for t in self.fetches),
            "others": sum(t >= since for t in self.others),
        }


class Proxy:
    def __init__(self, ports):
        """[ports] maps each port of the proxy to one of the node."""
        self.ports = ports
        self.servers, self.traffic = [], []

    async def open(self):
        for port, node_port in self.ports.items():
            self.servers.append(
                await asyncio.start_server(
                    functools.partial(self._serve, node_port), "127.0.0.1", port
                )
            )

    async def close(self):
        """Refuses connections from now on, like a dead node."""
        while self.servers:
            self.servers.pop().close()

    def counts(self, since):
        """What each connection has carried since this time of the loop's clock."""
        return [traffic.count(since) for traffic in self.traffic]

    def keys(self, prefix):
        """The APIs that clients with such names have called."""
        return set().union(*(t.keys for t in self.traffic if t.client.startswith(prefix)))

    def logins(self, prefix):
        """How often each connection of such clients has logged in, and whether it was cut."""
        return [
            {"client": t.client, "logins": t.logins, "is_cut": t.is_cut}
            for t in self.traffic
            if t.client.startswith(prefix)
        ]

    async def _serve(self, node_port, client_reader, client_writer):
        try:
            reader, writer = await asyncio.open_connection("127.0.0.1", node_port)
        except OSError:
            client_writer.transport.abort()
            return
        traffic = Traffic(asyncio.get_running_loop().time())
        self.traffic.append(traffic)
        ways = [
            asyncio.create_task(self._requests(traffic, client_reader, writer)),
            asyncio.create_task(self._responses(reader, client_writer)),
        ]
        with contextlib.suppress(asyncio.CancelledError):  # when the whole run ends
            await asyncio.wait(ways, return_when=asyncio.FIRST_COMPLETED)
        traffic.is_cut = not ways[0].done()
        # One side has closed its connection, so the proxy closes the other one.
        for way in ways:
            way.cancel()
        await asyncio.gather(*ways, return_exceptions=True)
        writer.close()
        client_writer.close()

    async def _requests(self, traffic, reader, writer):
        while True:
            size = await reader.readexactly(4)
            frame = await reader.readexactly(struct.unpack(">i", size)[0])
            traffic.note(asyncio.get_running_loop().time(), frame)
            writer.write(size + frame)
            await writer.drain()

    async def _responses(self, reader, writer):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
