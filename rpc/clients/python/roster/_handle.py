"""The shard object of one call of the work function, or of one hold.

All handles of a shard share its position, but each is told to stop by itself.
"""

import asyncio
import contextlib
import functools
import math
import os
from collections.abc import Awaitable, Iterator
from concurrent import futures

from ._callers import Callers
from ._owned_shard import OwnedShard
from ._runtime import now
from ._shard import (
    AsyncShard,
    BaseShard,
    Position,
    Shard,
    await_until_stopped,
    checked_integer,
    checked_position,
    checked_time_lag_ms,
    log_ignored_finish,
)

MAX_WAIT_S = 10**8  # A lock rejects an infinite timeout.


class Handle(BaseShard):
    def __init__(self, shard: OwnedShard) -> None:
        super().__init__(shard.id, shard.owner_epoch)
        self.shard = shard
        self.member = shard.member
        self.stopped: futures.Future[None] = futures.Future()
        self.is_stopped = False  # Unlike the future it has no lock, which a fork could inherit.
        self.has_progressed = False  # It is a call of the work, and has saved a higher offset.

        self.called_at = 0.0  # 0 until the application has called a method
        self.waits: list[None] = []  # an atomic count of the running sleeps and flushes
        self.callers: Callers | None = None  # if it is a call of an `async def` work

        self.permitted_at = now()  # when the monitor last saw that it may run
        self.is_overdue = False

    # ---- For the application. Each call shows that the work is not stalled. ----

    def is_mine(self) -> bool:
        self.note_call()
        return self.may_run()

    def save(self, offset: int, text: str = "", *, timestamp: float | None = None) -> None:
        self.check_process()
        self.note_call(is_save=True)
        position = checked_position(offset, text, timestamp, self.member.text_max_bytes)
        with self.member.turn(), self.member.lock:
            # A hold that saves must not hide work that keeps failing.
            is_work = self is self.shard.work
            if is_work and position.offset > self.offset:
                self.has_progressed = True
                self.member.history.has_succeeded = True
            self.shard.save(position)

    def save_cursor(self, cursor: str, *, timestamp: float | None = None) -> None:
        self.check_process()
        # Two threads must not save their cursors under one offset.
        with self.member.turn(), self.member.lock:
            super().save_cursor(cursor, timestamp=timestamp)

    def finish(self) -> None:
        self.check_process()
        self.note_call()
        # With the lock, a new lease is not seen before the stop() for the pause that it ends.
        with self.member.lock:
            if self.member.is_leaving:
                # Work that outlasts a hold may have left its loop at the application's own signal.
                self.stop()
            if self.may_run():
                self.shard.is_finished = True
                self.stop()
                self.shard.stop_in_order()
            is_ignored = not self.shard.is_finished
        if is_ignored:
            log_ignored_finish(self)

    def report_load(self, load: float) -> None:
        self.note_call()
        self.shard.load = float(load) if math.isfinite(load) else None

    def report_lag(self, lag: int) -> None:
        self.note_call()
        self.shard.lag = checked_integer("lag", max(lag, 0))

    def report_time_lag(self, seconds: float) -> None:
        self.note_call()
        self.shard.time_lag_ms = checked_time_lag_ms(seconds)

    # ---- For the library ----

    def _last_saved(self) -> Position:
        return self.shard.position

    def check_process(self) -> None:
        """No heartbeat reads a fork's copy, and the locks of that copy may be held for good."""
        if os.getpid() != self.shard.pid:
            raise RuntimeError(
                f"{self.id} belongs to process {self.shard.pid}, and cannot be used in a fork of "
                "it; return the result to the work function, and save it there"
            )

    def note_call(self, is_save: bool = False) -> None:
        if self.callers:
            self.callers.note_call(is_save)
        self.called_at = now()  # It comes last, since it lets the heartbeat look at the callers.

    @contextlib.contextmanager
    def waiting(self) -> Iterator[None]:
        self.note_call()
        self.waits.append(None)
        try:
            with self.callers.waiting() if self.callers else contextlib.nullcontext():
                yield
        finally:
            self.note_call()
            self.waits.pop()

    def may_run(self) -> bool:
        return not self.is_stopped and self.shard.lease.permits_work()

    def stop(self) -> None:
        """The caller holds the member's lock. No later lease takes this request back."""
        if not self.is_stopped:
            self.is_stopped = True
            self.stopped.set_result(None)

    def seconds_until_pause(self) -> float:
        return self.shard.lease.stop_at - now()


class ThreadShard(Handle, Shard):
    def is_mine(self) -> bool:
        self.member.priority.yield_to_heartbeat(len(self.member.busy), self.shard.lease.stop_at)
        return super().is_mine()

    def sleep(self, seconds: float) -> bool:
        self.check_process()
        until = now() + seconds
        with self.waiting():
            # The monitor ends this wait at a pause. If it ended with the lease instead, thousands
            # of threads would wake at one instant in each lease, and starve the heartbeat.
            while self.may_run() and now() < until:
                futures.wait([self.stopped], min(until - now(), MAX_WAIT_S))
        return self.is_mine()

    def flush(self) -> None:
        self.check_process()
        seq = self.shard.saved_seq
        with self.member.turn():
            self.member.wakeup()
        with self.waiting():
            while ack := self.member.pending_ack(self.shard, seq):
                futures.wait([ack], self.seconds_until_pause())
        self.shard.check_committed(seq)


class TaskShard(Handle, AsyncShard):
    async def sleep(self, seconds: float) -> bool:
        self.check_process()
        until = now() + seconds
        with self.waiting():
            await asyncio.sleep(0)  # Even the shortest sleep lets the other tasks run.
            while self.may_run() and now() < until:
                await asyncio.wait([self.stopped_in_loop], timeout=min(until - now(), MAX_WAIT_S))
        return self.is_mine()

    async def wait_for[T](self, awaitable: Awaitable[T]) -> T:
        self.check_process()
        return await await_until_stopped(self, awaitable, self.stopped_in_loop, self.waiting())

    async def flush(self) -> None:
        self.check_process()
        seq = self.shard.saved_seq
        self.member.wakeup()
        with self.waiting():
            while ack := self.member.pending_ack(self.shard, seq):
                await asyncio.wait([asyncio.wrap_future(ack)], timeout=self.seconds_until_pause())
        self.shard.check_committed(seq)

    @functools.cached_property
    def stopped_in_loop(self) -> asyncio.Future[None]:
        """It is wrapped once, since each wrapper stays in memory until the stop."""
        return asyncio.wrap_future(self.stopped)
