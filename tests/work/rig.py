"""What the tests of `rosterctl work` share: a coordinator that does what a test tells it
(coordinator.py), workers, and their processes.

ROSTERCTL is the program's path (default: the tests' build). A test's command writes files into a
folder; see Worker.trace().
"""

import fcntl
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "lib"))

import timing  # noqa: E402
from coordinator import Coordinator  # noqa: E402

ROOT = HERE.parent.parent
ROSTERCTL = os.environ.get("ROSTERCTL", str(ROOT / ".build/dev/server/rosterctl"))
PORTS = range(27000, 27100, 2)
DAMAGE = re.compile(r"ERROR: \w+Sanitizer|runtime error:|broken_invariant")
SESSION_MS = timing.SESSION_MS
SECONDS = 15


def alive(pid):
    """Whether the process exists and is no zombie."""
    try:
        text = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="utf-8", errors="replace")
    except (FileNotFoundError, ProcessLookupError):
        return False
    return text.rpartition(")")[2].split()[0] not in "ZX"


class Worker:
    """One `rosterctl work`. Its command is a shell script, in which $T is the folder for its files.
    [under] is a command that runs another one, and through which the worker is started."""

    def __init__(self, directory, bootstrap, script, *options, name="worker", stdout=None,
                 under=()):
        self.directory = pathlib.Path(directory)
        self.traces = self.directory / "traces"
        self.traces.mkdir(exist_ok=True)
        self.out, self.err = self.directory / f"{name}.out", self.directory / f"{name}.err"
        with open(self.out, "wb") as out, open(self.err, "wb") as err:
            self.process = subprocess.Popen(
                [*under, ROSTERCTL, "work", "--bootstrap", bootstrap, "--group", "g", "--topic",
                 "jobs",
                 "--commit-interval", "10", *options, "--", "/bin/sh", "-c", script],
                stdin=subprocess.DEVNULL, stdout=stdout or out, stderr=err,
                env={**os.environ, "T": str(self.traces)}, start_new_session=True)

    def trace(self, name):
        """The text that the command has written to $T/name, stripped; None: there is none yet."""
        path = self.traces / name
        text = path.read_text(encoding="utf-8") if path.exists() else ""
        return text.strip() if text.endswith("\n") else None

    def wait_trace(self, name, seconds=SECONDS):
        deadline = time.monotonic() + seconds * timing.PATIENCE
        while self.trace(name) is None:
            if time.monotonic() > deadline:
                raise AssertionError(f"no trace {name!r}:\n{self.log()}")
            time.sleep(0.01)
        return self.trace(name)

    def log(self):
        return self.err.read_text(encoding="utf-8", errors="replace")

    def wait_log(self, text, count=1, seconds=SECONDS):
        deadline = time.monotonic() + seconds * timing.PATIENCE
        while self.log().count(text) < count:
            if time.monotonic() > deadline:
                raise AssertionError(f"no {count} times {text!r}:\n{self.log()}")
            time.sleep(0.01)

    def signal(self, number):
        self.process.send_signal(number)

    def wait(self, seconds=SECONDS):
        try:
            return self.process.wait(seconds * timing.PATIENCE)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"still runs:\n{self.log()}") from None


class WorkTest(unittest.TestCase):
    session_ms = SESSION_MS

    @classmethod
    def setUpClass(cls):
        for port in PORTS:
            cls.file = open(f"/tmp/roster-test-ports-{port}.lock", "w", encoding="ascii")
            try:
                fcntl.flock(cls.file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                cls.port = port
                return
            except OSError:
                cls.file.close()
        raise AssertionError("no port is free")

    @classmethod
    def tearDownClass(cls):
        cls.file.close()

    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="roster-work-")
        self.workers = []
        self.coordinator = Coordinator(self.port, session_ms=self.session_ms)

    def tearDown(self):
        for worker in self.workers:
            if worker.process.poll() is None:
                worker.process.send_signal(signal.SIGCONT)
                worker.process.kill()
                worker.process.wait()
        self.coordinator.__exit__()
        for worker in self.workers:
            self.assertIsNone(DAMAGE.search(worker.log()), worker.log())
        shutil.rmtree(self.directory)

    def work(self, script, *options, host="127.0.0.1", **more):
        worker = Worker(self.directory, f"{host}:{self.port}", script, *options, **more)
        self.workers.append(worker)
        return worker

    def wait(self, probe, complaint, seconds=SECONDS):
        self.coordinator.wait(probe, f"{complaint}:\n{self.workers[-1].log()}\n", seconds)

    def wait_dead(self, pid, seconds=SECONDS):
        self.wait(lambda: not alive(int(pid)), f"process {pid} lives", seconds)
