"""Stands between one worker and the node. It tells the judge what passes, and plays the faults."""

import collections
import contextlib
import http.client
import http.server
import json
import re
import threading
import time

HOLD_MS = 200  # No beat is held for longer, so that scenes with long sessions are quick.
Answer = collections.namedtuple("Answer", "status told location", defaults=[None])


def ask(address, method, path, content=None, content_type="application/json"):
    with contextlib.closing(http.client.HTTPConnection(address)) as link:
        link.request(method, path, content, {"Content-Type": content_type} if content_type else {})
        reply = link.getresponse()
        text = reply.read()
        return Answer(reply.status, json.loads(text) if text.startswith(b"{") else {})


def refusal(status, error, code, location=None):
    told = {"error": error, "code": code, "message": "The conformance suite plays this."}
    return Answer(status, told, location)


class Call:
    """A request of a worker or its keeper. `beat` is empty unless it is a beat."""

    def __init__(self, proxy, request, content):
        self.proxy, self.worker, self.came_at = proxy, proxy.worker, time.monotonic()
        self.method, self.path, self.content = request.command, request.path, content
        self.content_type = request.headers["Content-Type"]
        named = re.match(r"/v1/groups/[^/]+/members/([^/?]+)", self.path)
        self.member, self.beat = named and named[1], {}
        with contextlib.suppress(ValueError, TypeError):  # The node will say what is wrong.
            if self.member and self.method == "PUT":
                self.beat = {**json.loads(content)}
                wait_ms = self.beat.get("wait_ms")
                wait_ms = HOLD_MS if wait_ms is None else min(wait_ms, HOLD_MS)
                self.content = json.dumps({**self.beat, "wait_ms": wait_ms})

    def field(self, name):
        value = self.beat.get(name)
        return value if isinstance(value, dict) else {}

    def forward(self):
        answer = ask(self.proxy.node, self.method, self.path, self.content, self.content_type)
        if self.beat and answer.status == 200:
            self.proxy.judge.accepted(self)
        elif 400 <= answer.status < 500 and answer.status not in (409, 410, 429):
            self.proxy.judge.object("join", f"The node has refused {self.method} {self.path} with "
                                            f"{answer.status}: {answer.told.get('message')}")
        return answer


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError, http.client.HTTPException):  # Either side may end.
            super().handle()

    def serve(self):
        judge, content = self.server.judge, self.read_content()
        call = Call(self.server, self, content)
        judge.note(f"{call.worker} > {call.method} {call.path} {content.decode(errors='replace')}")
        if call.member:
            judge.sent(call)
        answer = self.server.play(call)
        if not answer:
            judge.note(f"{call.worker} < (no answer)")
            self.close_connection = True
            return
        text = "" if answer.status == 204 else json.dumps(answer.told)
        judge.note(f"{call.worker} < {answer.status} {text}")
        if call.beat:
            judge.heard(call, answer.status, answer.told)
        self.send_response(answer.status)
        if answer.location:
            self.send_header("Location", answer.location)
        if text:
            self.send_header("Content-Type", "application/json")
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
    """`play(call)` returns the answer, or None to hang up. A scene may replace it at any time."""
    request_queue_size = 128

    def __init__(self, node, judge, worker, play):
        super().__init__(("127.0.0.1", 0), Handler)
        self.node, self.judge, self.worker, self.play = node, judge, worker, play
        self.address = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
