"""rosterctl with one DNS name or virtual address for several nodes, of which some do not work."""

import contextlib
import ctypes
import http.server
import pathlib
import socket
import struct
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
SO_ATTACH_FILTER, BPF_RET = 26, 6
JOINED = 200, b'{"version": 1, "valid_ms": 9000, "topics": []}'


def black_hole(address):
    """A listening socket that drops all packets. It gets a share of its address's connections."""
    listener = socket.create_server(address, reuse_port=True)
    program = ctypes.create_string_buffer(struct.pack("HBBI", BPF_RET, 0, 0, 0))
    listener.setsockopt(
        socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(program))
    )
    return listener


class Server(http.server.ThreadingHTTPServer):
    allow_reuse_port = True


class Node(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        status, body = self.response
        self.server.requests += 1
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_GET

    def handle(self):
        self.response = self.server.response  # a connection stays with its node
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass


class Addresses(fixtures.WorkTest):
    def serve(self, host, *response):
        server = self.enterContext(Server((host, self.coordinator.server_port), Node))
        server.response, server.requests = response, 0
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        self.addCleanup(server.shutdown)
        return server

    def check(self):
        hosts = pathlib.Path(self.directory) / "hosts"
        hosts.write_text("".join(f"{ip} node\n" for ip in ("::1", BAD, REJECTING, GOOD)))
        if subprocess.run([*WITH_HOSTS, hosts, "true"], check=False).returncode != 0:
            self.skipTest("no namespace may be made here")
        self.serve(GOOD, *JOINED)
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
        self.enterContext(black_hole((BAD, self.coordinator.server_port)))
        self.check()

    def test_first_address_is_a_proxy_without_backends(self):
        self.serve(BAD, 502, b"<h1>Bad Gateway</h1>")
        self.check()

    def test_a_virtual_address_drops_some_connections(self):
        self.enterContext(black_hole((GOOD, self.coordinator.server_port)))
        worker = self.work("true", "--session-timeout=1m", host=GOOD)
        worker.wait_log("connect to server")  # and not the timeout of the request
        self.serve(GOOD, *JOINED)
        worker.wait_log("joined group=g")

    def test_a_virtual_address_leads_to_a_node_without_a_leader(self):
        server = self.serve(GOOD, 503, b"{}")
        worker = self.work("true", host=GOOD)
        self.wait(lambda: server.requests, "no request")
        server.response = JOINED
        worker.wait_log("joined group=g")
