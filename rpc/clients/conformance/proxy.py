"""An HTTP proxy between a worker and the node. It feeds the checker and injects faults."""

import collections
import contextlib
import http.client
import http.server
import json
import re
import threading
import time
from urllib.parse import parse_qsl, urlsplit

MAX_WAIT_MS = 200  # Caps long polls, so that scenarios with long sessions are quick.
Response = collections.namedtuple("Response", "status body location", defaults=[None])


def send(address, method, path, content=None, content_type="application/json"):
    with contextlib.closing(http.client.HTTPConnection(address)) as conn:
        conn.request(method, path, content, {"Content-Type": content_type} if content_type else {})
        response = conn.getresponse()
        text = response.read()
        return Response(response.status, json.loads(text) if text.startswith(b"{") else {})


def error_response(status, error, code, location=None):
    body = {
        "error": error,
        "error_code": code,
        "message": "The conformance suite injected this error.",
    }
    return Response(status, body, location)


class Request:
    """A request of a worker or its watchdog. `heartbeat` is empty unless it is a heartbeat."""

    def __init__(self, proxy, request, content):
        self.proxy, self.worker, self.came_at = proxy, proxy.worker, time.monotonic()
        self.method, self.path, self.content = request.command, request.path, content
        self.connection = request.connection
        self.content_type = request.headers["Content-Type"]
        self.authorization = request.headers["Authorization"]
        self.query = dict(parse_qsl(urlsplit(self.path).query))
        named = re.match(r"/v1/groups/[^/]+/members/([^/?]+)", self.path)
        self.member, self.heartbeat = named and named[1], {}
        with contextlib.suppress(ValueError, TypeError):  # The node will say what is wrong.
            if self.member and self.method == "PUT":
                self.heartbeat = {**json.loads(content)}
                wait_ms = self.heartbeat.get("wait_ms")
                wait_ms = MAX_WAIT_MS if wait_ms is None else min(wait_ms, MAX_WAIT_MS)
                self.content = json.dumps({**self.heartbeat, "wait_ms": wait_ms})

    def field(self, name):
        value = self.heartbeat.get(name)
        return value if isinstance(value, dict) else {}

    def is_mistake(self, status):
        """Whether the status blames the client. It must send a sync even if the list is invalid."""
        is_sync = self.method == "PUT" and self.path.endswith("/shards")
        if is_sync and status == 400:
            return False
        return 400 <= status < 500 and status not in (409, 410, 429)

    def forward(self):
        response = send(self.proxy.node, self.method, self.path, self.content, self.content_type)
        if self.heartbeat and response.status == 200:
            self.proxy.checker.accepted(self)
        elif self.is_mistake(response.status):
            self.proxy.checker.fail(
                "join" if self.member else "listing",
                f"The node has rejected {self.method} {self.path} with "
                f"{response.status}: {response.body.get('message')}",
            )
        return response


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError, http.client.HTTPException):  # Either side may end.
            super().handle()

    def serve(self):
        checker, content = self.server.checker, self.read_content()
        call = Request(self.server, self, content)
        checker.log(f"{call.worker} > {call.method} {call.path} {content.decode(errors='replace')}")
        if call.member:
            checker.sent(call)
        response = self.server.intercept(call)
        if not response:
            checker.log(f"{call.worker} < (no response)")
            self.close_connection = True
            return
        is_html = isinstance(response.body, str)
        text = "" if response.status == 204 else json.dumps(response.body)
        text = response.body if is_html else text
        checker.log(f"{call.worker} < {response.status} {text}")
        if call.heartbeat:
            checker.received(call, response.status, response.body)
        self.send_response(response.status)
        if response.location:
            self.send_header("Location", response.location)
        if response.status != 204:
            self.send_header("Content-Type", "text/html" if is_html else "application/json")
            self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def read_content(self):
        if self.headers["Transfer-Encoding"] != "chunked":
            return self.read_exactly(int(self.headers.get("Content-Length", 0)))
        content = b""
        while size := int(self.rfile.readline() or b"0", 16):
            content += self.read_exactly(size + 2)[:size]
        self.read_exactly(2)
        return content

    def read_exactly(self, size):
        content = self.rfile.read(size)
        if len(content) < size:
            raise ConnectionAbortedError
        return content

    def log_message(self, *_):
        pass


class Proxy(http.server.ThreadingHTTPServer):
    """`intercept(call)` returns the response, or None to hang up. A scenario may replace it."""

    request_queue_size = 128

    def __init__(self, node, checker, worker, intercept, host, port):
        super().__init__((host, port), Handler)
        self.node, self.checker, self.worker, self.intercept = node, checker, worker, intercept
        self.address = f"{host}:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
