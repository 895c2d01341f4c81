"""The executor of a worker's own event loop, in which `asyncio.to_thread` runs its calls.

Python shuts its own executors down before any exit handler runs, and waits for their calls. Work
could then not be told to stop at the exit, or could no longer use a thread to save.
"""

import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from typing import Any

from ._runtime import spawn

Call = tuple[Future[Any], Callable[[], Any]]


class DaemonExecutor(ThreadPoolExecutor):  # asyncio accepts no other base class.
    """It has as many threads as the default one. Only the loop's thread submits calls."""

    def __init__(self) -> None:
        super().__init__()
        self.calls: queue.SimpleQueue[Call | None] = queue.SimpleQueue()  # None ends a thread.
        self.threads: list[threading.Thread] = []
        self.idle = threading.Semaphore(0)

    def submit[**P, T](
        self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs
    ) -> Future[T]:
        has_idle_thread = self.idle.acquire(blocking=False)
        if not has_idle_thread and len(self.threads) < self._max_workers:
            self.threads.append(spawn("executor", self.serve))
        future: Future[T] = Future()
        self.calls.put((future, partial(function, *args, **kwargs)))
        return future

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """asyncio never passes `cancel_futures`."""
        for _ in self.threads:
            self.calls.put(None)
        if wait:
            for thread in self.threads:
                thread.join()

    def serve(self) -> None:
        while call := self.calls.get():
            run(*call)
            del call  # An idle thread must not keep the arguments and the result alive.
            self.idle.release()


def run[T](future: Future[T], function: Callable[[], T]) -> None:
    if not future.set_running_or_notify_cancel():
        return
    try:
        result = function()
    except BaseException as error:
        future.set_exception(error)
    else:
        future.set_result(result)
