"""rosterctl says what an import or an interrupted command leaves undone."""

import contextlib
import http.server
import json
import signal
import subprocess
import threading

from tests.harness import http_api, timing
from tests.harness.programs import OK, ROSTERCTL, UNKNOWN, rosterctl
from tests.integration.workers import test_declared_lineage


class Ancestors(test_declared_lineage.Case):
    def load(self, rows, *options):
        offsets = [{"topic": "t", **row} for row in rows]
        return self.ctl(
            "group", "import", "g", self.file(json.dumps({"offsets": offsets})), *options
        )

    def unfinished(self, *rows):
        report = json.loads(self.load(rows, "-o", "json"))
        return [shard["name"] for shard in report["unfinished_ancestors"]]

    def test_the_dry_run_names_those_that_the_group_would_read(self):
        self.declare("a", "b a", "sibling a", "other", "c b other")
        child = {"name": "c", "cursor": "17"}
        self.assertIn("reads them first:\n  t/a\n  t/b\n  t/other\n", self.load([child]))

        finished = {"name": "b", "offset": 0, "finished": True}
        self.assertEqual(self.unfinished(child, finished), ["a", "other"])
        self.assertIn("  t/a\n", self.load([finished], "--execute"))
        self.assertEqual(self.unfinished(child), ["a", "other"])

        rest = [{**finished, "name": name} for name in ("a", "other")]
        self.assertNotIn("ancestors", self.load([child, *rest], "--execute"))
        self.join("sibling c")

    def test_a_parent_at_its_end_is_not_named(self):
        self.post(create=["a"])
        self.ctl("group", "seek", "holder", "--to", "0", "t", "--execute")
        self.ctl("shard", "split", "t", "a=5", "--children", "b,c")
        for offset, expected in (4, ["a"]), (5, []):
            self.load([{"name": "a", "offset": offset}], "--execute")
            self.assertEqual(self.unfinished({"name": "b", "offset": 1}), expected)


class Interrupter(http.server.BaseHTTPRequestHandler):
    """Relays requests to the node, and signals the caller before it responds to the first write."""

    def relay(self):
        text = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = json.loads(text) if text else None
        response = http_api.send(self.server.node_port, self.command, self.path, body)
        if self.command != "GET":
            self.server.interrupt()
        content = json.dumps(response.json).encode()
        with contextlib.suppress(ConnectionError):
            self.send_response(response.status)
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = relay

    def log_message(self, *_):
        pass


class MisroutesPut(Interrupter):
    def do_PUT(self):
        self.path += "x"  # The node responds with 404.
        self.relay()


class ConfirmsPatch(Interrupter):
    def do_PATCH(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


class FaultyProxies(test_declared_lineage.Case):
    def assert_outcome_unknown(self, handler, line, message):
        proxy = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), handler))
        proxy.node_port = self.cluster.admin_ports[1]
        proxy.interrupt = lambda: None
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        done = rosterctl("-b", f"127.0.0.1:{proxy.server_port}", *line.split())
        self.assertEqual(done.returncode, UNKNOWN, done)
        self.assertIn(message, done.stderr)

    def test_settings_whose_start_is_rejected_are_partially_applied(self):
        line = "group set g --max-shards 1 --start-from latest"
        self.assert_outcome_unknown(MisroutesPut, line, "partially applied")

    def test_an_empty_200_confirms_nothing(self):
        self.assert_outcome_unknown(ConfirmsPatch, "group set g --max-shards 1", "from a proxy")


class Signals(test_declared_lineage.Case):
    def interrupt(self, *args, text="", status=-signal.SIGTERM):
        """Returns the command's output and errors."""
        proxy = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Interrupter))
        proxy.node_port = self.cluster.admin_ports[1]
        with subprocess.Popen(
            [ROSTERCTL, "-b", f"127.0.0.1:{proxy.server_port}", *args],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        ) as caller:
            proxy.interrupt = caller.terminate
            threading.Thread(target=proxy.serve_forever).start()
            self.addCleanup(proxy.shutdown)
            output, errors = caller.communicate(text, timeout=timing.RESPONSE_S)
        self.assertEqual(caller.returncode, status, errors)
        return output, errors

    def test_a_topic_import_says_what_to_do_and_leaves_no_placeholder(self):
        self.post(create=["a", "gone", "b"], weight=3)
        self.post(delete=["gone"])
        export = json.dumps({"shards": self.shards("t")})
        self.ctl("topic", "delete", "--execute", "t")

        _, errors = self.interrupt("topic", "import", "t", "-", "--execute", text=export)
        self.assertRegex(errors, "topic is incomplete.* rosterctl topic delete --execute t\n")
        self.join("a b")

    def test_other_commands_say_it_too(self):
        offsets = json.dumps({"started": ["t"]})
        for line, text, expected in [
            ("shard create t a", "", "partially applied"),
            ("apply -f -", "topics: {new: {partitions: 1}}", "partially applied"),
            ("group import g - --execute", offsets, "import may be incomplete"),
            ("topic create other --partitions 1", "", "Outcome unknown"),
        ]:
            with self.subTest(line):
                _, errors = self.interrupt(*line.split(), "-o", "json", text=text)
                error = json.loads(errors)
                self.assertEqual(error["error"], "UNKNOWN_OUTCOME")
                self.assertRegex(error["message"], f"^interrupted\n.*{expected}")

    def test_a_deletion_of_offsets_prints_its_undo(self):
        self.post(create=["a"])
        self.ctl("group", "seek", "g", "--to", "5", "t", "--execute")
        line = "group delete-offsets g t --execute -o json"
        output, _ = self.interrupt(*line.split(), status=OK)
        self.assertEqual([row["offset"] for row in json.loads(output)["undo"]["offsets"]], [5])
