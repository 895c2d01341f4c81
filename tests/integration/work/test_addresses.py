"""rosterctl with a DNS name of which only the last address leads to a working node."""

import contextlib
import http.server
import pathlib
import socket
import subprocess
import threading

from tests.harness.programs import ROSTERCTL
from tests.integration.work import fixtures

# Runs the rest of the line with the file $0 as /etc/hosts.
WITH_HOSTS = (
    "unshare",
    "--map-root-user",
    "--mount",
    "/bin/sh",
    "-c",
    'mount --bind "$0" /etc/hosts && exec "$@"',
)
BAD, REJECTING, GOOD = "127.0.0.4", "127.0.0.5", "127.0.0.6"


class Node(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        status, body = self.server.response
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_GET

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass


class Addresses(fixtures.WorkTest):
    def serve(self, host, *response):
        server = self.enterContext(
            http.server.ThreadingHTTPServer((host, self.coordinator.server_port), Node)
        )
        server.response = response
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        self.addCleanup(server.shutdown)

    def check(self):
        hosts = pathlib.Path(self.directory) / "hosts"
        hosts.write_text("".join(f"{ip} node\n" for ip in ("::1", BAD, REJECTING, GOOD)))
        if subprocess.run([*WITH_HOSTS, hosts, "true"], check=False).returncode != 0:
            self.skipTest("no namespace may be made here")
        self.serve(GOOD, 200, b'{"version": 1, "valid_ms": 9000, "topics": []}')
        subprocess.run(
            [
                *WITH_HOSTS,
                hosts,
                ROSTERCTL,
                "-b",
                f"node:{self.coordinator.server_port}",
                "topic",
                "list",
            ],
            stdout=subprocess.DEVNULL,
            check=True,
        )
        self.work("true", host="node", under=(*WITH_HOSTS, hosts)).wait_log("joined group=g")

    def test_first_address_never_responds(self):
        self.enterContext(socket.create_server((BAD, self.coordinator.server_port)))
        self.check()

    def test_first_address_drops_packets(self):
        address = BAD, self.coordinator.server_port
        self.enterContext(socket.create_server(address, backlog=0))
        self.enterContext(socket.create_connection(address))  # fills the backlog
        self.check()

    def test_first_address_is_a_proxy_without_backends(self):
        self.serve(BAD, 502, b"<h1>Bad Gateway</h1>")
        self.check()
