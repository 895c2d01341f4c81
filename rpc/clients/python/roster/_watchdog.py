"""The watchdog, a second process. It kills a worker that works beyond its lease, and it deletes the
member when the worker is gone or has left. A worker that is PID 1 ends itself, with an ExitTimer.

The watchdog prints GREETING when it is ready. After that, each line of its pipe is a JSON object
with the fields that have changed:

    deadline                    when to kill, by now(); 0 is never
    children_deadline           without a deadline, when to kill only the worker's descendants
    running                     the shards to name after a kill
    has_too_many_threads        whether to name that as a cause, too
    nodes, credentials          for the DELETE
    addresses                   the last answer for each node's name, in case DNS fails
    has_left                    the work has stopped in order
    leaves_at_exit              likewise, but the descendants must be killed after the worker's exit
"""

import contextlib
import json
import math
import os
import select
import selectors
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

from . import _children, _forks
from ._credentials import Credentials
from ._errors import RequestError
from ._log_queue import queued_log
from ._runtime import log, now
from ._transport import Json, Purpose, Transport
lazy from ._exit_timer import ExitTimer

ROOT = Path(__file__).absolute().parents[__name__.count(".")]
PROGRAM = f"import sys; sys.path.append(sys.argv[3]); from {__name__} import main; main()"
OPTIONS = ["-I", "-S", "-c", PROGRAM]  # The worker's pid, its tag and ROOT follow them.
STDIN, STDOUT = 0, 1  # A frozen application may have replaced sys.stdin and sys.stdout.
GREETING = b"roster-watchdog ready"
GREETING_WARNING_S = 10  # The wait goes on, since a starved CPU can take longer.
KILL_ADVICE = (
    "The likely cause is work that did not stop while no node was reachable, or a process that "
    "stood still, as under a debugger or in a call that holds the GIL. "
    "Shorten such work, or raise session_timeout"
)
MAX_THREADS = 1000  # tests/many_shards.py measures it.
THREADS_ADVICE = (
    f"With more than {MAX_THREADS} threads, the GIL can starve the heartbeat. "
    "Make the work an `async def`, or run more workers"
)
POLL_S = 0.1  # Timeouts stop during suspend, so the watchdog polls the clock.
LAST_LINE_S = 0.02  # An exit waits this long for its reason to be logged, since a log can block.
# A service manager sends these to all processes of a service, to stop or to reload it.
IGNORED_SIGNALS = signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2


def check_process() -> None:
    """Raises RuntimeError if this process must not be a worker."""
    # The application was run in place of the watchdog. Its worker would do the same, without end.
    if "ROSTER_LEAVE_PATH" in os.environ:
        raise RuntimeError(
            "this process was started as a watchdog (ROSTER_LEAVE_PATH is set), so it starts no "
            "worker. In a frozen program, import roster before anything else"
        )


def create_exit_timer() -> ExitTimer:
    try:
        return ExitTimer()  # This imports ctypes, which some builds of Python lack.
    except (ImportError, OSError) as error:
        raise RuntimeError(
            "the worker is PID 1, which its watchdog cannot kill, and this Python offers no timer "
            f"that could end it ({error}). Start the container with --init, or the worker with: "
            "rosterctl entrypoint -- COMMAND"
        ) from error


def is_frozen() -> bool:
    """Whether a tool such as PyInstaller has made an executable of the application."""
    return bool(getattr(sys, "frozen", False))


def find_executable() -> str:
    """In a server that embeds Python, such as uWSGI, sys.executable is that server."""
    executable = sys.executable or ""
    if is_frozen() or Path(executable).name.startswith(("python", "pypy")):
        return executable
    name = f"python{sys.version_info.major}.{sys.version_info.minor}{sys.abiflags}"
    installed = Path(sys.base_exec_prefix, "bin", name)
    return str(installed) if installed.exists() else executable


def likely_cause(executable: str) -> str:
    """Says why a watchdog has not sent its greeting."""
    if is_frozen():
        return "the frozen program does not import roster before anything else"
    return f"{executable} is not a Python interpreter that can import roster"


