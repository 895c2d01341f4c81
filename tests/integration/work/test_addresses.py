"""rosterctl with one DNS name or virtual address for several nodes, of which some do not work."""

import contextlib
import ctypes
import fcntl
import http.server
import os
import pathlib
import select
import socket
import struct
import subprocess
import threading

import pytest

from tests.harness import machine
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
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
NEAR, FAR = "198.18.77.1", "198.18.77.2"
JOINED = 200, b'{"version": 1, "valid_ms": 9000, "topics": []}'


def black_hole(address):
    """A listening socket that drops all packets. It gets a share of its address's connections."""
    listener = socket.create_server(address, reuse_port=True)
    program = ctypes.create_string_buffer(struct.pack("HBBI", BPF_RET, 0, 0, 0))
    listener.setsockopt(
        socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(program))
    )
    return listener


@contextlib.contextmanager
def slow_link(rtt_s):
    """Connections to FAR reach NEAR, with this round-trip time. Needs root."""

    def reflect():
        timers = []
        while not is_over.is_set():
            if select.select([device], [], [], 0.02)[0]:
                packet = device.read(65536)
                swapped = packet[:12] + packet[16:20] + packet[12:16] + packet[20:]
                timers.append(threading.Timer(rtt_s / 2, device.write, [swapped]))
                timers[-1].start()
        for timer in timers:
            timer.join()

    name, is_over = f"slow{os.getpid()}", threading.Event()
    with open("/dev/net/tun", "r+b", buffering=0) as device:
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
        subprocess.run(["ip", "address", "add", NEAR, "peer", FAR, "dev", name], check=True)
        subprocess.run(["ip", "link", "set", name, "up"], check=True)
        thread = threading.Thread(target=reflect)
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()


class Server(http.server.ThreadingHTTPServer):
    allow_reuse_port = True
    connection = "keep-alive"


class Node(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        status, body = self.response
        self.server.requests.append(self.client_address)
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.send_header("Connection", self.server.connection)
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
        server.response, server.requests = response, []
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        self.addCleanup(server.shutdown)
        return server

    def check(self):
        hosts = pathlib.Path(self.directory) / "hosts"
        hosts.write_text("".join(f"{ip} node\n" for ip in ("::1", BAD, REJECTING, GOOD)))
        if not machine.allows([*WITH_HOSTS, hosts]):
            self.skipTest(machine.NO_NAMESPACES)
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

    def test_the_kernel_rewrites_the_address(self):
        """Some eBPF balancers do that in connect(). Linux turns 0.0.0.0 into 127.0.0.1 there."""
        hosts = pathlib.Path(self.directory) / "hosts"
        hosts.write_text("0.0.0.0 node\n")
        if not machine.allows([*WITH_HOSTS, hosts]):
            self.skipTest(machine.NO_NAMESPACES)
        self.work("true", host="node", under=(*WITH_HOSTS, hosts)).wait_log("joined group=g")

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

    def test_an_election_costs_no_new_connections(self):
        server = self.serve(GOOD, 503, b"{}")
        self.work("true", "--session-timeout=10m", host=GOOD)
        self.wait(lambda: len(server.requests) > len(set(server.requests)), "no reuse")

    @pytest.mark.slow
    @pytest.mark.root
    def test_a_distant_node_is_reconnected_at_the_first_attempt(self):
        def has_reconnected():
            log, requests = worker.log(), len(server.requests)
            self.wait(lambda: len(server.requests) >= requests + 3, "no heartbeats", 60)
            return worker.log() == log

        self.enterContext(slow_link(0.3))
        server = self.serve(NEAR, *JOINED)
        server.connection = "close"
        worker = self.work("true", "--session-timeout=1m", host=FAR)
        worker.wait_log("joined group=g")
        self.wait(has_reconnected, "each new connection fails at first")
