"""Attributes processes and executor calls to the work that started them, and ends them with it.

The kernel does not know which asyncio task started a process, or for whom a fork server did. The
standard library has no hook for that, so its methods are wrapped. Outside work they are unchanged.
"""

from __future__ import annotations

import contextvars
import functools
import subprocess
import threading
import weakref
from collections.abc import Callable
from concurrent import futures
from multiprocessing.process import BaseProcess
from typing import Any

from . import children

current: contextvars.ContextVar[Scope | None] = contextvars.ContextVar("roster.scope", default=None)
install_lock, is_installed = threading.Lock(), threading.Event()


class Scope:
    """What one call of the work function has started."""

    def __init__(self) -> None:
        self.processes: set[tuple[int, bytes]] = set()  # with start times, since pids are reused
        self.executors: weakref.WeakSet[futures.Executor] = weakref.WeakSet()
        self.calls: set[futures.Future[Any]] = set()  # unfinished, in shared executors

    def add_process(self, pid: int) -> None:
        self.prune()
        if started := children.start_time(pid):
            self.processes.add((pid, started))

    def prune(self) -> None:
        self.processes -= {(pid, started) for pid, started in self.processes.copy()
                           if children.start_time(pid) != started}

    def close(self) -> list[int]:
        """Blocks until all has ended, with this thread's children. Returns the killed pids."""
        running = [call for call in self.calls.copy() if not call.cancel()]
        self.prune()
        killed = children.kill_trees({*dict(self.processes.copy()), *children.of_thread()})
        futures.wait(running)  # A kill would break the executor for the other shards.
        return killed


def start_process(scope: Scope, process: Any, proceed: Callable[[], None]) -> None:
    proceed()
    scope.add_process(process.pid)


def create_executor(scope: Scope, executor: futures.Executor, proceed: Callable[[], None]) -> None:
    proceed()
    scope.executors.add(executor)


def submit(scope: Scope, executor: futures.Executor,
           proceed: Callable[[], futures.Future[Any]]) -> futures.Future[Any]:
    if executor in scope.executors:
        return proceed()
    token = current.set(Scope())  # The processes that it starts on demand are not this work's.
    try:
        call = proceed()
    finally:
        current.reset(token)
    scope.calls.add(call)
    call.add_done_callback(scope.calls.discard)
    return call


def wrap(owner: type, name: str, hook: Callable[[Scope, Any, Any], Any]) -> None:
    method = getattr(owner, name)

    @functools.wraps(method)
    def wrapper(self: Any, /, *arguments: Any, **options: Any) -> Any:
        proceed, scope = functools.partial(method, self, *arguments, **options), current.get()
        return hook(scope, self, proceed) if scope else proceed()

    setattr(owner, name, wrapper)


def install() -> None:
    """Wraps the methods, once per process. A worker calls this when it starts."""
    with install_lock:
        if is_installed.is_set():
            return
        wrap(subprocess.Popen, "__init__", start_process)
        wrap(BaseProcess, "start", start_process)
        wrap(futures.ProcessPoolExecutor, "__init__", create_executor)
        wrap(futures.ProcessPoolExecutor, "submit", submit)
        is_installed.set()
