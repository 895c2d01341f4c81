"""One connection of the test client to a node, with the requests of tests/harness/groups.py, but
without blocking.

groups.Client encodes and decodes the calls, and the event loop only moves the bytes. Responses
come in the order of the requests. So if a call takes too long, its connection is given up, as in
real clients.
"""

import asyncio
import collections
import ctypes
import os
import socket
import struct

from tests.harness import groups, logins, wire

CLONE_NEWNET = 0x40000000
FRAME_BYTES_MAX = 64 << 20
LOGIN_S = 2.0  # a node without a leader delays a login by a second
_libc = ctypes.CDLL(None, use_errno=True)


class Lost(Exception):
    """The connection has ended before a call got a response: "timeout", "closed", "garbled" (bytes
    that are no response), or "refused" if there was no connection on which to send the call."""

    def __init__(self, reason):
        super().__init__(reason)
        self.reason = reason


class Place:
    """Where sockets are made: a network namespace by its name, or (None) this process's own. With a
    lab.secure.Login, its connections use TLS and SCRAM."""

    def __init__(self, name=None, login=None):
        self.name, self.login = name, login
        self._own_namespace = self._namespace = None
        if name is not None:
            self._own_namespace = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            self._namespace = os.open(f"/var/run/netns/{name}", os.O_RDONLY)

    def socket(self):
        """A TCP socket in this place. Changing the namespace affects only this thread."""
        if self.name is None:
            return socket.socket()
        self._enter(self._namespace)
        try:
            return socket.socket()
        finally:
            self._enter(self._own_namespace)

    def _enter(self, namespace):
        if _libc.setns(namespace, CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), f"setns to {self.name}")

    def close(self):
        for namespace in (self._own_namespace, self._namespace):
            if namespace is not None:
                os.close(namespace)


class Codec(groups.Client):
    """groups.Client without a socket: send() keeps the frame, and receive() reads [response]."""

    def __init__(self, client_id):  # the parent's constructor would open a socket
        self.client_id = client_id
        self.correlation_id = 0
        self.awaited = collections.deque()
        self.request = self.response = None

    def send(self, api_key, version, body):
        self.request = self.frame(api_key, version, body)

    def receive(self):
        return self.body(self.response)

    def handshake_begin(self, mechanism):
        self.send(logins.HANDSHAKE, 1, wire.string(mechanism))

    def handshake_end(self):
        if error := self.receive().int16():
            raise logins.Rejected(error)

    authenticate_begin, authenticate_end = logins.step_begin, logins.step_end


class Link(asyncio.Protocol):
    """A connection to [node], on which several calls may wait at once."""

    def __init__(self, node, client_id):
        self.node = node  # "n2"
        self.codec = Codec(client_id)
        self.transport = None
        self.is_lost = False
        # (correlation id, future), in the order of the requests
        self._waiting = collections.deque()
        self._received = bytearray()

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        self._received += data
        while len(self._received) >= 4:
            (length,) = struct.unpack_from(">i", self._received)
            is_valid_length = 0 <= length <= FRAME_BYTES_MAX
            if not is_valid_length or not self._waiting:
                self.drop("garbled")
                return
            if len(self._received) < 4 + length:
                return
            frame = bytes(self._received[4 : 4 + length])
            del self._received[: 4 + length]
            self._on_response(frame)

    def _on_response(self, frame):
        _, future = self._waiting.popleft()
        if not future.done():  # otherwise nobody waits for it any more
            future.set_result(frame)

    def connection_lost(self, _):
        self._end("closed")

    def drop(self, reason="closed"):
        """Ends the connection at once. All callers that wait get the reason."""
        if self.transport is not None:
            self.transport.abort()
        self._end(reason)

    def _end(self, reason):
        self.is_lost = True
        while self._waiting:
            _, future = self._waiting.popleft()
            if not future.done():
                future.set_exception(Lost(reason))

    def _expire(self, future):
        if not future.done():
            future.set_exception(Lost("timeout"))
            self.drop()

    async def call(self, name, *args, timeout_s, before_send=None, **kwargs):
        """Calls the function of groups.Client with this name. Raises Lost. [before_send] runs when
        the request will certainly be passed on to the system."""
        if self.is_lost:
            raise Lost("refused")
        getattr(self.codec, f"{name}_begin")(*args, **kwargs)
        request, correlation = self.codec.request, self.codec.correlation_id
        if before_send is not None:
            before_send()
        loop = asyncio.get_running_loop()
        future = loop.create_future()
        self._waiting.append((correlation, future))
        self.transport.write(request)
        timer = loop.call_later(timeout_s, self._expire, future)
        try:
            frame = await future
        finally:
            timer.cancel()
        try:
            # Other calls have used the codec meanwhile, so tell it which response this is.
            self.codec.response = frame
            self.codec.awaited = collections.deque([correlation])
            return getattr(self.codec, f"{name}_end")()
        except wire.WireError, UnicodeDecodeError:
            self.drop()
            raise Lost("garbled") from None

    async def log_in(self, login):
        """Raises Lost, or logins.Rejected, which no fault excuses."""
        scram = logins.Scram(login.user, login.password)
        try:
            await self.call("handshake", logins.SHA_256, timeout_s=LOGIN_S)
            challenge, _ = await self.call("authenticate", scram.first(), timeout_s=LOGIN_S)
            await self.call("authenticate", scram.final(challenge), timeout_s=LOGIN_S)
        except BaseException:
            self.drop()
            raise

    def send_raw(self, data):
        """Sends bytes that may be no request."""
        self.transport.write(data)


async def connect(place, node, address, timeout_s, client_id="test-client"):
    """Returns a Link. Raises Lost."""
    tls = {}
    if place.login:
        tls = {"ssl": place.login.tls, "server_hostname": node, "ssl_handshake_timeout": timeout_s}
    loop = asyncio.get_running_loop()
    sock = place.socket()
    try:
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.wait_for(loop.sock_connect(sock, address), timeout_s)
        _, link = await loop.create_connection(lambda: Link(node, client_id), sock=sock, **tls)
    except OSError, asyncio.TimeoutError:
        sock.close()
        raise Lost("refused") from None
    except BaseException:
        sock.close()
        raise
    if place.login:
        await link.log_in(place.login)
    return link
