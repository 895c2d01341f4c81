"""Every command of rosterctl honours --timeout. The commands come from commands.def, so a new one
is tested, too. The servers here never let a command finish: one that ignores the option hangs."""

import concurrent.futures
import contextlib
import http.server
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import threading
import time
import unittest

from tests.harness import http_api, timing
from tests.harness.programs import (
    OK,
    REJECTED,
    ROOT,
    ROSTERCTL,
    UNKNOWN,
    UNREACHABLE,
    USAGE,
    rosterctl,
)

COMMANDS = re.findall(r'^COMMAND\("([^"]+)"', (ROOT / "server/ctl/commands.def").read_text(), re.M)
RUN_FOR_EVER = {"work", "entrypoint"}
NEED_NO_NODE = {"cluster init", "backup verify", "completion", "help", "version"}
# The ways in which commands wait that their examples do not show.
VARIANTS = (
    "group seek billing --status",
    "group seek billing --cancel",
    "backup create s3://bucket/key",
    "backup verify s3://bucket/key",
    "backup restore s3://bucket/key",
)
READERS_OF_INPUT = (
    "apply -f -",
    "backup restore -",
    "backup verify -",
    "group import billing -",
    "topic import jobs -",
    "user add crawler",
    "user passwd crawler",
)
# These send their change at once, without looking for the leader, since it is safe to repeat.
IDEMPOTENT_CHANGES = (
    "group pause",
    "group resume",
    "gateway move",
    "cluster add",
    "cluster remove",
    "cluster replace",
    "cluster transfer",
)
# The files that the examples name.
FILES = {
    "offsets.csv": "orders,0,5\n",
    "roster.yaml": "topics:\n  jobs: {partitions: 1}\n",
}
TIMEOUT_S, GRACE_S = 1, 2
BLOCKED = "timed out while blocked"


def example_of(command):
    """Returns the example of the help, without its own connection options."""
    text = rosterctl("help", *command.split()).stdout
    example = re.search(rf"Example:\n  rosterctl ({command}.*)", text)[1]
    return re.sub(r" (-b|--timeout) \S+", "", example)


