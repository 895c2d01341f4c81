"""A worker port for one member at a time, which does what a test tells it, and writes down the
requests of `rosterctl work`.

    coordinator.assign({"jobs/0": 17})    # the assignment, with owner epochs
    coordinator.deny = 410                # the status of all heartbeats from now on
    coordinator.of("heartbeat")                # what has happened
"""

import collections
import http.server
import json
import math
import threading
import time

from tests.harness.timing import wait_until

# kind: "heartbeat" (an accepted one), "denied", "leave" or "shard". query: of the URL
Event = collections.namedtuple("Event", "kind at member query body")
HOLD_S = 0.3
MAX_TEXT_BYTES = 4096


class Handler(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        self.server.authorization = self.headers["Authorization"]
        status, response = self.server.respond(self.command, self.path, body)
        if status:
            self.send_response(status)
            if status == 307:
                self.send_header("Location", f"http://{self.server.leader}{self.path}")
                response = {"error": "NOT_CONTROLLER", "error_code": 41}
            self.end_headers()
            self.wfile.write(json.dumps(response).encode() if response else b"")

    do_DELETE = do_PUT

    def log_message(self, *_):
        pass


class Coordinator(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, valid_ms):
        super().__init__(("127.0.0.1", 0), Handler)
        self.valid_ms, self.hold_s, self.lock = valid_ms, HOLD_S, threading.RLock()
        self.version, self.assignment, self.held, self.events = 1, {}, {}, []
        self.offsets, self.texts, self.times, self.prepare = {}, {}, {}, {}
        self.mute = self.closed = False  # requests get no response; their connections end
        self.deny, self.message, self.leader = 0, "no", None
        self.error = None  # Kafka's name for what is denied
        self.authorization = None  # of the last request
        self.extra = {}  # further fields of responses
        self.rejection = None  # why progress is rejected
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def handle_error(self, *_):
        """Tests kill workers in the middle of a request."""

    def close(self):
        self.mute, self.hold_s = False, 0
        self.shutdown()
        self.server_close()

    def assign(self, assignment):
        with self.lock:
            self.assignment, self.version = assignment, self.version + 1

    def respond(self, method, url, body):
        if self.mute or self.closed:
            wait_until(lambda: not self.mute, math.inf, "still mute", interval_s=0.01)
            return None, None
        path, _, query = url.partition("?")
        with self.lock:
            deny, came = self.deny, time.monotonic()
            kind = (
                "leave"
                if method == "DELETE"
                else "shard"
                if "/shards/" in path
                else "denied"
                if deny
                else "heartbeat"
            )
            self.events.append(Event(kind, came, path.split("/")[-1], query, body))
            if kind == "denied":
                return deny, {"error": self.error, "message": self.message}
            if kind == "shard":
                return 201, {"partition": 0}
            if kind == "leave":
                return 204, None
            rejected = self.store(body)

        def is_due():
            hold_s = min(self.hold_s, body["wait_ms"] / 1000)  # a test may change it meanwhile
            return body["version"] != self.version or time.monotonic() - came >= hold_s

        wait_until(is_due, math.inf, "the heartbeat is still held", interval_s=0.01)
        with self.lock:
            return 200, {**self.update(body["version"]), "rejected": rejected, **self.extra}

    def store(self, body):
        rejected = {}
        for shard, at in body.get("offsets", {}).items():
            if self.rejection:
                rejected[shard] = self.rejection
            elif at["offset"] >= self.offsets.get(shard, 0):
                self.offsets[shard], self.texts[shard] = at["offset"], at.get("text", "")
                self.times[shard] = at.get("timestamp_ms")
            else:
                rejected[shard] = "The offset is below the stored one."
        for shard, epoch in body.get("released", {}).items():
            if self.held.get(shard) == epoch:
                del self.held[shard]
            if self.assignment.get(shard) == epoch:
                self.assign({**self.assignment, shard: epoch + 1})
        return rejected

    def update(self, version):
        self.held.update(self.assignment)
        response = {
            "version": self.version,
            "valid_ms": self.valid_ms,
            "prepare": self.prepare,
            "release": {shard: self.held[shard] for shard in self.held.keys() - self.assignment},
        }
        if version == 0:
            response["text_max_bytes"] = MAX_TEXT_BYTES
        if version != self.version:
            response["shards"] = {
                shard: {
                    "owner_epoch": epoch,
                    "offset": self.offsets.get(shard, 0),
                    "text": self.texts.get(shard, ""),
                    "timestamp_ms": self.times.get(shard),
                }
                for shard, epoch in self.assignment.items()
            }
        return response

    def of(self, kind):
        with self.lock:
            return [event for event in self.events if event.kind == kind]

    def last_accepted(self):
        """When the last accepted heartbeat came."""
        return self.of("heartbeat")[-1].at
