"""Fixtures for the tests of `rosterctl work`: a coordinator that does what a test tells it
(coordinator.py), workers, and their processes.

ROSTERCTL is the program's path (default: the tests' build). A test's command writes files into a
folder; see Worker.trace().
"""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from tests.harness import timing
from tests.harness.programs import CRASH_REPORT, ROSTERCTL
from tests.harness.timing import wait_until
from tests.integration.work.coordinator import Coordinator

SESSION_MS = timing.SESSION_MS
SECONDS = 15
# Without the settings of the tests, so that a command sees only the variables that rosterctl sets.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ROSTER_")}
# A shell command that prints the descriptors that it has inherited, in one line.
LIST_DESCRIPTORS = "echo $(for n in $(seq 0 99); do env test -e /proc/self/fd/$n && echo $n; done)"


def alive(pid):
    """Whether the process exists and is no zombie."""
    try:
        text = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="utf-8", errors="replace")
    except FileNotFoundError, ProcessLookupError:
        return False
    return text.rpartition(")")[2].split()[0] not in "ZX"


def has_memory(pid):
    """Whether the process can still act. A dying one loses its memory, then its files, and only
    then becomes a zombie."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return not pathlib.Path(f"/proc/{pid}/statm").read_bytes().startswith(b"0 ")
    return False


class Worker:
    """One `rosterctl work`. Its command is a shell script, in which $T is the folder for its files.
    [under] is a command that runs another one, and through which the worker is started."""

    def __init__(
        self,
        directory,
        bootstrap,
        script,
        *options,
        name="worker",
        stdout=None,
        under=(),
        program=ROSTERCTL,
        selection=("--group", "g", "--topic", "jobs"),
    ):
        self.directory = pathlib.Path(directory)
        self.traces = self.directory / "traces"
        self.traces.mkdir(exist_ok=True)
        self.out, self.err = self.directory / f"{name}.out", self.directory / f"{name}.err"
        with open(self.out, "wb") as out, open(self.err, "wb") as err:
            self.process = subprocess.Popen(
                [
                    *under,
                    program,
                    "work",
                    "--bootstrap",
                    bootstrap,
                    *selection,
                    "--commit-interval",
                    "10ms",
                    *options,
                    "--",
                    "/bin/sh",
                    "-c",
                    script,
                ],
                stdin=subprocess.DEVNULL,
                stdout=stdout or out,
                stderr=err,
                env={**ENVIRONMENT, "T": str(self.traces)},
                start_new_session=True,
            )

    def trace(self, name):
        """The text that the command has written to $T/name, stripped; None: there is none yet."""
        path = self.traces / name
        text = path.read_text(encoding="utf-8") if path.exists() else ""
        return text.strip() if text.endswith("\n") else None

    def wait_trace(self, name, seconds=SECONDS):
        return wait_until(
            lambda: self.trace(name),
            seconds,
            lambda: f"no trace {name!r}:\n{self.log()}",
            accept=lambda trace: trace is not None,
            interval_s=0.01,
        )

    def log(self):
        return self.err.read_text(encoding="utf-8", errors="replace")

    def wait_log(self, text, count=1, seconds=SECONDS):
        wait_until(
            lambda: self.log().count(text) >= count,
            seconds,
            lambda: f"no {count} times {text!r}:\n{self.log()}",
            interval_s=0.01,
        )

    def watchdog(self):
        """The watchdog's process id, or None."""
        for path in os.listdir("/proc"):
            with contextlib.suppress(OSError):
                fields = pathlib.Path("/proc", path, "stat").read_bytes().split()
                if fields[1:2] == [b"(roster-watchdog)"] and int(fields[3]) == self.process.pid:
                    return int(fields[0])
        return None

    def signal(self, number):
        self.process.send_signal(number)

    def wait(self, seconds=SECONDS):
        try:
            return self.process.wait(seconds * timing.TIMEOUT_FACTOR)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"still runs:\n{self.log()}") from None


class WorkTest(unittest.TestCase):
    session_ms = SESSION_MS

    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="roster-work-")
        self.workers = []
        self.coordinator = Coordinator(valid_ms=self.session_ms * 9 // 10)

    def tearDown(self):
        for worker in self.workers:
            if worker.process.poll() is None:
                worker.signal(signal.SIGSTOP)
                if watchdog := worker.watchdog():  # it would look for the coordinator for a session
                    os.kill(watchdog, signal.SIGKILL)
                worker.process.kill()
                worker.process.wait()
        self.coordinator.close()
        for worker in self.workers:
            self.assertIsNone(CRASH_REPORT.search(worker.log()), worker.log())
        # The command of a killed worker may still write a last file.
        shutil.rmtree(self.directory, ignore_errors=True)

    def work(self, script, *options, host="127.0.0.1", **more):
        worker = Worker(
            self.directory,
            f"{host}:{self.coordinator.server_port}",
            script,
            "--session-timeout",
            f"{self.session_ms}ms",
            *options,
            **more,
        )
        self.workers.append(worker)
        return worker

    def wait(self, probe, problem, seconds=SECONDS):
        """Adds the newest worker's log to the error of a wait."""
        return wait_until(
            probe, seconds, lambda: f"{problem}:\n{self.workers[-1].log()}", interval_s=0.01
        )

    def wait_dead(self, pid, seconds=SECONDS):
        self.wait(lambda: not alive(int(pid)), f"process {pid} lives", seconds)
