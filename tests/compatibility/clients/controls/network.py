"""The network between a group's members and its servers: a proxy that delays requests, breaks
connections on command, and records what members and coordinator say to each other.

A member's client id is its name. Connections of other clients are forwarded as they are.
"""

import asyncio
import contextlib
import dataclasses
import functools
import itertools
import struct

from tests.compatibility.clients.controls import traffic


@dataclasses.dataclass(eq=False)
class Connection:
    client: asyncio.StreamWriter
    server: asyncio.StreamWriter
    side: str  # who serves the port: "roster" or "kafka"
    member: str = None
    awaited: dict = dataclasses.field(default_factory=dict)  # correlation id -> (request, call)
    is_to_coordinator: bool = False

    def abort(self):
        self.client.transport.abort()
        self.server.transport.abort()


async def _read_frame(reader):
    (size,) = struct.unpack(">i", await reader.readexactly(4))
    return await reader.readexactly(size)


def _write_frame(writer, frame):
    if not writer.is_closing():
        writer.write(struct.pack(">i", len(frame)) + frame)


class Network:
    def __init__(self, record, draw_delay_s, records_fetches):
        """draw_delay_s() returns the delay of one request."""
        self.record, self.draw_delay_s, self.records_fetches = record, draw_delay_s, records_fetches
        self.members = set()
        self.topic_names = {}  # by id
        self.losses = {}  # (member, api) -> the outage in seconds after its next good response
        self.outage_ends = {}  # by member, on the loop's clock
        self.stalls = {}  # (member, api) -> a coroutine function that the next request waits for
        self.servers, self.connections, self.calls = {}, set(), itertools.count(1)
        self.failures = []  # exceptions of the proxy itself

    async def open(self, routes):
        """[routes] maps each port of the proxy to (the server's port, its side)."""
        for port, route in routes.items():
            serve = functools.partial(self._serve, *route)
            self.servers[port] = await asyncio.start_server(serve, "127.0.0.1", port)

    def close(self, ports):
        """Refuses connections from now on, like a dead node."""
        for port in list(ports):
            self.servers.pop(port).close()

    def cut_idle(self, member):
        """Closes the member's idle connections to coordinators. Returns whether it had any."""
        idle = [
            connection
            for connection in self.connections
            if connection.member == member
            and connection.is_to_coordinator
            and not connection.awaited
        ]
        for connection in idle:
            self.record.add("disconnected", member=member, lost=None)
            connection.abort()
        return bool(idle)

    async def _serve(self, port, side, client_reader, client_writer):
        try:
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
        except OSError:
            client_writer.transport.abort()
            return
        connection, delayed = Connection(client_writer, writer, side), asyncio.Queue()
        self.connections.add(connection)
        receiving = asyncio.create_task(self._receive(connection, client_reader, delayed))
        ways = [
            asyncio.create_task(self._deliver(connection, delayed)),
            asyncio.create_task(self._respond(connection, reader)),
        ]
        with contextlib.suppress(asyncio.CancelledError):  # when the whole run ends
            await asyncio.wait(ways, return_when=asyncio.FIRST_COMPLETED)
        self.connections.remove(connection)
        writer.close()
        client_writer.close()
        for task in (receiving, *ways):
            task.cancel()
        for result in await asyncio.gather(receiving, *ways, return_exceptions=True):
            is_closed = isinstance(result, (ConnectionError, asyncio.IncompleteReadError))
            if isinstance(result, Exception) and not is_closed:
                self.failures.append(result)

    async def _receive(self, connection, reader, delayed):
        """Puts (due time, request, frame) into [delayed], and None when the client has closed."""
        loop = asyncio.get_running_loop()
        try:
            while True:
                frame = await _read_frame(reader)
                request = traffic.Request.parse(frame)
                delay_s = 0
                if request.client_id in self.members:
                    connection.member = request.client_id
                    self._note_request(connection, request)
                    delay_s = self.draw_delay_s()
                sent = max(loop.time(), self.outage_ends.get(connection.member, 0))
                delayed.put_nowait((sent + delay_s, request, frame))
        finally:
            delayed.put_nowait(None)

    def _note_request(self, connection, request):
        call = None
        if request.api == "Fetch":
            self._note_fetch(connection.member, request)
        elif request.api is not None:
            call = next(self.calls)
            connection.is_to_coordinator = True
            fields = traffic.request_fields(request, self.topic_names)
            self.record.add("request", member=connection.member, call=call, **fields)
        connection.awaited[request.correlation_id] = request, call

    def _note_fetch(self, member, request):
        if self.records_fetches:
            offsets = traffic.fetch_offsets(request, self.topic_names)
            self.record.add("fetching", member=member, offsets=offsets)

    async def _deliver(self, connection, delayed):
        loop = asyncio.get_running_loop()
        while entry := await delayed.get():
            due, request, frame = entry
            await asyncio.sleep(due - loop.time())
            if stall := self.stalls.pop((connection.member, request.api), None):
                await stall()
            _write_frame(connection.server, frame)

    async def _respond(self, connection, reader):
        while True:
            frame = await _read_frame(reader)
            request, call = connection.awaited.pop(frame[:4], (None, None))
            if call is not None:
                member = connection.member
                fields = traffic.response_fields(request, frame, self.topic_names)
                if fields["error"] == 0 and (member, request.api) in self.losses:
                    outage_s = self.losses.pop((member, request.api))
                    self.outage_ends[member] = asyncio.get_running_loop().time() + outage_s
                    self.record.add("disconnected", member=member, call=call, lost=request.api)
                    connection.abort()
                    return
                self.record.add(
                    "response", member=member, call=call, side=connection.side, **fields
                )
            _write_frame(connection.client, frame)
