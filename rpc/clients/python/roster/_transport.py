"""HTTP requests to the worker port, with failover between nodes and between their addresses."""

import enum
import http.client
import json
import logging
import socket
import time
import weakref
from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, Future, wait
from http import HTTPStatus
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from . import _forks
from ._credentials import Credentials, CredentialsError
from ._dialer import Dialer
from ._errors import RequestError, request_error
from ._log_queue import queued_log

RETRY_S = 10  # A request is retried for this long.
TIMEOUT_S = 3  # Per attempt, in addition to any long poll.
MAX_WAIT_S = 25  # The longest long poll that a node allows.
PAUSE_STEP_S = 0.02  # Each consecutive failure adds this to the pause before the next attempt.
MAX_PAUSE_S = 0.25
RESOLVE_INTERVAL_S = 30  # A node that is not in use may get a new address too.
FAILURES_BEFORE_WARNING = 10  # An ordinary failover takes fewer attempts.
FAILURES_PER_WARNING = 100
HEADERS = {"Content-Type": "application/json", "User-Agent": "roster-python"}
Json = dict[str, Any]

# No lookup will ever return an address from an earlier redirect.
EMPTY_LOOKUP: Future[list[str]] = Future()
EMPTY_LOOKUP.set_result([])


class Response(NamedTuple):
    status: int
    body: Json

    def error(self) -> RequestError:
        return request_error(int(self.status), self.body.get("message", ""), self.body.get("error"))


class Purpose(enum.Enum):
    """What a request does, as far as that decides where it may go.

    Without TLS, an address that the lookup for its connection did not return is only *remembered*.
    A node of another cluster may have it by now.
    """

    RENEW = enum.auto()  # It may use a remembered address, and does not wait for a slow lookup.
    READ_OR_LEAVE = enum.auto()  # It may use one too, but waits if there is none.
    JOIN_OR_CHANGE = enum.auto()  # It must not, so it waits for the lookup.


class UnconfirmedError(OSError):
    """A join or a change has no node to go to, since no lookup has returned an address."""


class Connection(NamedTuple):
    client: http.client.HTTPConnection
    address: str
    # The lookup that must return the address, which may still run. None: the address is trusted.
    lookup: Future[list[str]] | None

    def await_lookup(self, timeout_s: float) -> None:
        if self.lookup:
            wait([self.lookup], min(timeout_s, TIMEOUT_S))

    def is_remembered(self) -> bool:
        if self.lookup is None:
            return False
        if not self.lookup.done() or self.lookup.exception():
            return True
        return self.address not in self.lookup.result()


