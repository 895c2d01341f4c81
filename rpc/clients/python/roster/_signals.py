"""Shutdown signals, whose handlers a fork of the work must not inherit.

multiprocessing stops its processes with SIGTERM. With the handler of Worker.run() or of a web
server they would survive it, and `with Pool()` would never return.
"""

import _thread
import contextlib
import contextvars
import os
import signal
import threading
from collections.abc import Callable, Iterator
from types import FrameType

Handler = Callable[[int, FrameType | None], object]
Handlers = dict[int, Handler | int | None]

SIGNALS = signal.SIGTERM, signal.SIGINT
is_handling = threading.Event()
is_in_work = contextvars.ContextVar("roster.is_in_work", default=False)
forking = threading.local()


def can_handle() -> bool:
    """A handler that a server has installed in C could be neither called nor restored."""
    is_main_thread = threading.current_thread() is threading.main_thread()
    return is_main_thread and None not in map(signal.getsignal, SIGNALS)


def call_outside_handler(function: Callable[[], None]) -> None:
    # Under gevent a handler interrupts any greenlet, so it must not block, as Thread.start() does.
    _thread.start_new_thread(function, ())


@contextlib.contextmanager
def handled_by(handler: Handler) -> Iterator[Handlers]:
    """Yields the previous handlers, and restores them afterwards."""
    previous: Handlers = {number: signal.signal(number, handler) for number in SIGNALS}
    is_handling.set()
    try:
        yield previous
    finally:
        is_handling.clear()
        for number in SIGNALS:
            signal.signal(number, previous[number])


def before_fork() -> None:
    """Blocks the signals, since one that reached the inherited handler would be lost."""
    forking.mask = None
    if is_in_work.get() or is_handling.is_set():
        forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)


def restore_mask() -> None:
    if forking.mask is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)


def reset_handlers() -> None:
    if forking.mask is not None:
        signal.set_wakeup_fd(-1)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        # Ctrl-C reaches the whole process group, but the work needs its pool until it has stopped.
        signal.signal(signal.SIGINT, lambda *_: None)
    restore_mask()


os.register_at_fork(before=before_fork, after_in_parent=restore_mask, after_in_child=reset_handlers)
