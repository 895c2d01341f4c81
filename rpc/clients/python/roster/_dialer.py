"""TCP connections to a host name, by the rule "connect" of docs/reference/workers.md."""

import codecs
import contextlib
import ipaddress
import os
import selectors
import socket
import time
from concurrent import futures

from ._runtime import spawn

LOOKUP_WAIT_S = 0.2  # After this, the previous addresses are used.
ATTEMPT_DELAY_S = 0.1
MAX_ATTEMPTS = 10

# The first lookup would import this codec in the background. A fork at that moment would inherit
# the import's lock, and hang in its own first lookup.
codecs.lookup("idna")


class Dialer:
    """Connects to one host. Threads may share a dialer."""

    def __init__(self, host: str) -> None:
        self.host = host
        self.is_numeric = is_numeric(host)
        # The last answer for the name, the preferred address first.
        self.addresses = [host] if self.is_numeric else []

    def demote(self, address: str) -> None:
        self.addresses = sorted(self.addresses, key=lambda other: other == address)

    def resolve(self) -> list[str]:
        """Known addresses keep their order, since DNS servers shuffle them."""
        entries = socket.getaddrinfo(self.host, None, type=socket.SOCK_STREAM)
        rank = {address: i for i, address in enumerate(self.addresses)}
        found = [str(socket_address[0]) for *_, socket_address in entries]
        self.addresses = sorted(found, key=lambda address: rank.get(address, -1))
        return found

    def start_lookup(self) -> futures.Future[list[str]]:
        """Resolves the name in the background."""
        lookup: futures.Future[list[str]] = futures.Future()

        def run() -> None:
            try:
                lookup.set_result(self.resolve())
            except (OSError, ValueError) as error:
                lookup.set_exception(error)

        try:
            spawn("lookup", run)
        except RuntimeError as error:  # The process is at its limit of threads.
            lookup.set_exception(error)
        return lookup

    def refresh(self) -> futures.Future[list[str]]:
        """Starts a lookup, and waits briefly for it. If it fails or is slow, the last answer stays.
        Raises OSError if there has never been one."""
        lookup = self.start_lookup()
        futures.wait([lookup], LOOKUP_WAIT_S)
        if not self.addresses:
            reason = lookup.exception() if lookup.done() else "the lookup is slow"
            raise OSError(f"cannot resolve {self.host}: {reason}")
        return lookup

    def dial(self, port: int, timeout_s: float) -> tuple[socket.socket, str]:
        """Connects to one of the known addresses. Returns the socket, and that address.

        The socket's peer may be another one, since some load balancers rewrite it in the kernel.
        """
        addresses = self.addresses
        with contextlib.closing(Attempts(addresses, port)) as attempts:
            sock, index = attempts.first_established(timeout_s)
        for skipped in addresses[:index]:
            self.demote(skipped)
        return sock, addresses[index]


def is_numeric(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


class Attempts:
    """Starts a connection every ATTEMPT_DELAY_S, to each address in turn."""

    def __init__(self, addresses: list[str], port: int) -> None:
        self.addresses = addresses
        self.port = port
        self.started = 0
        self.resources = contextlib.ExitStack()
        self.pending = self.resources.enter_context(selectors.DefaultSelector())

    def close(self) -> None:
        self.resources.close()

    def first_established(self, timeout_s: float) -> tuple[socket.socket, int]:
        """Returns a socket that the caller owns, and the index of its address."""
        deadline = time.monotonic() + timeout_s
        while not self.started or time.monotonic() < deadline:
            try:
                if self.started < MAX_ATTEMPTS:
                    self.start_next()
                for key, _ in self.pending.select(ATTEMPT_DELAY_S):
                    return self.finish(key)
            except OSError:
                has_tried_all = self.started >= min(len(self.addresses), MAX_ATTEMPTS)
                if has_tried_all and not self.pending.get_map():
                    raise
        raise TimeoutError("the connection timed out")

    def start_next(self) -> None:
        index = self.started % len(self.addresses)
        self.started += 1
        address = self.addresses[index]
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        sock = self.resources.enter_context(socket.socket(family))
        sock.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            sock.connect((address, self.port))
        self.pending.register(sock, selectors.EVENT_WRITE, (sock, index))

    def finish(self, key: selectors.SelectorKey) -> tuple[socket.socket, int]:
        sock, index = key.data
        self.pending.unregister(sock)
        if code := sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, os.strerror(code))
        # Detached, it stays open when the other attempts are closed.
        return socket.socket(fileno=sock.detach()), index