class Transport:
    """Threads may share a transport."""

    def __init__(self, nodes: list[str], credentials: Credentials) -> None:
        self.nodes = nodes  # URLs, the preferred one first
        self.configured = frozenset(nodes)
        self.named_node: str | None = None  # the one to which the last failure has redirected
        self.credentials = credentials
        self.idle: dict[str, Connection] = {}
        self.dialers: dict[str, Dialer] = {}
        self.next_resolve_at = 0.0
        self.failures = 0  # consecutive ones
        self.node_failures = 0  # those of them in which a node was tried
        # Two processes that shared a connection would read each other's responses.
        _forks.reset_in_forks(self, Transport.discard_connections)

    def discard_connections(self) -> None:
        self.idle = {}

    def dialer(self, node: str) -> Dialer:
        return self.dialers.setdefault(node, Dialer(urlsplit(node).hostname or ""))

    def resolve_all_if_due(self) -> None:
        """Looks up all names in the background, so that a later failover needs no DNS."""
        if time.monotonic() < self.next_resolve_at:
            return
        self.next_resolve_at = time.monotonic() + RESOLVE_INTERVAL_S
        for dialer in map(self.dialer, self.configured):
            if not dialer.is_numeric:
                dialer.start_lookup()

    def addresses(self) -> dict[str, list[str]]:
        """The last answer for each node's name."""
        return {node: self.dialer(node).addresses for node in self.nodes}

    def call(
        self,
        method: str,
        path: str,
        body: Json | None = None,
        wait_s: float = 0,
        required: tuple[str, ...] = (),
        purpose: Purpose | None = None,
    ) -> Response:
        """Sends a request, with retries. Returns a success, or raises RequestError."""
        deadline = time.monotonic() + RETRY_S + wait_s
        content = None if body is None else json.dumps(body)
        while True:
            response = self.attempt(
                method, path, content, TIMEOUT_S + wait_s, required=required, purpose=purpose
            )
            if response.status < 300:
                return response
            if response.status != HTTPStatus.SERVICE_UNAVAILABLE or time.monotonic() > deadline:
                raise response.error()

    def attempt(
        self,
        method: str,
        path: str,
        content: str | None,
        timeout_s: float,
        on_sent: Callable[[], None] = lambda: None,
        required: tuple[str, ...] = (),
        token_wait_s: float = TIMEOUT_S,
        purpose: Purpose | None = None,
        cancelled: Future[Any] | None = None,
    ) -> Response:
        """Asks the first node. If that fails, the status is 503, and another node comes first.

        A success without the `required` fields is not from a node, and counts as a failure.
        The default `purpose` follows from the method. A join or a change waits for its lookup only
        until `cancelled` is done.
        """
        purpose = purpose or purpose_of(method)
        node = self.nodes[0]
        # If another thread discards the pool meanwhile, this connection is discarded with it.
        idle = self.idle
        conn = None
        address = None
        leader = None
        rejection = None
        try:
            self.credentials.refresh_token(token_wait_s)
            headers = {**HEADERS, **self.credentials.headers()}
            if purpose is Purpose.JOIN_OR_CHANGE:
                node, conn = self.first_confirmed(idle, cancelled or Future())
            else:
                conn = idle.pop(node, None)
            conn = conn or self.connect(node, min(timeout_s, TIMEOUT_S), purpose)
            address = conn.address
            conn.client.sock.settimeout(timeout_s)
            conn.client.request(method, path, content, headers)
            on_sent()

            response = conn.client.getresponse()
            body = decode(response)
            check_from_node(method, response.status, body, required)
            failure = f"{node}: status {response.status} {body.get('message', '')}"
            if purpose is Purpose.READ_OR_LEAVE and response.status >= 300:
                conn.await_lookup(timeout_s)  # Otherwise slow DNS would hide each 404.
            if conn.is_remembered() and response.status >= 300:
                failure += " (at an address that no lookup has confirmed)"
            elif response.status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.MISDIRECTED_REQUEST):
                # Only this node may have a wrong clock, or not know the name.
                rejection = Response(response.status, body)
            elif response.status == HTTPStatus.TEMPORARY_REDIRECT or response.status >= 500:
                leader = redirect_target(node, response.getheader("Location", ""), body)
            else:
                self.note_success(node)
                if conn.client.sock:
                    idle[node] = conn
                return Response(response.status, body)
        except CredentialsError as error:
            message = f"unreadable credentials: {error}"
            return Response(HTTPStatus.UNAUTHORIZED, {"message": message})
        except UnconfirmedError as error:
            return self.back_off(str(error))
        except Exception as error:
            failure = f"{node}: {error}"

        if conn:
            conn.client.close()
        self.discard_connections()  # Behind one address, a new connection may reach another node.
        self.demote(node, address, leader)
        if rejection:
            return rejection
        self.node_failures += 1
        return self.back_off(failure)

    def note_success(self, node: str) -> None:
        self.failures = 0
        self.node_failures = 0
        if node != self.nodes[0]:
            self.nodes = [node] + [other for other in self.nodes if other != node]

    def demote(self, node: str, address: str | None, leader: str | None) -> None:
        """Puts a failed node and its address last, and the leader that it has named first."""
        if address:
            self.dialer(node).demote(address)
        nodes = [other for other in self.nodes if other != node] + [node]
        if leader:
            nodes = [leader] + [other for other in nodes if other != leader]
        self.named_node = leader
        self.nodes = nodes

    def back_off(self, failure: str) -> Response:
        """Pauses after a failed attempt, and returns its result."""
        time.sleep(min(PAUSE_STEP_S * self.failures, MAX_PAUSE_S))
        self.failures += 1
        is_warning = self.failures % FAILURES_PER_WARNING == FAILURES_BEFORE_WARNING
        level = logging.WARNING if is_warning else logging.DEBUG
        queued_log.log(level, "cannot reach a leader: %s", failure)
        return Response(HTTPStatus.SERVICE_UNAVAILABLE, {"message": failure})

    def first_confirmed(
        self, idle: dict[str, Connection], cancelled: Future[Any]
    ) -> tuple[str, Connection | None]:
        """Returns the first node that a join or a change may use, and an idle connection to it.

        A node that is skipped keeps its place and its connection. Otherwise a sync that retries
        during an outage of DNS would take the heartbeats away from a good node.
        """
        for node in self.nodes:
            conn = idle.pop(node, None)
            if conn and not conn.is_remembered():
                return node, conn
            if conn:
                idle[node] = conn
            try:
                self.confirm(node, cancelled)
            except Exception as error:
                failure = f"{node}: {error}"
            else:
                return node, None
        raise UnconfirmedError(failure)

    def confirm(self, node: str, cancelled: Future[Any]) -> None:
        """Raises an error unless the addresses of the node's dialer are trusted now."""
        if self.needs_no_confirmation(node):
            return
        dialer = self.dialer(node)
        if dialer.is_numeric:
            raise OSError("the address is only known from an earlier redirect")
        lookup = dialer.start_lookup()
        wait([lookup, cancelled], return_when=FIRST_COMPLETED)
        if cancelled.done():
            raise OSError("the request was cancelled")
        lookup.result()

    def needs_no_confirmation(self, node: str) -> bool:
        if node.startswith("https:"):  # The certificate shows whose address it is.
            return True
        is_named = node in self.configured or node == self.named_node
        return is_named and self.dialer(node).is_numeric

    def look_up(self, node: str, purpose: Purpose) -> Future[list[str]] | None:
        """Gives the node's dialer addresses. Returns the new connection's `lookup`."""
        dialer = self.dialer(node)
        is_trusted = self.needs_no_confirmation(node)
        if purpose is Purpose.JOIN_OR_CHANGE and not is_trusted:
            return None  # confirm() has just looked it up.
        if dialer.is_numeric:
            return None if is_trusted else EMPTY_LOOKUP
        if not dialer.addresses and purpose is not Purpose.RENEW:
            dialer.resolve()
            return None
        lookup = dialer.refresh()
        return None if is_trusted else lookup

    def connect(self, node: str, timeout_s: float, purpose: Purpose) -> Connection:
        scheme, authority = node.split("://")
        if scheme == "http":
            context = None
            client = http.client.HTTPConnection(authority)
        else:
            context = self.credentials.tls_context()
            client = http.client.HTTPSConnection(authority, context=context)

        lookup = self.look_up(node, purpose)
        dialer = self.dialer(node)
        sock, address = dialer.dial(client.port, timeout_s)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.settimeout(timeout_s)
        if context:
            try:
                sock = context.wrap_socket(sock, server_hostname=client.host)
            except OSError:
                dialer.demote(address)
                raise
        client.sock = sock
        weakref.finalize(client, sock.close)
        return Connection(client, address, lookup)


