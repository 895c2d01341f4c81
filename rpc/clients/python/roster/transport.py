"""HTTP requests to the worker port, with failover between nodes and between their addresses."""

from __future__ import annotations

import http.client
import json
import logging
import socket
import time
import weakref
from collections.abc import Callable
from typing import Any

from .credentials import Credentials, CredentialsError
from .dialer import Dialer

RETRY_S = 10  # A request is retried for this long.
TIMEOUT_S = 3  # Per attempt, in addition to any long poll.
MAX_WAIT_S = 25  # The longest long poll that a node allows.
Json = dict[str, Any]
log = logging.getLogger("roster")


class Error(Exception):
    """`status` is the HTTP status, and `error` a name such as "FENCED_INSTANCE_ID", or None.

    With 503 no leader responded, and the outcome is unknown.
    """

    def __init__(self, status: int, result: Json) -> None:
        super().__init__(status, result)
        self.status = status
        self.error: str | None = result.get("error")

    def __str__(self) -> str:
        name = f" ({self.error})" if self.error else ""
        return f"{self.status}: {self.args[1].get('message')}{name}"


class Transport:
    """`nodes` are URLs, the preferred one first. Threads may share a transport."""

    def __init__(self, nodes: list[str], credentials: Credentials) -> None:
        self.nodes, self.credentials = nodes, credentials
        self.idle: dict[str, http.client.HTTPConnection] = {}
        self.dialers: dict[str, Dialer] = {}
        self.failures = 0

    def call(
        self,
        method: str,
        path: str,
        body: Json | None = None,
        wait_s: float = 0,
        required: tuple[str, ...] = (),
    ) -> tuple[int, Json]:
        """Sends a request, with retries. Returns the status and the response, or raises Error."""
        deadline = time.monotonic() + RETRY_S + wait_s
        content = None if body is None else json.dumps(body)
        while True:
            status, result = self.attempt(
                method, path, content, TIMEOUT_S + wait_s, required=required
            )
            if status < 300:
                return status, result
            if status != 503 or time.monotonic() > deadline:
                raise Error(status, result)

    def attempt(
        self,
        method: str,
        path: str,
        content: str | None,
        timeout_s: float,
        on_sent: Callable[[], None] = lambda: None,
        required: tuple[str, ...] = (),
        token_wait_s: float = TIMEOUT_S,
    ) -> tuple[int, Json]:
        """Asks the first node. If that fails, the status is 503, and another node comes first.

        A success without the `required` fields is not from a node, and counts as a failure.
        """
        node, leaders, conn, peer = self.nodes[0], [], None, None
        idle = self.idle
        try:
            self.credentials.refresh_token(token_wait_s)
            headers = {
                "Content-Type": "application/json",
                "User-Agent": "roster-python",
                **self.credentials.headers(),
            }
            conn = idle.pop(node, None) or self.connect(node, min(timeout_s, TIMEOUT_S))
            peer = conn.sock.getpeername()[0]
            conn.sock.settimeout(timeout_s)
            conn.request(method, path, content, headers)
            on_sent()
            response = conn.getresponse()
            result = decode(response)
            if response.status < 300 and any(name not in result for name in required):
                raise ValueError(
                    f"status {response.status} with unexpected JSON, probably from a proxy"
                )
            if response.status != 307 and response.status < 500:
                self.failures = 0
                if conn.sock:
                    idle[node] = conn
                return response.status, result
            failure = f"{node}: status {response.status} {result.get('message', '')}"
            to = response.getheader("Location", "")
            # Credentials go only where a node sends them, and never from https to http.
            if "code" in result and to.startswith(("https://", node[: len("http://")])):
                leaders = ["/".join(to.split("/")[:3])]
        except CredentialsError as error:
            return 401, {"message": f"unreadable credentials: {error}"}
        except Exception as error:
            failure = f"{node}: {error}"
        if conn:
            conn.close()
        self.idle = {}  # Behind one address, a new connection may reach another node.
        if peer:
            self.dialers[node].demote(peer)
        others = [other for other in self.nodes if other != node]
        self.nodes = list(dict.fromkeys([*leaders, *others, node]))
        time.sleep(min(0.02 * self.failures, 0.25))
        self.failures += 1
        log.log(
            logging.WARNING if self.failures % 100 == 10 else logging.DEBUG,
            "cannot reach a leader: %s",
            failure,
        )
        return 503, {"message": failure}

    def connect(self, node: str, timeout_s: float) -> http.client.HTTPConnection:
        scheme, authority = node.split("://")
        context = None if scheme == "http" else self.credentials.tls_context()
        conn = (
            http.client.HTTPSConnection(authority, context=context)
            if context
            else http.client.HTTPConnection(authority)
        )
        dialer = self.dialers.setdefault(node, Dialer())
        sock = dialer.dial(conn.host, conn.port, timeout_s)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.settimeout(timeout_s)
        peer = sock.getpeername()[0]
        try:
            conn.sock = context.wrap_socket(sock, server_hostname=conn.host) if context else sock
        except OSError:
            dialer.demote(peer)
            raise
        weakref.finalize(conn, conn.sock.close)
        return conn


def decode(response: http.client.HTTPResponse) -> Json:
    content = response.read()
    try:
        return {} if response.status == 204 else {**json.loads(content)}
    except (TypeError, ValueError):
        raise ValueError(f"status {response.status} without JSON, probably from a proxy") from None
