"""The logger for the heartbeat's path, which must never wait for a handler.

Standard error blocks if nobody reads it, as under Docker's blocking log drivers. So `queued_log`
only queues a record, and another thread passes it to the logger `roster`.
"""

import atexit
import collections
import contextlib
import logging
import select
import threading
from collections.abc import Iterator

from . import _forks
from ._runtime import log, spawn

MAX_RECORDS = 1000  # Further ones are dropped, and counted.
FLUSH_TIMEOUT_S = 1


class QueuedLogger(logging.Logger):
    def __init__(self) -> None:
        super().__init__(log.name)
        self.reset()
        _forks.reset_in_forks(self, QueuedLogger.reset)

    def reset(self) -> None:
        """A fork lacks the thread, and its parent writes the queued records."""
        self.changed = threading.Condition()
        self.records: collections.deque[logging.LogRecord] = collections.deque()
        self.dropped_count = 0
        self.has_thread = False
        self.is_blocked = False  # A flush has timed out, and no record was written since.

    def isEnabledFor(self, level: int) -> bool:  # noqa: N802
        return log.isEnabledFor(level)

    def handle(self, record: logging.LogRecord) -> None:
        with self.changed:
            if len(self.records) < MAX_RECORDS:
                self.records.append(record)
            else:
                self.dropped_count += 1
            self.changed.notify_all()
            if not self.has_thread:
                # At the limit of threads, the next record tries again.
                with contextlib.suppress(RuntimeError):
                    spawn("log", self.write_records)
                    self.has_thread = True

    def flush(self) -> None:
        """Waits until the queued records are written, for FLUSH_TIMEOUT_S at most."""
        with self.changed:
            if not self.is_blocked:
                is_empty = self.changed.wait_for(lambda: not self.records, FLUSH_TIMEOUT_S)
                self.is_blocked = not is_empty

    def write_records(self) -> None:
        while True:
            with self.changed:
                self.changed.wait_for(lambda: self.records)
                record = self.records[0]  # It stays in the queue meanwhile, for flush().
                dropped_count, self.dropped_count = self.dropped_count, 0

            await_writable_streams()
            # An error of the application's filter or handler must not end this thread.
            with contextlib.suppress(Exception):
                if dropped_count:
                    log.warning("dropped %d lines while the log was blocked", dropped_count)
                log.handle(record)

            with self.changed:
                self.records.popleft()
                self.is_blocked = False
                self.changed.notify_all()


def handlers() -> Iterator[logging.Handler]:
    """Those that the records of `log` reach."""
    if not log.hasHandlers() and logging.lastResort:
        yield logging.lastResort
    logger: logging.Logger | None = log
    while logger:
        yield from logger.handlers
        logger = logger.parent if logger.propagate else None


def await_writable_streams() -> None:
    """A blocked write would hold the handler's lock, for which the interpreter's exit waits."""
    for handler in handlers():
        if isinstance(handler, logging.StreamHandler):
            with contextlib.suppress(Exception):  # The stream is no open file.
                select.select([], [handler.stream], [])


queued_log = QueuedLogger()
atexit.register(queued_log.flush)
