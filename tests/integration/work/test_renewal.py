"""A worker renews its lease from memory, and joins only at a confirmed address. These are the cases
that the conformance suite does not reach."""

import json
import os
import pathlib
import signal
import threading

from tests.harness import machine
from tests.harness.programs import USAGE
from tests.integration.work import fixtures
from tests.integration.work.coordinator import Coordinator, Handler
from tests.integration.work.test_addresses import BAD, GOOD, JOINED, WITH_HOSTS, Node, Server

NAME = "node.test"
REMEMBERED = "only remembered"


class KeepAlive(Handler):
    protocol_version = "HTTP/1.1"

    def do_PUT(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        status, response = self.server.respond(self.command, self.path, body)
        if not status:
            self.close_connection = True
            return
        content = json.dumps(response).encode() if response else b""
        self.send_response(status)
        self.send_header("Content-Length", len(content))
        self.end_headers()
        self.wfile.write(content)

    do_DELETE = do_PUT


class Skewed(Node):
    def do_PUT(self):
        if self.server.is_skewed:
            self.response = 401, b"{}"
        super().do_PUT()


class Case(fixtures.WorkTest):
    def wait_heartbeats(self, count=3, coordinator=None):
        coordinator = coordinator or self.coordinator
        wanted = len(coordinator.of("heartbeat")) + count
        self.wait(lambda: len(coordinator.of("heartbeat")) >= wanted, "no heartbeats")


class Names(Case):
    def setUp(self):
        super().setUp()
        self.coordinator.RequestHandlerClass = KeepAlive
        self.hosts = pathlib.Path(self.directory) / "hosts"
        self.resolve_to("127.0.0.1")
        if not machine.allows([*WITH_HOSTS, self.hosts]):
            self.skipTest(machine.NO_NAMESPACES)

    def resolve_to(self, *ips):
        self.hosts.write_text("".join(f"{ip} {NAME}\n" for ip in ips))

    def start(self, *options):
        return self.work("true", *options, host=NAME, under=(*WITH_HOSTS, self.hosts))

    def start_and_lose_dns(self):
        worker = self.start()
        worker.wait_log("joined group=g")
        self.resolve_to()
        return worker

    def break_connection(self, worker):
        self.coordinator.closed = True
        worker.wait_log("request_failed")
        self.coordinator.closed = False
        self.wait_heartbeats()

    def test_a_confirmed_connection_stays_confirmed_without_dns(self):
        worker = self.start_and_lose_dns()
        self.coordinator.deny = 410
        worker.wait_log("fenced")
        self.coordinator.deny = 0
        worker.wait_log("joined group=g", count=2)

    def test_a_join_does_not_reuse_a_remembered_connection(self):
        worker = self.start_and_lose_dns()
        self.break_connection(worker)
        self.coordinator.valid_ms = 0  # The next heartbeat has version 0.
        worker.wait_log("resolve host")
        versions = [event.body["version"] for event in self.coordinator.of("heartbeat")]
        self.assertNotIn(0, versions[1:])

        self.coordinator.valid_ms = self.session_ms
        self.resolve_to("127.0.0.1")
        worker.wait_log("contact_restored")

    def test_a_410_counts_once_dns_confirms_the_address(self):
        worker = self.start_and_lose_dns()
        self.break_connection(worker)
        self.coordinator.deny = 410
        self.wait(lambda: len(self.coordinator.of("denied")) >= 3, "no retries")
        self.assertNotIn("fenced", worker.log())
        self.resolve_to("127.0.0.1")
        worker.wait_log("fenced")

    def test_the_watchdog_leaves_without_dns(self):
        self.start_and_lose_dns().signal(signal.SIGKILL)
        self.wait(lambda: self.coordinator.of("leave"), "the watchdog does not leave")

    def test_a_shutdown_does_not_wait_for_the_lookup_of_a_join(self):
        """A lookup blocks forever if /etc/hosts is a pipe."""
        self.hosts.unlink()
        os.mkfifo(self.hosts)
        worker = self.start("--stop-timeout=10m")
        self.wait(worker.watchdog, "the worker does not start")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)

    def test_a_401_moves_on_to_the_next_address_of_a_name(self):
        servers = []
        for ip in BAD, GOOD:
            server = self.enterContext(Server((ip, self.coordinator.server_port), Skewed))
            server.response, server.requests, server.is_skewed = JOINED, [], False
            threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
            self.addCleanup(server.shutdown)
            servers.append(server)
        self.resolve_to(BAD, GOOD)
        self.start().wait_log("joined group=g")
        used, other = sorted(servers, key=lambda server: not server.requests)
        used.is_skewed = True
        self.wait(lambda: other.requests, "the worker stays with the node")


class Redirects(Case):
    def test_an_address_from_an_earlier_redirect_is_only_remembered(self):
        """This leader closes each connection, so a later one may reach another cluster."""
        leader = Coordinator(self.coordinator.valid_ms)
        self.addCleanup(leader.close)
        self.coordinator.deny, self.coordinator.leader = 307, f"127.0.0.1:{leader.server_port}"
        worker = self.work("true")
        self.wait_heartbeats(coordinator=leader)
        self.coordinator.deny, leader.deny = 0, 410
        self.wait_heartbeats()
        self.assertIn(REMEMBERED, worker.log())
        self.assertNotIn("fenced", worker.log())


class Files(Case):
    def test_a_missing_password_is_reported_once(self):
        path = pathlib.Path(self.directory) / "password"
        path.write_text("secret\n")
        worker = self.work("true", "--user=bob", f"--password-file={path}", host="http://127.0.0.1")
        self.wait_heartbeats()
        sent = self.coordinator.authorization
        path.unlink()
        self.wait_heartbeats()
        self.assertEqual(self.coordinator.authorization, sent)
        self.assertEqual(worker.log().count("credentials_unreadable option=password-file"), 1)

    def test_the_watchdog_has_a_token_that_came_through_a_descriptor(self):
        """The watchdog's own descriptor 7 has the addresses of the nodes."""
        hosts = pathlib.Path(self.directory) / "hosts"
        hosts.write_text(f"127.0.0.1 {NAME}\n")
        if not machine.allows([*WITH_HOSTS, hosts]):
            self.skipTest(machine.NO_NAMESPACES)
        under = (*WITH_HOSTS, hosts, "bash", "-c", 'exec "$@" 7< <(echo secret)', "-")
        worker = self.work("true", "--token-file=/dev/fd/7", host=f"http://{NAME}", under=under)
        worker.wait_log("joined group=g")
        worker.signal(signal.SIGKILL)
        self.wait(lambda: self.coordinator.of("leave"), "the watchdog does not leave")
        self.assertEqual(self.coordinator.authorization, "Bearer secret")

    def test_an_empty_ca_file_fails_at_the_start(self):
        worker = self.work("true", "--ca-file=/dev/null")
        self.assertEqual(worker.wait(), USAGE)
        self.assertIn("/dev/null: the file is empty", worker.log())
