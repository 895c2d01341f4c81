"""What all commands of rosterctl share: help, manual, completion, JSON errors and --watch."""

import concurrent.futures
import json
import os
import pathlib
import pty
import re
import select
import shlex
import subprocess
import unittest

from tests.harness import http_api
from tests.harness.programs import OK, REJECTED, ROOT, ROSTERCTL, UNREACHABLE, USAGE, rosterctl

COMMANDS = re.findall(r'^COMMAND\("([^"]+)"', (ROOT / "server/ctl/commands.def").read_text(), re.M)
SHELLS = ROOT / "server/ctl/shells"


class Help(unittest.TestCase):
    def test_manual_is_current(self):
        page, made = ROOT / "docs/rosterctl.1", rosterctl("help", "--man").stdout
        if os.environ.get("BLESS"):
            page.write_text(made)
        self.assertTrue(page.read_text() == made, "run: rosterctl help --man >docs/rosterctl.1")
        self.assertIn(r"\-\-stop\-timeout", made)

    def test_each_command_has_an_example_that_parses(self):
        overview = rosterctl("help").stdout

        def check(args):
            self.assertIn(f"\n  {args} ", overview)
            text = rosterctl(*args.split(), "--help").stdout
            example = re.search(rf"Example:\n  rosterctl ({args}.*)", text)[1]
            if " " in args:  # the nodes are checked after options and operands
                self.assertIn("--bootstrap ,:", rosterctl(*shlex.split(example), "-b,").stderr)

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertGreater(len(list(pool.map(check, COMMANDS))), 50)

    def test_help_is_about_what_was_asked(self):
        for args, shown, hidden in (
            ("user", "user list", "acl"),
            ("user delete", "--execute", "--generate"),
            ("acl add", "applies to these topics", "lists only"),
            ("work", "--stop-timeout", "--output"),
        ):
            text = rosterctl("help", *args.split()).stdout
            self.assertIn(shown, text)
            self.assertNotIn(hidden, text)
        self.assertEqual(rosterctl("help", "nonsense").returncode, USAGE)

    def test_every_duration_requires_a_unit(self):
        for topic, command, count in (
            ("", "group list", 1),
            ("group set", "group set g", 5),
            ("work", "work", 11),
        ):
            options = re.findall(r"(--\S+) DURATION", rosterctl("help", *topic.split()).stdout)
            self.assertEqual(len(options), count)
            for option in options:
                done = rosterctl(*command.split(), option, "80")
                self.assertEqual(done.returncode, USAGE, done)
                self.assertIn(f"{option}: missing unit; use 80s for seconds or 80ms", done.stderr)

    def test_limit_of_options(self):
        self.assertEqual(rosterctl("version", *["--timeout=1s"] * 64).returncode, OK)
        done = rosterctl("version", *["--timeout=1s"] * 65)
        self.assertEqual(done.returncode, USAGE)
        self.assertIn("at most 64 options", done.stderr)

    def test_version(self):
        for word in "version", "--version":
            self.assertRegex(rosterctl(word).stdout, r"^rosterctl \d+\.\d+\.\d+")


class WithCluster(http_api.AdminTest):
    def begin(self, nodes=1):
        self.cluster = self.start(nodes)
        self.leader = self.cluster.wait_leader()
        self.node = f"127.0.0.1:{self.cluster.admin_ports[self.leader]}"
        self.env = {
            **os.environ,
            "HOME": str(self.cluster.directory),
            "TERM": "xterm",
            "PATH": f"{pathlib.Path(ROSTERCTL).parent}:{os.environ['PATH']}",
        }
        self.assertEqual(self.ctl("topic", "create", "orders").returncode, OK)

    def ctl(self, *args):
        return rosterctl("-b", self.node, *args)

    def terminal(self, *command):
        """Starts a command on a terminal. Returns a function that types, and awaits a text."""
        ours, theirs = pty.openpty()
        process = subprocess.Popen(
            command,
            stdin=theirs,
            stdout=theirs,
            stderr=theirs,
            env=self.env,
            start_new_session=True,
        )
        for end in ours, theirs:
            self.addCleanup(os.close, end)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def expect(text, typed=""):
            os.write(ours, typed.encode())
            seen = bytearray()

            def is_shown():
                while select.select([ours], [], [], 0)[0]:
                    seen.extend(os.read(ours, 4096))
                return text.encode() in seen

            self.wait(is_shown, 15, f"{command[0]} does not show {text}")

        return expect

    def test_completion_in_real_shells(self):
        self.begin()
        cases = (
            ("upg", "upgrade"),
            ("group hi", "history"),
            ("help shard cr", "create"),
            ("work --sto", "--stop-timeout"),
            ("group list -o j", "json"),
            ("group set g --start-from l", "latest"),
            ("gateway move a b --to k", "kafka"),
            (f"-b {self.node} shard list or", "orders"),
            (f"backup verify {ROOT}/LIC", f"{ROOT}/LICENSE"),
        )
        for shell, setup in (
            ("bash --norc", "source <(rosterctl completion bash)"),
            ("zsh -f", f"bindkey -e; fpath+={SHELLS}; autoload compinit; compinit -uD"),
        ):
            expect = self.terminal(*shell.split(), "-i")
            expect("<ready>", f"{setup}; printf '<%s>' ready\n")
            for typed, word in cases:  # Ctrl-A goes to the beginning of the line
                expect(f"<{word}>", f"rosterctl {typed}\t\x01printf '<%s>' \n")
        script = "".join(f"; complete -C 'rosterctl {typed}'" for typed, _ in cases)
        found = subprocess.check_output(
            ["fish", "-Nc", "rosterctl completion fish | source" + script], env=self.env, text=True
        )
        self.assertEqual(re.findall(r"^\S+", found, re.M), [word for _, word in cases])

    def test_errors_are_json(self):
        self.begin()
        for line, status, code in (
            ("group describe no", REJECTED, "GROUP_ID_NOT_FOUND"),
            ("groups", USAGE, "USAGE"),
            ("\udcff", USAGE, "USAGE"),
            ("group list --wrong", USAGE, "USAGE"),
            ("group list -b 127.0.0.1:1 --timeout 1s", UNREACHABLE, "UNREACHABLE"),
        ):
            done = self.ctl(*line.split(), "-o", "json")
            self.assertEqual(
                (done.returncode, done.stdout, json.loads(done.stderr)["error"]), (status, "", code)
            )

    def test_watch_outlasts_an_error(self):
        self.begin()
        expect = self.terminal(ROSTERCTL, "-b", self.node, "shard", "list", "bots", "--watch")
        expect("rosterctl: ")
        self.ctl("shard", "create", "bots/alice")
        expect("alice")

    def test_backup_shows_progress_only_on_a_terminal(self):
        self.begin()
        folder = self.cluster.directory
        self.assertEqual(self.ctl("backup", "create", folder / "a").stderr, "")
        self.terminal(ROSTERCTL, "-b", self.node, "backup", "create", folder / "b")("100% of")
