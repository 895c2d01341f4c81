"""TCP connections to a host name, by the rule "connect" of docs/reference/workers.md."""

from __future__ import annotations

import contextlib
import os
import selectors
import socket
import threading
import time

LOOKUP_WAIT_S = 0.2  # After this, the previous addresses are used.
ATTEMPT_DELAY_S, MAX_ATTEMPTS = 0.1, 10


class Dialer:
    """Threads may share a dialer."""

    def __init__(self) -> None:
        self.addresses: list[str] = []  # the preferred one first

    def demote(self, address: str) -> None:
        self.addresses = sorted(self.addresses, key=lambda other: other == address)

    def resolve(self, host: str) -> None:
        """Known addresses keep their order, since DNS servers shuffle them."""
        entries = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
        rank = {address: i for i, address in enumerate(self.addresses)}
        self.addresses = sorted((str(e[4][0]) for e in entries), key=lambda a: rank.get(a, -1))

    def refresh(self, host: str) -> None:
        with contextlib.suppress(OSError):
            self.resolve(host)

    def dial(self, host: str, port: int, timeout_s: float) -> socket.socket:
        if not self.addresses:
            self.resolve(host)
        elif self.addresses != [host]:
            lookup = threading.Thread(target=self.refresh, args=[host], daemon=True)
            lookup.start()
            lookup.join(LOOKUP_WAIT_S)
        with selectors.DefaultSelector() as pending, contextlib.ExitStack() as sockets:
            addresses, deadline, started = self.addresses, time.monotonic() + timeout_s, 0
            while not started or time.monotonic() < deadline:
                try:
                    if started < MAX_ATTEMPTS:
                        i, started = started % len(addresses), started + 1
                        family = socket.AF_INET6 if ":" in addresses[i] else socket.AF_INET
                        sock = sockets.enter_context(socket.socket(family))
                        sock.setblocking(False)
                        with contextlib.suppress(BlockingIOError):
                            sock.connect((addresses[i], port))
                        pending.register(sock, selectors.EVENT_WRITE, (sock, i))
                    for key, _ in pending.select(ATTEMPT_DELAY_S):
                        sock, i = pending.unregister(key.fileobj).data
                        if code := sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                            raise OSError(code, os.strerror(code))
                        for skipped in addresses[:i]:
                            self.demote(skipped)
                        return socket.socket(fileno=sock.detach())
                except OSError:
                    if not pending.get_map() and started >= min(len(addresses), MAX_ATTEMPTS):
                        raise
        raise TimeoutError("the connection timed out")
