"""A man in the middle between two nodes, which eavesdrops or tampers with the handshake."""

import contextlib
import select
import socket
import ssl
import struct
import threading
import time

OPENING, KNOCK = 40, 32
OFFER = 7  # of an opening


def take(connection, count):
    data = connection.recv(count, socket.MSG_WAITALL)
    if len(data) < count:
        raise ConnectionError("closed")
    return data


class Tap:
    """Passes connections on to [target]. tamper(dialer, acceptor) may begin each, and returns the
    two ends. .captured has a pair of byte arrays for each: from the dialer, and from the
    acceptor."""

    def __init__(self, port, target, tamper=None):
        self.port, self.target, self.tamper = port, target, tamper
        self.captured = []
        self.flips = False  # the last bit of all that passes
        self.bytes_per_s = None  # of each connection
        self.listener = socket.create_server(("127.0.0.1", port))
        self.thread = threading.Thread(target=self.accept, daemon=True)
        self.thread.start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(
                    target=self.carry, args=self.listener.accept()[:1], daemon=True
                ).start()

    def carry(self, dialer):
        with (
            contextlib.suppress(OSError),
            dialer,
            socket.create_connection(("127.0.0.1", self.target)) as acceptor,
        ):
            for end in dialer, acceptor:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            ends = self.tamper(dialer, acceptor) if self.tamper else (dialer, acceptor)
            captured = bytearray(), bytearray()
            self.captured.append(captured)
            with ends[0], ends[1]:
                while True:
                    for end in select.select(ends, [], [])[0]:
                        data = end.recv(65536)
                        if not data:
                            return
                        if self.bytes_per_s:
                            time.sleep(len(data) / self.bytes_per_s)
                        captured[ends.index(end)].extend(data)
                        ends[1 - ends.index(end)].sendall(
                            data[:-1] + bytes([data[-1] ^ self.flips])
                        )

    def has_captured(self, text):
        return any(text in side for pair in list(self.captured) for side in pair)


def strip_offers(dialer, acceptor):
    """Makes each node believe that the other one has no TLS."""
    for source, sink in (dialer, acceptor), (acceptor, dialer):
        opening = bytearray(take(source, OPENING))
        opening[OFFER] = 0
        sink.sendall(opening)
    return dialer, acceptor


def between_sessions(authority, certificate):
    """Has a certificate that both nodes accept, and a TLS session with each of them."""

    def tamper(dialer, acceptor):
        acceptor.sendall(take(dialer, OPENING))
        dialer.sendall(take(acceptor, OPENING))
        acceptor.sendall(take(dialer, KNOCK))
        server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server.load_cert_chain(certificate.pem)
        return (
            server.wrap_socket(dialer, server_side=True),
            authority.context(certificate).wrap_socket(acceptor, server_hostname="127.0.0.1"),
        )

    return tamper


def server_hello(data):
    """The numbers of the extensions with which an acceptor has begun TLS."""
    at = OPENING + 5 + 4 + 2 + 32
    at += 1 + data[at] + 2 + 1
    end = at + 2 + struct.unpack_from(">H", data, at)[0]
    found, at = set(), at + 2
    while at < end:
        number, length = struct.unpack_from(">HH", data, at)
        found.add(number)
        at += 4 + length
    return found
