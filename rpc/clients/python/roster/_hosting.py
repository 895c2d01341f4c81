"""Runs workers inside a web server, whose port must stay open until they have handed over.

Servers close their port on SIGTERM, and tell the application only afterwards. So the signal goes
to the workers first, and reaches the server's own handler when the last of them has ended:

    SIGTERM -> all workers drain and leave -> SIGTERM again -> the server closes its port

The signal is sent again because a handler may only run in the main thread.
"""

import contextlib
import os
import signal
import threading
from collections.abc import Iterator
from types import FrameType

from . import _forks, _signals
lazy from ._worker import Worker


class Host:
    """The workers of a process share one, so that they drain at the same time."""

    def __init__(self) -> None:
        self.reset()
        _forks.reset_in_forks(self, Host.reset)

    def reset(self) -> None:
        self.lock = threading.Lock()  # for threads; a signal handler must not take it
        self.attached: set[Worker] = set()
        self.running: set[Worker] = set()
        self.handlers = contextlib.ExitStack()
        self.previous: _signals.Handlers = {}
        self.deferred: int | None = None  # the signal that the server has yet to get

    @contextlib.contextmanager
    def attach(self, worker: Worker) -> Iterator[None]:
        """The worker must start and end inside the block.

        It does nothing where signals cannot be handled, as in the thread of a test client.
        """
        if not _signals.can_handle():
            yield
            return

        if not self.attached:
            self.deferred = None
            self.previous = self.handlers.enter_context(_signals.handled_by(self.on_signal))
        self.attached.add(worker)
        self.running.add(worker)
        if self.deferred is not None:
            # The signal came while the application was starting. It waits for this worker too.
            worker.stop()
        try:
            yield
        finally:
            self.running.discard(worker)
            self.attached.discard(worker)
            if not self.attached:
                self.handlers.close()

    def on_signal(self, number: int, frame: FrameType | None) -> None:
        # A second SIGTERM means no hurry: a service manager and the server's parent process may
        # each send one. Only Ctrl-C cuts a drain short.
        is_impatient = self.deferred is not None and number == signal.SIGINT
        # This comes first, so that a worker that ends right now sends the signal again.
        self.deferred = self.deferred or number
        workers = list(self.running)
        if not workers:
            self.pass_on(number, frame)
        for worker in workers:
            _signals.call_outside_handler(worker._leave if is_impatient else worker.stop)

    def pass_on(self, number: int, frame: FrameType | None) -> None:
        handler = self.previous[number]
        if callable(handler):
            handler(number, frame)
        elif handler == signal.SIG_DFL:
            signal.signal(number, handler)
            signal.raise_signal(number)

    def on_end(self, worker: Worker, has_failed: bool) -> None:
        """The last act of the worker's thread. The handlers stay until that thread has ended."""
        with self.lock:
            if worker not in self.running:
                return
            self.running.discard(worker)
            has_server = callable(self.previous[signal.SIGTERM])
            if self.deferred is None:
                if has_failed and has_server:
                    os.kill(os.getpid(), signal.SIGTERM)
            elif not self.running:
                os.kill(os.getpid(), self.deferred)


host = Host()