class Server(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def serve(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.respond()

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = serve

    def send(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Silent(Server):
    def respond(self):
        self.rfile.read()  # until the client gives up


class Trickling(Server):
    """Responds as a leader, but all other responses are endless, and too fast for a stall."""

    def respond(self):
        is_endless = self.path != "/v1/cluster"
        self.send_response(200)
        self.send_header("Content-Length", 10**9 if is_endless else 2)
        self.end_headers()
        self.wfile.write(b"{}")
        while is_endless:
            self.wfile.write(b" " * 1000)
            time.sleep(0.1)


class Pending(Server):
    """Responds promptly, but each list has another page, and each operation is in progress."""

    def respond(self):
        body = json.dumps({"next": "1", "id": "a", "status": "waiting"}).encode()
        time.sleep(0.1)
        self.send(200 if self.command == "GET" else 202, body)


class Prompt(Server):
    def respond(self):
        self.send(200, b"{}")


class ServersTest(http_api.SingleNodeTest):
    """Runs commands against the servers above. The real node only supplies their files."""

    def setUp(self):
        super().setUp()
        self.begin()
        node = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        self.files = {name: text.encode() for name, text in FILES.items()}
        for name, line in ("monday.backup", "backup create -"), ("jobs.json", "topic export jobs"):
            self.files[name] = subprocess.check_output([ROSTERCTL, "-b", node, *line.split()])

    def serve(self, handler):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler, bind_and_activate=False)
        server.request_queue_size = 100
        server.server_bind()
        server.server_activate()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}"

    def run_line(self, line, address, stdin):
        """Returns the ended process and its seconds. It has three nodes, all at [address]."""
        with tempfile.TemporaryDirectory() as directory:
            for name, content in self.files.items():
                if line != f"backup create {name}":
                    pathlib.Path(directory, name).write_bytes(content)
            began = time.monotonic()
            done = subprocess.run(
                [ROSTERCTL, f"--timeout={TIMEOUT_S}s", *shlex.split(line)],
                stdin=stdin,
                capture_output=True,
                text=True,
                cwd=directory,
                timeout=(TIMEOUT_S + GRACE_S + 1) * timing.TIMEOUT_FACTOR + 2,
                env={
                    **os.environ,
                    "ROSTER_BOOTSTRAP": ",".join([address] * 3),
                    "AWS_ENDPOINT_URL": f"http://{address}",
                    "AWS_ACCESS_KEY_ID": "key",
                    "AWS_SECRET_ACCESS_KEY": "secret",
                },
            )
            return done, time.monotonic() - began

    def run_lines(self, lines, handler, stdin=subprocess.DEVNULL):
        """Returns the results of run_line() by their lines."""
        address = self.serve(handler)
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            runs = [pool.submit(self.run_line, line, address, stdin) for line in lines]
        hanging = [line for line, run in zip(lines, runs) if run.exception() is not None]
        self.assertEqual(hanging, [])
        return {line: run.result() for line, run in zip(lines, runs)}


class EveryCommand(ServersTest):
    def run_all(self, handler):
        """Returns the ended processes by their command lines."""
        examples = [example_of(command) for command in COMMANDS if command not in RUN_FOR_EVER]
        self.assertGreater(len(examples), 50)
        results = self.run_lines([*examples, *VARIANTS], handler)
        slowest = max(results, key=lambda line: results[line][1])
        timing.at_most(self, slowest, results[slowest][1], TIMEOUT_S + GRACE_S + 0.5)
        for done, _ in results.values():
            self.assertIn(done.returncode, range(6), done)
        return {line: done for line, (done, _) in results.items()}

    def test_with_silent_nodes(self):
        for line, done in self.run_all(Silent).items():
            is_local = line.startswith(tuple(NEED_NO_NODE)) and "s3://" not in line
            if is_local:
                self.assertEqual(done.returncode, OK, done)
            elif line.startswith(IDEMPOTENT_CHANGES):
                self.assertEqual(done.returncode, UNKNOWN, done)
            else:
                self.assertEqual(done.returncode, UNREACHABLE, done)

    def test_with_endless_responses(self):
        done = self.run_all(Trickling)["backup verify s3://bucket/key"]
        self.assertEqual(done.returncode, UNREACHABLE, done)
        self.assertIn("cannot read s3://bucket/key: Operation timed out", done.stderr)

    def test_with_endless_operations(self):
        done = self.run_all(Pending)["group seek billing --status"]
        self.assertEqual(done.returncode, UNKNOWN, done)
        self.assertIn("the seek is waiting", done.stderr)

    def test_with_input_that_never_ends(self):
        never_written, held_open = os.pipe()
        for end in never_written, held_open:
            self.addCleanup(os.close, end)
        lines = [*READERS_OF_INPUT, "apply -f - -o json"]
        results = self.run_lines(lines, Pending, never_written)
        for done, _ in results.values():
            self.assertEqual(done.returncode, UNREACHABLE, done)
            self.assertIn(BLOCKED, done.stderr)
        self.assertEqual(json.loads(results[lines[-1]][0].stderr)["error"], "UNREACHABLE")


class Outcomes(ServersTest):
    """Status 3 promises that nothing was changed."""

    def run_one(self, line, handler):
        return self.run_lines([line], handler)[line][0]

    def awaiting_node(self):
        """Returns the /node/log of a node that waits for monday.backup."""
        line = "backup verify monday.backup -o json"
        cluster_id = json.loads(self.run_one(line, Prompt).stdout)["restore_as"]
        return json.dumps({"cluster_id": cluster_id, "awaits_backup": True}).encode()

    def test_a_change_that_was_turned_away_or_a_dry_run_has_changed_nothing(self):
        class Leaderless(Server):
            def respond(self):
                self.send(503, b'{"message": "no leader"}')

        done = self.run_one("group pause billing orders", Leaderless)
        self.assertEqual(done.returncode, UNREACHABLE, done)
        done = self.run_one("gateway move billing --to roster", Silent)
        self.assertEqual(done.returncode, UNREACHABLE, done)

    def test_a_lost_change_stays_unknown_if_its_repetitions_are_turned_away(self):
        requests = []

        class Crashing(Server):
            def respond(self):
                requests.append(self.path)
                if len(requests) == 1:
                    self.send(502, b"from a proxy")
                else:
                    self.send(503, b'{"message": "no leader"}')

        done = self.run_one("group pause billing orders", Crashing)
        self.assertEqual(done.returncode, UNKNOWN, done)

    def test_an_idempotent_change_gets_the_grace_period(self):
        line = "group pause billing orders"
        _, seconds = self.run_lines([line], Silent)[line]
        self.assertGreater(seconds, GRACE_S - 0.1)

    def test_an_idempotent_change_whose_report_cannot_be_written(self):
        with open("/dev/full", "w") as full:
            done = rosterctl("-b", self.serve(Prompt), "cluster", "transfer", "2", stdout=full)
        self.assertEqual(done.returncode, UNKNOWN, done)

    def test_an_upload_to_a_bucket_without_a_response(self):
        backup = self.files["monday.backup"]

        class Bucket(Silent):
            def respond(self):
                if self.command == "PUT":
                    super().respond()
                else:
                    self.send(200, backup if self.path == "/v1/backup" else b"{}")

        done = self.run_one("backup create s3://bucket/key", Bucket)
        self.assertEqual(done.returncode, UNKNOWN, done)
        self.assertIn("Outcome unknown", done.stderr)

    def test_a_restore_without_a_response(self):
        log = self.awaiting_node()

        class Node(Silent):
            def respond(self):
                if self.command == "PUT":
                    super().respond()
                else:
                    self.send(200, log)

        done = self.run_one("backup restore monday.backup", Node)
        self.assertEqual(done.returncode, UNKNOWN, done)
        self.assertIn("may have accepted", done.stderr)

    def test_a_restore_that_only_some_nodes_have_accepted(self):
        logs = [self.awaiting_node()]

        class Nodes(Server):
            def respond(self):
                self.send(200, logs.pop() if logs else b"{}")

        done = self.run_one("backup restore monday.backup", Nodes)
        self.assertIn("has accepted", done.stderr)
        self.assertEqual(done.returncode, UNKNOWN, done)

    def test_a_diagnosis_takes_the_grace_period_only_if_a_node_has_responded(self):
        paths = []

        class Recording(Silent):
            def respond(self):
                paths.append(self.path)
                super().respond()

        class Follower(Recording):
            def respond(self):
                if paths:
                    super().respond()
                else:
                    paths.append(self.path)
                    self.send(503, b'{"message": "no leader"}')

        self.run_one("cluster status", Recording)
        self.assertNotIn("/node", paths)
        # Before they look for the leader, these ask each of the three nodes for its identity.
        self.run_lines(["doctor", "cluster health"], Recording)
        self.assertLessEqual(paths.count("/node"), 2 * 3)
        paths.clear()
        self.run_one("cluster status", Follower)
        self.assertIn("/node", paths)


class WithoutTheOption(unittest.TestCase):
    def test_commands_that_run_for_ever_reject_it(self):
        for command in RUN_FOR_EVER:
            done = rosterctl(command, "--timeout", "1s", "--", "true")
            self.assertEqual(done.returncode, USAGE, done)


class WithANode(http_api.SingleNodeTest):
    def ctl(self, line):
        return rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *line.split())

    def test_a_watch_ends_with_the_status_of_its_last_run(self):
        self.begin()
        done = self.ctl("topic list --watch --timeout 5s")
        self.assertEqual(done.returncode, OK, done)
        self.assertIn("jobs", done.stdout)
        self.assertEqual(self.ctl("shard list x --watch --timeout 5s").returncode, REJECTED)
