"""Nobody can kill a container's first process, so such a worker ends itself when its lease does.

    first_process.py COMMAND...     the library's program for the conformance suite

How late it ends is checked only with ROSTER_TIMES=judge.
"""

import http.server
import json
import os
import subprocess
import sys
import threading
import time

CONTAINER = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"]
VALID_S, MARGIN_S = 5, 0.2  # The shortest session has that margin.
leases = []


class Node(http.server.BaseHTTPRequestHandler):
    """Gives one lease, when the client has warmed up with a heartbeat."""

    heartbeats = 0

    def do_PUT(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        Node.heartbeats += 1
        if Node.heartbeats != 2:
            return self.send_error(503)
        leases.append(time.monotonic() + VALID_S)
        assignment = {"bots/alice": {"owner_epoch": 1, "offset": 0, "text": ""}}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(
            json.dumps({"version": 1, "valid_ms": VALID_S * 1000, "shards": assignment}).encode()
        )

    def log_message(self, *_):
        pass


if subprocess.run([*CONTAINER, "true"]).returncode:
    print("This machine allows no namespace, so no first process is tried.")
    sys.exit()
node = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Node)
threading.Thread(target=node.serve_forever, daemon=True).start()
arguments = [f"127.0.0.1:{node.server_port}", "crew", "bots", "2000", "stubborn"]
with subprocess.Popen(
    [*CONTAINER, *sys.argv[1:], *arguments], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
) as worker:
    late_s = max(time.monotonic() for _ in worker.stdout) - leases[0]
print(f"As a first process it stopped {late_s * 1000:.0f} ms after the lease.")
assert worker.returncode == 1, "the worker ends by itself"
assert late_s < MARGIN_S or os.environ.get("ROSTER_TIMES") != "judge", "the worker ends in time"
