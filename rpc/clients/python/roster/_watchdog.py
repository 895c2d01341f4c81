"""The watchdog, a second process. It kills a worker that works beyond its lease, and it deletes the
member when the worker is gone or has left.

Each line of its pipe is a JSON object with the fields that have changed:

    deadline                    when to kill, by now(); 0 is never
    running                     the shards to name after a kill
    nodes, credentials          for the DELETE
    addresses                   the last answer for each node's name, in case DNS fails
    has_left                    the work has stopped in order
"""

from __future__ import annotations

import json
import os
import select
import signal
import sys
import threading
from pathlib import Path

from . import _children, _forks
from ._credentials import Credentials
from ._errors import RequestError
from ._log_queue import queued_log
from ._runtime import log, now
from ._transport import Json, Purpose, Transport

ROOT = Path(__file__).absolute().parents[__name__.count(".")]
PROGRAM = f"import sys; sys.path.append(sys.argv[3]); from {__name__} import main; main()"
POLL_S = 0.1  # Timeouts stop during suspend, so the watchdog polls the clock.
# A service manager sends these to all processes of a service, to stop or to reload it.
IGNORED_SIGNALS = signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2


class Watchdog(threading.Thread):
    """The worker's end of the pipe. The thread ends the worker if its watchdog is gone."""

    def __init__(self, leave_path: str) -> None:
        super().__init__(name="roster-watchdog", daemon=True)
        self.tag = _children.tag_descendants()
        self.is_closed = False
        self.sent: Json = {}
        self.process, self.pipe = _forks.start_process(
            [sys.executable, "-I", "-S", "-c", PROGRAM, str(os.getpid()), str(self.tag), ROOT],
            start_new_session=True,
            # The member id is a secret, and other users can read the arguments of a process.
            env={**os.environ, "ROSTER_LEAVE_PATH": leave_path},
        )
        _children.set_tag(self.process.pid, _children.UNTAGGED)
        assert self.process.stdout is not None
        greeting = self.process.stdout.readline()
        if not greeting:
            raise RuntimeError(f"the watchdog did not start under {sys.executable}")
        self.start()

    def run(self) -> None:
        self.process.communicate()
        if not self.is_closed:
            try:
                if os.getpid() != 1:  # Otherwise the kernel kills them.
                    _children.kill_tagged(self.tag)
                threading.Timer(0.02, os._exit, [1]).start()  # A log that nobody reads blocks.
                log.error("the watchdog exited; stopping the worker")
            finally:
                os._exit(1)

    def update(self, **fields: object) -> None:
        changes = {name: value for name, value in fields.items() if self.sent.get(name) != value}
        if not changes:
            return
        # If a KeyboardInterrupt comes in between, the next update sends these fields again.
        self.sent.update(dict.fromkeys(changes))
        line = json.dumps(changes).encode() + b"\n"
        while line:
            written = os.write(self.pipe, line)
            line = line[written:]
        self.sent.update(changes)

    def close(self, wait_s: float) -> bool:
        """Returns whether the watchdog has deleted the member within `wait_s`."""
        self.is_closed = True
        self.update(has_left=True)
        _forks.close_input(self.pipe)
        self.join(wait_s)
        return self.process.returncode == 0


def supervise(worker: int, tag: int, state: Json) -> str | None:
    """Reads the pipe into `state` until no work runs. Returns the cause, unless it is a leave."""
    pipe = sys.stdin.fileno()
    cause = "crash"
    unread = b""
    while "has_left" not in state:
        deadline = state.get("deadline", 0)
        # The clock is read before the pipe. If this process stalls, it then sees any later
        # deadline before it kills for an old one.
        left = deadline - now()
        timeout = max(0, min(left, POLL_S)) if deadline else None
        readable, _, _ = select.select([pipe], [], [], timeout)
        if readable:
            data = os.read(pipe, 65536)
            if not data:  # The worker has exited.
                _children.kill_tagged(tag)
                return cause
            *lines, unread = (unread + data).split(b"\n")
            for line in lines:
                state.update(json.loads(line))
        elif left <= 0:
            state["deadline"] = 0
            if worker == 1:
                os._exit(0)  # Nobody in a container can kill its first process. It ends when we do.
            if os.getppid() == worker:  # Otherwise it has exited, and its pid may be reused.
                os.kill(worker, signal.SIGKILL)
                cause = "watchdog"
            _children.kill_tagged(tag)
    return None


def main() -> None:
    for number in IGNORED_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    print("ready", flush=True)
    worker, tag = map(int, sys.argv[1:3])
    state: Json = {}
    cause = supervise(worker, tag, state)
    if cause == "watchdog":
        queued_log.error(
            "roster: killed the worker (pid %d), since its lease expired while it worked on %s",
            worker,
            state["running"],
        )
    if "nodes" in state:
        delete_member(state, cause)


def delete_member(state: Json, cause: str | None) -> None:
    path = os.environ["ROSTER_LEAVE_PATH"]
    if cause:
        path += f"&cause={cause}"
    transport = Transport(state["nodes"], Credentials(state["credentials"]))
    for node, addresses in state["addresses"].items():
        transport.dialer(node).addresses = addresses
    try:
        transport.call("DELETE", path, purpose=Purpose.READ_OR_LEAVE)
    except RequestError as error:
        queued_log.error(
            "roster: could not leave, so shards move when the session expires: %s", error
        )
        sys.exit(1)
