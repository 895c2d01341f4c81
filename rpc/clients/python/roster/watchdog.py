"""The watchdog, a second process. It kills a worker that works beyond its lease, and it deletes the
member when the worker is gone or has left.

Each line of its pipe is a JSON object with the fields that have changed:

    deadline                    when to kill, by now(); 0 is never
    running                     the shards to name after a kill
    nodes, credentials          for the DELETE
    has_left                    the work has stopped in order
"""

from __future__ import annotations

import json
import os
import select
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from . import children
from .credentials import Credentials
from .transport import Error, Json, Transport, log

ROOT = Path(__file__).absolute().parents[__name__.count(".")]
PROGRAM = f"import sys; sys.path.append(sys.argv[3]); from {__name__} import main; main()"
POLL_S = 0.1  # Timeouts stop during suspend, so the watchdog polls the clock.
pipes: set[int] = set()  # the open write ends


def now() -> float:
    """All processes share this clock, and it runs during suspend."""
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def close_pipes() -> None:
    """A fork that kept a pipe open would hide the worker's crash."""
    while pipes:
        os.close(pipes.pop())


os.register_at_fork(after_in_child=close_pipes)


class Watchdog(threading.Thread):
    """The worker's end of the pipe. The thread ends the worker if its watchdog is gone."""

    def __init__(self, leave_path: str) -> None:
        super().__init__(name="roster-watchdog", daemon=True)
        self.tag, self.is_closed = children.tag_descendants(), False
        self.sent: Json = {}
        # Unlike a file object, a bare descriptor is not closed before the process has ended.
        reading, self.pipe = os.pipe()
        pipes.add(self.pipe)
        self.process = subprocess.Popen(
            [sys.executable, "-I", "-S", "-c", PROGRAM, str(os.getpid()), str(self.tag), ROOT],
            stdin=reading,
            stdout=subprocess.PIPE,
            start_new_session=True,
            env={**os.environ, "ROSTER_LEAVE_PATH": leave_path},
        )  # Arguments are public.
        os.close(reading)
        children.set_tag(self.process.pid, children.UNTAGGED)
        if not (self.process.stdout and self.process.stdout.readline()):
            raise RuntimeError(f"the watchdog did not start under {sys.executable}")
        self.start()

    def run(self) -> None:
        self.process.communicate()
        if not self.is_closed:
            try:
                if os.getpid() != 1:  # Otherwise the kernel kills them.
                    children.kill_tagged(self.tag)
                threading.Timer(0.02, os._exit, [1]).start()  # A log that nobody reads blocks.
                log.error("the watchdog exited; stopping the worker")
            finally:
                os._exit(1)

    def update(self, **fields: object) -> None:
        changes = {name: value for name, value in fields.items() if self.sent.get(name) != value}
        self.sent.update(changes)
        line = json.dumps(changes).encode() + b"\n" if changes else b""
        while line:
            line = line[os.write(self.pipe, line) :]

    def close(self, wait_s: float) -> None:
        self.is_closed = True
        self.update(has_left=True)
        pipes.remove(self.pipe)
        os.close(self.pipe)
        self.join(wait_s)


def supervise(worker: int, tag: int, state: Json) -> str | None:
    """Reads the pipe into `state` until no work runs. Returns the cause, unless it is a leave."""
    cause, unread = "crash", b""
    while "has_left" not in state:
        deadline = state.get("deadline", 0)
        left = deadline - now()  # The clock comes before the pipe, where a later time may wait.
        if select.select([0], [], [], max(0, min(left, POLL_S)) if deadline else None)[0]:
            if not (data := os.read(0, 65536)):
                children.kill_tagged(tag)
                return cause
            *lines, unread = (unread + data).split(b"\n")
            for line in lines:
                state.update(json.loads(line))
        elif left <= 0:
            state["deadline"] = 0
            if worker == 1:
                os._exit(0)  # Nobody in a container can kill its first process. It ends when we do.
            if os.getppid() == worker:
                os.kill(worker, signal.SIGKILL)
                cause = "watchdog"
            children.kill_tagged(tag)
    return None


def main() -> None:
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    print("ready", flush=True)
    worker, tag = map(int, sys.argv[1:3])
    state: Json = {}
    cause = supervise(worker, tag, state)
    if cause == "watchdog":
        log.error(
            "roster: killed the worker (pid %d), since its lease expired while it worked on %s",
            worker,
            state["running"],
        )
    try:
        if "nodes" in state:
            path = os.environ["ROSTER_LEAVE_PATH"] + (f"&cause={cause}" if cause else "")
            Transport(state["nodes"], Credentials(state["credentials"])).call("DELETE", path)
    except Error as error:
        log.error("roster: could not leave, so shards move when the session expires: %s", error)
