"""Starts, commands, kills and restarts raftlog_node processes on 127.0.0.1 for the tests here."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading

from tests.harness import timing
from tests.harness.timing import wait_until


class NodesError(Exception):
    """The nodes did not do in time what the test has asked for."""


class Node:
    def __init__(self, binary, number, directory, arguments):
        self.binary = binary
        self.number = number
        self.directory = directory
        self.arguments = arguments
        self.process = None
        self.lines = []  # lines of stdout, from all its processes
        self.acks = []  # (wall ms, id)
        self.changed = threading.Condition()
        self.log_path = os.path.join(directory, f"log{number}")
        self.data = os.path.join(directory, f"node{number}")

    def start(self, *more):
        log = open(self.log_path, "ab")
        self.process = subprocess.Popen(
            [self.binary, f"id={self.number}", f"dir={self.data}", *self.arguments, *more],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
            text=True,
            bufsize=1,
            restore_signals=False,
        )  # SIGXFSZ stays ignored, so that a write beyond the limit fails
        log.close()
        threading.Thread(target=self._read, args=(self.process,), daemon=True).start()

    def _read(self, process):
        with process.stdout:
            self._read_lines(process.stdout)

    def _read_lines(self, lines):
        for line in lines:
            line = line.rstrip("\n")
            stamp, _, text = line.partition(" ")
            with self.changed:
                if text.startswith("ack "):
                    self.acks.append((int(stamp), int(text[4:])))
                else:
                    self.lines.append((int(stamp), text))
                self.changed.notify_all()

    def send(self, text):
        try:
            self.process.stdin.write(text + "\n")
            self.process.stdin.flush()
        except BrokenPipeError, ValueError:
            pass

    def wait_line(self, pattern, since=0, timeout_s=15.0):
        """The first matching line from position `since` on, as (wall ms, match)."""

        def find_line():
            for stamp, text in self.lines[since:]:
                if match := re.search(pattern, text):
                    return stamp, match
            return None

        with self.changed:
            found = self.changed.wait_for(find_line, timeout_s * timing.TIMEOUT_FACTOR)
        if not found:
            raise NodesError(f"node {self.number}: no line like {pattern!r}")
        return found

    def request(self, text, pattern, timeout_s=15.0):
        since = len(self.lines)
        self.send(text)
        return self.wait_line(pattern, since, timeout_s)[1]

    def status(self, timeout_s=15.0):
        match = self.request("status", r"^status (.*)", timeout_s)
        pairs = dict(item.split("=") for item in match.group(1).split())
        return {name: value if name == "hash" else int(value) for name, value in pairs.items()}

    def ids(self):
        path = os.path.join(self.directory, f"dump{self.number}")
        self.request(f"dump {path}", r"^dumped ")
        with open(path) as file:
            return [int(line) for line in file]

    def is_alive(self):
        return self.process is not None and self.process.poll() is None

    def kill(self, how=signal.SIGKILL):
        if self.is_alive():
            self.process.send_signal(how)
            if how in (signal.SIGKILL, signal.SIGTERM):
                self.process.wait(10 * timing.TIMEOUT_FACTOR)

    def wait_end(self):
        """Waits until the process ends by itself. Returns its exit status."""
        return self.process.wait(20 * timing.TIMEOUT_FACTOR)

    def wipe(self):
        shutil.rmtree(self.data, ignore_errors=True)

    def log(self):
        with open(self.log_path, errors="replace") as file:
            return file.read()


class Nodes:
    def __init__(self, binary, count, base_port, *arguments):
        self.directory = tempfile.mkdtemp(prefix="raftlog-")
        self.places = [f"{i}@127.0.0.1:{base_port + i}" for i in range(1, count + 1)]
        self.all = {
            i: Node(binary, i, self.directory, [self._list(count), "bind=127.0.0.1", *arguments])
            for i in range(1, count + 1)
        }

    def _list(self, count):
        return "nodes=" + ",".join(self.places[:count])

    def configure(self, number, count):
        """From its next start on, the node's configuration names only the first [count] nodes."""
        self[number].arguments[0] = self._list(count)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for node in self.all.values():
            node.kill(signal.SIGCONT)
            node.kill()
        if kind is not None:
            for node in self.all.values():
                if os.path.exists(node.log_path):
                    print(f"--- node {node.number}\n{node.log()[-3000:]}", file=sys.stderr)
        shutil.rmtree(self.directory, ignore_errors=True)

    def __getitem__(self, number):
        return self.all[number]

    def start(self, *more):
        for node in self.all.values():
            if not node.is_alive():
                node.start(*more)

    def alive(self):
        return [node for node in self.all.values() if node.is_alive()]

    def wait_leader(self, timeout_s=20.0, other_than=None):
        """The node that says that it was elected and that a majority follows it."""

        def find_leader():
            for node in self.alive():
                with contextlib.suppress(NodesError):
                    if node.number != other_than and node.status(2)["elected"]:
                        return node
            return None

        return wait_until(find_leader, timeout_s, "no leader", error=NodesError)

    def wait_equal(self, timeout_s=30.0, count=None):
        """Waits until all running nodes have the same index and hash. Returns their status."""

        def are_equal(statuses):
            are_all_running = count is None or len(statuses) == count
            states = {(status["index"], status["hash"], status["count"]) for status in statuses}
            is_rejoining = any(status["rejoining"] for status in statuses)
            return are_all_running and len(states) == 1 and not is_rejoining

        statuses = wait_until(
            lambda: [node.status() for node in self.alive()],
            timeout_s,
            "nodes differ",
            accept=are_equal,
            interval_s=0.05,
            error=NodesError,
        )
        return statuses[0]