def purpose_of(method: str) -> Purpose:
    return Purpose.READ_OR_LEAVE if method == "GET" else Purpose.JOIN_OR_CHANGE


def decode(response: http.client.HTTPResponse) -> Json:
    content = response.read()
    if response.status == HTTPStatus.NO_CONTENT:
        return {}
    try:
        body = json.loads(content)
    except ValueError:
        body = None
    if not isinstance(body, dict):
        raise ValueError(f"status {response.status} without JSON, probably from a proxy")
    return body


def check_from_node(method: str, status: int, body: Json, required: tuple[str, ...]) -> None:
    if method == "DELETE" and status == HTTPStatus.OK:  # A node responds with 202 or 204.
        raise ValueError("status 200 to a DELETE, probably from a proxy")
    if status < 300 and any(name not in body for name in required):
        raise ValueError(f"status {status} with unexpected JSON, probably from a proxy")


def redirect_target(node: str, location: str, body: Json) -> str | None:
    """Credentials go only where a node sends them, and never from https to http."""
    is_from_node = "error_code" in body
    scheme, _, rest = location.partition("://")
    own_scheme = node.partition("://")[0]
    if not is_from_node or scheme not in ("https", own_scheme):
        return None
    authority = rest.partition("/")[0]
    return f"{scheme}://{authority}"
