"""HTTP requests to the worker port, with failover between nodes and between their addresses."""

from __future__ import annotations

import http.client
import json
import logging
import socket
import time
import weakref
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, NamedTuple

from . import _forks
from ._credentials import Credentials, CredentialsError
from ._dialer import Dialer
from ._errors import RequestError, request_error
from ._runtime import log

RETRY_S = 10  # A request is retried for this long.
TIMEOUT_S = 3  # Per attempt, in addition to any long poll.
MAX_WAIT_S = 25  # The longest long poll that a node allows.
PAUSE_STEP_S = 0.02  # Each consecutive failure adds this to the pause before the next attempt.
MAX_PAUSE_S = 0.25
FAILURES_BEFORE_WARNING = 10  # An ordinary failover takes fewer attempts.
FAILURES_PER_WARNING = 100
HEADERS = {"Content-Type": "application/json", "User-Agent": "roster-python"}
Json = dict[str, Any]


class Response(NamedTuple):
    status: int
    body: Json

    def error(self) -> RequestError:
        return request_error(int(self.status), self.body.get("message", ""), self.body.get("error"))


class Transport:
    """Threads may share a transport."""

    def __init__(self, nodes: list[str], credentials: Credentials) -> None:
        self.nodes = nodes  # URLs, the preferred one first
        self.credentials = credentials
        self.idle: dict[str, http.client.HTTPConnection] = {}
        self.dialers: dict[str, Dialer] = {}
        self.failures = 0  # consecutive ones
        # Two processes that shared a connection would read each other's responses.
        _forks.reset_in_forks(self, Transport.discard_connections)

    def discard_connections(self) -> None:
        self.idle = {}

    def call(
        self,
        method: str,
        path: str,
        body: Json | None = None,
        wait_s: float = 0,
        required: tuple[str, ...] = (),
    ) -> Response:
        """Sends a request, with retries. Returns a success, or raises RequestError."""
        deadline = time.monotonic() + RETRY_S + wait_s
        content = None if body is None else json.dumps(body)
        while True:
            response = self.attempt(method, path, content, TIMEOUT_S + wait_s, required=required)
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
    ) -> Response:
        """Asks the first node. If that fails, the status is 503, and another node comes first.

        A success without the `required` fields is not from a node, and counts as a failure.
        """
        node = self.nodes[0]
        # If another thread discards the pool meanwhile, this connection is discarded with it.
        idle = self.idle
        conn = None
        address = None
        leader = None
        try:
            self.credentials.refresh_token(token_wait_s)
            headers = {**HEADERS, **self.credentials.headers()}
            conn = idle.pop(node, None)
            if conn is None:
                conn = self.connect(node, min(timeout_s, TIMEOUT_S))
            address = conn.sock.getpeername()[0]
            conn.sock.settimeout(timeout_s)
            conn.request(method, path, content, headers)
            on_sent()

            response = conn.getresponse()
            body = decode(response)
            check_from_node(method, response.status, body, required)
            if response.status != HTTPStatus.TEMPORARY_REDIRECT and response.status < 500:
                self.failures = 0
                if conn.sock:
                    idle[node] = conn
                return Response(response.status, body)
            failure = f"{node}: status {response.status} {body.get('message', '')}"
            leader = redirect_target(node, response.getheader("Location", ""), body)
        except CredentialsError as error:
            message = f"unreadable credentials: {error}"
            return Response(HTTPStatus.UNAUTHORIZED, {"message": message})
        except Exception as error:
            failure = f"{node}: {error}"

        if conn:
            conn.close()
        self.discard_connections()  # Behind one address, a new connection may reach another node.
        self.demote(node, address, leader)
        self.back_off(failure)
        return Response(HTTPStatus.SERVICE_UNAVAILABLE, {"message": failure})

    def demote(self, node: str, address: str | None, leader: str | None) -> None:
        """Puts a failed node and its address last, and the leader that it has named first."""
        if address:
            self.dialers[node].demote(address)
        nodes = [other for other in self.nodes if other != node] + [node]
        if leader:
            nodes = [leader] + [other for other in nodes if other != leader]
        self.nodes = nodes

    def back_off(self, failure: str) -> None:
        time.sleep(min(PAUSE_STEP_S * self.failures, MAX_PAUSE_S))
        self.failures += 1
        is_warning = self.failures % FAILURES_PER_WARNING == FAILURES_BEFORE_WARNING
        level = logging.WARNING if is_warning else logging.DEBUG
        log.log(level, "cannot reach a leader: %s", failure)

    def connect(self, node: str, timeout_s: float) -> http.client.HTTPConnection:
        scheme, authority = node.split("://")
        if scheme == "http":
            context = None
            conn = http.client.HTTPConnection(authority)
        else:
            context = self.credentials.tls_context()
            conn = http.client.HTTPSConnection(authority, context=context)

        dialer = self.dialers.setdefault(node, Dialer())
        sock = dialer.dial(conn.host, conn.port, timeout_s)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.settimeout(timeout_s)
        if context:
            address = sock.getpeername()[0]
            try:
                sock = context.wrap_socket(sock, server_hostname=conn.host)
            except OSError:
                dialer.demote(address)
                raise
        conn.sock = sock
        weakref.finalize(conn, sock.close)
        return conn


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
