"""What rosterctl does and prints if nodes stall, if responses are lost or malformed, and if it
cannot write its output.
"""

import contextlib
import http.server
import json
import re
import signal
import threading
import time
import unittest

from tests.harness import base, http_api, timing
from tests.harness.programs import (
    OK,
    REJECTED,
    UNKNOWN,
    UNREACHABLE,
    USAGE,
    WRITE_FAILED,
    rosterctl,
)


class Port(http.server.ThreadingHTTPServer):
    """An admin port that claims to lead, and responds to a change as the test says; None: not at
    all."""

    def __init__(self, change, responses=None):
        self.change, self.requested = change, []
        super().__init__(("127.0.0.1", 0), responses or Responder)
        self.address = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Responder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def respond(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requested.append(self.command)
        status, body = (200, b"{}") if self.command == "GET" else self.server.change or (0, b"")
        if status == 0:
            self.close_connection = True
            return
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_DELETE = respond

    def log_message(self, *_):
        pass


class LosesItsLeader(Responder):
    """Reports the server's findings about the cluster, and has no leader for any other request."""

    def do_GET(self):
        status, body = 503, b'{"message": "nobody leads"}'
        if self.path == "/v1/cluster":
            status, body = 200, json.dumps({"findings": self.server.findings}).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class StopsAfterAProbe(Responder):
    """Stops listening between the probe and the second attempt of a change."""

    def do_GET(self):
        if "POST" in self.server.requested:
            self.server.shutdown()
            self.server.socket.close()
        self.respond()


class Doctor(unittest.TestCase):
    def test_the_leader_is_lost_before_the_groups_are_checked(self):
        node_down = {"scope": "node", "name": "2", "code": "node_down", "severity": "error"}
        for findings, health, status in (
            ([node_down], "unhealthy", REJECTED),
            ([], "unknown", UNREACHABLE),
        ):
            with Port(None, LosesItsLeader) as port:
                port.findings = findings
                done = rosterctl("-b", port.address, "--timeout", "3s", "doctor", "-o", "json")
                port.shutdown()
            report = json.loads(done.stdout)
            self.assertEqual((report["health"], done.returncode), (health, status), done)


class Lost(unittest.TestCase):
    """A change is sent once. If its outcome is unknown, rosterctl says so."""

    def create(self, change, *args, requested=("GET", "POST")):
        with Port(change) as port:
            done = rosterctl("-b", port.address, "topic", "create", "t", *args)
            port.shutdown()
        self.assertEqual(port.requested, list(requested))
        return done

    def test_responses(self):
        for change, status, phrase in (
            (None, UNKNOWN, "Outcome unknown"),
            ((504, b'{"message": "unconfirmed"}'), UNKNOWN, "unconfirmed"),
            ((409, b'{"message": "is there"}'), REJECTED, "is there"),
            ((429, b'{"message": "at a limit"}'), REJECTED, "at a limit"),
            ((404, b'{"message": "no", "listener": "workers"}'), USAGE, "a port for workers"),
            ((404, b'{"message": "not on this port (workers.listen)"}'), REJECTED, "not on"),
            ((201, b"<html>"), UNKNOWN, "not JSON"),
            ((201, b'{"partition_count": 1}'), OK, ""),
        ):
            done = self.create(change)
            self.assertEqual(done.returncode, status, done)
            self.assertIn(phrase, done.stderr)

    def test_it_is_sent_again_where_it_was_rejected_by_who_does_not_lead(self):
        with Port((503, b'{"message": "nobody leads"}')) as port:
            done = rosterctl(
                "-b",
                f"{port.address},127.0.0.1:1",
                "--timeout",
                "3s",
                "topic",
                "delete",
                "t",
                "--execute",
            )
            port.shutdown()
        self.assertEqual(done.returncode, UNREACHABLE, done)
        self.assertIn("timed out after 3s: nobody leads", done.stderr)
        self.assertGreater(port.requested.count("DELETE"), 1)

    def test_a_timeout_names_the_rejection_although_a_later_probe_succeeded(self):
        with Port((503, b'{"message": "nobody leads"}'), StopsAfterAProbe) as port:
            done = rosterctl("-b", port.address, "--timeout", "3s", "topic", "create", "t")
            port.shutdown()
        self.assertEqual(done.returncode, UNREACHABLE, done)
        self.assertIn("timed out after 3s: nobody leads", done.stderr)

    def test_output_that_cannot_be_written(self):
        with Port((201, b'{"partition_count": 1}')) as port, open("/dev/full", "wb") as full:
            for args, status in (
                (("topic", "create", "t"), UNKNOWN),
                (("cluster", "status"), WRITE_FAILED),
            ):
                done = rosterctl("-b", port.address, *args, stdout=full)
                self.assertEqual(done.returncode, status, done)
                self.assertEqual("The change was applied" in done.stderr, status == UNKNOWN)
            port.shutdown()


class Oversized(Responder):
    """Responds first with an error that is retried, and then with more than rosterctl accepts."""

    def do_GET(self):
        if self.server.requested:
            status, chunks = 200, [b" " * 2**20] * 257
        else:
            status, chunks = 503, [b'{"error": "NOT_COORDINATOR", "message": "nobody leads"}']
        self.server.requested.append(self.path)
        self.send_response(status)
        self.send_header("Content-Length", str(sum(map(len, chunks))))
        self.send_header("Connection", "close")
        self.end_headers()
        with contextlib.suppress(ConnectionError):
            self.wfile.writelines(chunks)


class TooLong(unittest.TestCase):
    def test_the_code_of_an_earlier_error_is_not_reported(self):
        with Port(None, Oversized) as port:
            done = rosterctl("-b", port.address, "--timeout", "60s", "-o", "json", "topic", "list")
            port.shutdown()
        self.assertEqual(done.returncode, REJECTED, done)
        error = json.loads(done.stderr)
        self.assertIn("the response is too long", error["message"])
        self.assertEqual(error["error"], "REJECTED")


class Isolated(Responder):
    """A node without a leader. The first time it still takes its peers to be up."""

    def do_GET(self):
        self.server.requested.append(self.path)
        are_up = self.server.requested.count("/node") == 1
        view = {"node_id": 1, "nodes": [{"id": i, "up": i == 1 or are_up} for i in (1, 2, 3)]}
        view["findings"] = (
            [] if are_up else [{"code": "no_leader", "message": "Node 1 has no quorum"}]
        )
        body = json.dumps(view).encode()
        self.send_response(200 if self.path == "/node" else self.server.change)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class LostMajority(unittest.TestCase):
    def cluster(self, status):
        with Port(status, Isolated) as port:
            done = rosterctl("-b", port.address, "--timeout", "3600s", "cluster", "status")
            port.shutdown()
        return done, port.requested.count("/node")

    def test_it_is_noticed_during_the_wait_for_a_leader(self):
        done, requested = self.cluster(503)
        self.assertIn("Node 1 has no quorum", done.stderr)
        self.assertEqual((done.returncode, requested), (UNREACHABLE, 2))

    def test_a_rejection_is_not_waited_out(self):
        done, requested = self.cluster(403)
        self.assertEqual((done.returncode, requested), (REJECTED, 0))


class Nodes(http_api.AdminTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(3)
        self.leader = self.cluster.wait_leader()
        base.settled(self.cluster)

    def bootstrap(self, *first):
        """All nodes, these first."""
        order = [*first, *(i for i in self.cluster.ids if i not in first)]
        return ",".join(f"127.0.0.1:{self.cluster.admin_ports[i]}" for i in order)

    def frozen(self, node, others_first):
        """A question and a change while the node stalls."""
        others = [i for i in self.cluster.ids if i != node]
        bootstrap = self.bootstrap(*others) if others_first else self.bootstrap(node)
        self.cluster.kill(node, signal.SIGSTOP)
        try:
            for args in (("cluster", "status"), ("topic", "create", f"t-{node}")):
                began = time.monotonic()
                done = rosterctl("-b", bootstrap, *args)
                self.assertEqual(done.returncode, OK, done)
                timing.at_most(self, f"{args[0]} past a frozen node", time.monotonic() - began, 8)
        finally:
            self.cluster.kill(node, signal.SIGCONT)

    def test_a_node_stands_still(self):
        """A node has two seconds to respond, then the next one is asked. The same holds for the
        node to which others forward."""
        self.frozen(next(i for i in self.cluster.ids if i != self.leader), others_first=False)
        self.frozen(self.cluster.wait_leader(), others_first=True)

    def test_without_a_majority(self):
        """rosterctl prints what the remaining node says, and not that the others are dead."""
        left, *dead = self.cluster.ids
        for node in dead:
            self.cluster.kill(node)
        done = rosterctl("-b", self.bootstrap(left), "--timeout", "10s", "topic", "list")
        self.assertEqual(done.returncode, UNREACHABLE, done)
        self.assertRegex(
            done.stderr,
            "timed out after 10s: (This node has no leader|This node could not confirm)",
        )
        done = rosterctl("-b", self.bootstrap(left), "--timeout", "3600s", "cluster", "status")
        self.assertEqual(done.returncode, UNREACHABLE, done)
        self.assertIn("Node 1 has no quorum", done.stderr)
        self.assertRegex(done.stdout, r"\n1 +- +yes .*\n2 +- +no .*\n3 +- +no ")

    def test_a_node_that_has_lost_its_disk_is_shown_without_a_vote(self):
        """The third node is down, so nobody leads, and the emptied one cannot catch up."""
        self.cluster.kill(3)
        self.cluster.kill(2)
        self.cluster.wipe(2)
        self.cluster.spawn(2)
        self.wait(
            lambda: re.search(
                r"\n1 +\S+ +yes +yes .*\n2 +\S+ +yes +no ",
                rosterctl("-b", self.bootstrap(1), "cluster", "status").stdout,
            ),
            30,
            "the column VOTES does not tell the two nodes apart",
        )
