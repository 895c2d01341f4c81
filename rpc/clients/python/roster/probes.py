"""Serves a worker's `/readyz`, `/livez` and `/metrics`, for Kubernetes and Prometheus.

- `/livez` fails only after the worker has ended with an error, and so needs a restart.
- `/readyz` also fails until the worker has joined, and if its work has only ever failed. A broken
  release therefore stops its own rollout.

An outage of Roster fails neither. The status is 200 or 503, and the body is the worker's state.
If the work has only ever failed, a second line says so.
`/metrics` has `Worker.metrics` in Prometheus's text format. The paths may have any prefix.
"""

import socket
from collections.abc import Awaitable, Callable
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple

from . import _forks
from ._runtime import spawn
from ._status import ONLY_FAILED, Metric
from ._worker import Worker

__all__ = ["start_http_server", "make_asgi_app", "make_wsgi_app"]

_IDLE_TIMEOUT_S = 10
_METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8"
_LABEL_ESCAPES = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})


def start_http_server(worker: Worker, port: int, host: str = "") -> ThreadingHTTPServer:
    """Serves the probes from a thread that does not keep the process alive.

    Args:
        worker: The worker to report on. It need not have started.
        port: The port to listen on. With 0, the result's `server_port` is a free one.
        host: The address to listen on. The default is all IPv4 and IPv6 addresses.

    Returns:
        The running server. To end it early, call `shutdown()` and `server_close()`.
    """

    class Handler(BaseHTTPRequestHandler):
        timeout = _IDLE_TIMEOUT_S

        def do_GET(self) -> None:
            status, body, content_type = _respond(worker, self.path.partition("?")[0])
            self.send_response_only(status)
            self.send_header("Content-Type", content_type)
            self.end_headers()
            self.wfile.write(body)

    server = _Server(host, port, Handler)
    # A fork would keep the port bound, and never accept a connection.
    _forks.reset_in_forks(server, lambda copy: copy.socket.close())
    spawn("probes", server.serve_forever)
    return server


def make_asgi_app(worker: Worker) -> Callable[[Any, Any, Any], Awaitable[None]]:
    """Returns the probes as an ASGI application, to mount in FastAPI or Starlette.

    Args:
        worker: The worker to report on. It need not have started.
    """

    async def app(scope: Any, _receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            return
        status, body, content_type = _respond(worker, scope["path"])
        headers = [(b"content-type", content_type.encode())]
        await send({"type": "http.response.start", "status": status.value, "headers": headers})
        await send({"type": "http.response.body", "body": body})

    return app


def make_wsgi_app(worker: Worker) -> Callable[[Any, Any], list[bytes]]:
    """Returns the probes as a WSGI application, to mount beside Flask or Django.

    Args:
        worker: The worker to report on. It need not have started.
    """

    def app(environ: Any, start_response: Any) -> list[bytes]:
        path = environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")
        status, body, content_type = _respond(worker, path)
        start_response(f"{status.value} {status.phrase}", [("Content-Type", content_type)])
        return [body]

    return app


class _Server(ThreadingHTTPServer):
    """Unlike its base class, it also listens on IPv6, which may be a pod's only address."""

    def __init__(self, host: str, port: int, handler: type[BaseHTTPRequestHandler]) -> None:
        is_dual_stack = not host and socket.has_dualstack_ipv6()
        if is_dual_stack or ":" in host:
            self.address_family = socket.AF_INET6
        super().__init__((host, port), handler)

    def server_bind(self) -> None:
        if self.address_family == socket.AF_INET6:
            self.socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        super().server_bind()


class _Response(NamedTuple):
    status: HTTPStatus
    body: bytes
    content_type: str = "text/plain"


def _respond(worker: Worker, path: str) -> _Response:
    if path.endswith("/metrics"):
        text = "".join(map(_format_metric, worker.metrics()))
        return _Response(HTTPStatus.OK, text.encode(), _METRICS_TYPE)

    status = worker.status()
    if path.endswith("/livez"):
        is_ok = status.state != "failed"
    elif path.endswith("/readyz"):
        is_ok = status.ready
    else:
        return _Response(HTTPStatus.NOT_FOUND, b"not found\n")
    code = HTTPStatus.OK if is_ok else HTTPStatus.SERVICE_UNAVAILABLE
    body = f"{status.state}\n"
    if not is_ok and status.state != "failed" and worker._history.has_only_failed():
        body += f"{ONLY_FAILED}\n"
    return _Response(code, body.encode())


def _format_metric(metric: Metric) -> str:
    labels = ",".join(
        f'{name}="{value.translate(_LABEL_ESCAPES)}"' for name, value in metric.labels.items()
    )
    return (
        f"# HELP {metric.name} {metric.help}\n"
        f"# TYPE {metric.name} {metric.type}\n"
        f"{metric.name}{{{labels}}} {metric.value}\n"
    )