class Watchdog(threading.Thread):
    """The worker's end of the pipe. The thread ends the worker if its watchdog is gone."""

    def __init__(self, leave_path: str, may_kill: bool = True) -> None:
        super().__init__(name="roster-watchdog", daemon=True)
        self.exit_timer = create_exit_timer() if may_kill and os.getpid() == 1 else None
        self.tag = _children.tag_descendants()
        self.is_closed = False
        self.sent: Json = {}
        self.executable = find_executable()
        self.process, self.pipe = _forks.start_process(
            [self.executable, *OPTIONS, str(os.getpid()), str(self.tag), ROOT],
            start_new_session=True,
            # The member id is a secret, and other users can read the arguments of a process.
            env={**os.environ, "ROSTER_LEAVE_PATH": leave_path},
        )
        if self.tag in _children.get_tags(self.process.pid):
            _children.try_to_tag(self.process.pid, _children.UNTAGGED)

    def await_ready(self, is_cancelled: Callable[[], bool]) -> bool:
        """Returns False if the wait is cancelled. Raises RuntimeError if the process has ended."""
        is_ready = False
        try:
            is_ready = self.read_greeting(is_cancelled)
        finally:
            if is_ready:
                self.start()
            else:
                self.discard()
        return is_ready

    def read_greeting(self, is_cancelled: Callable[[], bool]) -> bool:
        """Skips other lines. An application that was run in place of the watchdog may print any."""
        assert self.process.stdout is not None
        output = self.process.stdout.fileno()
        warn_at = now() + GREETING_WARNING_S
        unread = b""
        with selectors.DefaultSelector() as selector:
            selector.register(output, selectors.EVENT_READ)
            while not is_cancelled():
                if now() >= warn_at:
                    warn_at = math.inf
                    queued_log.warning(
                        "the watchdog is not ready after %g s, and the worker waits for it. "
                        "Either the CPU is starved, or %s",
                        GREETING_WARNING_S,
                        likely_cause(self.executable),
                    )
                if not selector.select(POLL_S):
                    continue
                data = os.read(output, 65536)
                if not data:
                    cause = likely_cause(self.executable)
                    raise RuntimeError(f"the watchdog did not start, probably because {cause}")
                *lines, unread = (unread + data).split(b"\n")
                if GREETING in lines:
                    return True
        return False

    def discard(self) -> None:
        """Ends a process that has not greeted. It has no member to delete."""
        self.delete_exit_timer()
        _forks.close_input(self.pipe)
        with contextlib.suppress(OSError):
            os.killpg(self.process.pid, signal.SIGKILL)  # A launcher may have started a child.
        with self.process:  # This closes its output, and waits for it.
            pass

    def run(self) -> None:
        self.process.communicate()
        if not self.is_closed:
            try:
                threading.Timer(LAST_LINE_S, self.end_worker).start()
                log.error("the watchdog exited; stopping the worker")
            finally:
                self.end_worker()

    def end_worker(self) -> None:
        """The kill comes right before the exit, since the work can start a child until then."""
        try:
            if os.getpid() != 1:  # The kernel kills the children of PID 1.
                _children.kill_tagged(self.tag)
        finally:
            os._exit(1)

    def delete_exit_timer(self) -> None:
        timer, self.exit_timer = self.exit_timer, None
        if timer:
            timer.delete()

    def update(self, **fields: Any) -> None:
        changes = {name: value for name, value in fields.items() if self.sent.get(name) != value}
        if not changes:
            return
        # If a KeyboardInterrupt comes in between, the next update sends these fields again.
        self.sent.update(dict.fromkeys(changes))
        if self.exit_timer and "deadline" in changes:
            deadline = changes["deadline"]
            self.exit_timer.set(deadline + LAST_LINE_S if deadline else 0)
        line = json.dumps(changes).encode() + b"\n"
        while line:
            written = os.write(self.pipe, line)
            line = line[written:]
        self.sent.update(changes)

    def has_children_to_kill(self) -> bool:
        return bool(_children.find_tagged(self.tag))

    def close(self, wait_s: float) -> bool:
        """Returns whether the watchdog has deleted the member within `wait_s`."""
        self.is_closed = True
        self.delete_exit_timer()
        self.update(has_left=True)
        _forks.close_input(self.pipe)
        self.join(wait_s)
        return self.process.returncode == 0


def supervise(worker: int, tag: int, state: Json) -> str | None:
    """Reads the pipe into `state` until no work runs. Returns the cause, unless it is a leave."""
    cause = "crash"
    unread = b""
    while "has_left" not in state:
        deadline = state.get("deadline") or state.get("children_deadline", 0)
        # The clock is read before the pipe. If this process stalls, it then sees any later
        # deadline before it kills for an old one.
        left = deadline - now()
        timeout = max(0, min(left, POLL_S)) if deadline else None
        readable, _, _ = select.select([STDIN], [], [], timeout)
        if readable:
            data = os.read(STDIN, 65536)
            if not data:  # The worker has exited.
                _children.kill_tagged(tag)
                return None if "leaves_at_exit" in state else cause
            *lines, unread = (unread + data).split(b"\n")
            for line in lines:
                state.update(json.loads(line))
        elif left <= 0 and not state["deadline"]:
            state["children_deadline"] = 0
            _children.kill_tagged(tag, spared=worker)
        elif left <= 0:
            state["deadline"] = 0
            if worker == 1:
                await_exit_timer(state)
            # If the worker has exited, its pid may be reused. A frozen program's launcher may be
            # this process's parent, and then only the tag identifies the worker.
            if os.getppid() == worker or tag in _children.get_tags(worker):
                os.kill(worker, signal.SIGKILL)
                cause = "watchdog"
            _children.kill_tagged(tag)
    return None


def log_kill(worker: int, state: Json) -> None:
    queued_log.error(
        "roster: killed the worker (pid %d), since its lease expired while it worked on %s. %s",
        worker,
        state["running"],
        f"{KILL_ADVICE}. {THREADS_ADVICE}" if state["has_too_many_threads"] else KILL_ADVICE,
    )


def await_exit_timer(state: Json) -> NoReturn:
    """This process ends with PID 1, so it has to log the reason beforehand."""
    log_kill(1, state)
    time.sleep(2 * LAST_LINE_S)
    os._exit(0)  # A late response may have put the timer off. The worker then ends because of this.


def main() -> None:
    for number in IGNORED_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    os.write(STDOUT, b"\n" + GREETING + b"\n")  # Earlier output may lack its newline.
    worker, tag = map(int, sys.argv[-3:-1])
    state: Json = {}
    cause = supervise(worker, tag, state)
    if cause == "watchdog":
        log_kill(worker, state)
    if "nodes" in state:
        delete_member(state, cause)


def replace_frozen_program() -> None:
    """Never returns in a frozen program that was started as a watchdog.

    Such a program ignores OPTIONS and runs its application, until that imports this library.
    """
    if sys.argv[1:-3] != OPTIONS:
        return
    status = 1
    try:
        main()
        status = 0
    except Exception:
        traceback.print_exc()
    finally:
        # The application could catch SystemExit, and its threads would delay the exit.
        queued_log.flush()
        os._exit(status)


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
