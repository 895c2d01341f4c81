"""A shard that a member owns under one owner epoch, and the progress of its commits."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import math
import os
from collections.abc import Iterator
from concurrent import futures
from typing import TYPE_CHECKING

from ._errors import OffsetRejectedError, ShardLostError
from ._runtime import now, to_ms
from ._shard import (
    AsyncShard,
    BaseShard,
    Position,
    Shard,
    checked_integer,
    checked_position,
    checked_time_lag_ms,
    log_ignored_finish,
)
from ._transport import Json

if TYPE_CHECKING:
    from ._member import Member


class OwnedShard(BaseShard):
    """The member's lock guards the fields that end in _seq, which are numbers of heartbeats."""

    def __init__(self, member: Member, shard_id: str, start: Json) -> None:
        time_ms = start.get("time")
        timestamp = None if time_ms is None else time_ms / 1000
        position = Position(start["offset"], start["text"], timestamp)
        super().__init__(shard_id, start["owner_epoch"], position)
        self.member = member
        self.pid = os.getpid()
        self.revoked: futures.Future[None] = futures.Future()
        self.is_revoked = False  # Unlike the future it has no lock, which a fork could inherit.
        self.was_paused = False  # during the running call, which a new lease does not resume
        self.is_finished = False
        self.load: float | None = None
        self.lag: int | None = None
        self.time_lag_ms: int | None = None

        self.saved_seq = 0  # the first that can carry the latest save
        self.acked_seq = 0  # the last that carried an offset, and got a response
        self.finish_seq = 0  # the last that carried a finish
        self.unconfirmed_seq = -1  # the last whose response did not confirm the offset
        self.rejection: str | None = None  # why it did not; None if the shard was lost

        self.failures = 0  # consecutive ones
        self.rejected_finishes = 0
        self.last_failure = b""
        self.recovered_seq = 0  # the first that can report the end of the failures
        self.restart_at = 0.0

        self.waits: list[None] = []  # an atomic count of the running sleeps and flushes
        self.reset_activity()

    # ---- For the work function. Each call shows that the work is not stalled. ----

    def is_mine(self) -> bool:
        self.called_at = now()
        return self.may_run()

    def save(self, offset: int, text: str = "", *, timestamp: float | None = None) -> None:
        self.check_process()
        self.called_at = now()
        member = self.member
        position = checked_position(offset, text, timestamp, member.max_text_bytes)
        with member.changed:
            if position.offset > self.offset:
                member.history.has_succeeded = True
            self._position = position
            self.saved_seq = member.sent_seq + 1
            is_released = member.shards.get(self.id) is not self
            if is_released:
                # No heartbeat will carry this offset, so flush() must not wait for one.
                self.fail_commit(self.saved_seq)

    def save_cursor(self, cursor: str, *, timestamp: float | None = None) -> None:
        self.check_process()
        with self.member.changed:  # Two threads must not save their cursors under one offset.
            super().save_cursor(cursor, timestamp=timestamp)

    def finish(self) -> None:
        self.check_process()
        self.called_at = now()
        # With the lock, a new lease is not seen before `was_paused`.
        with self.member.changed:
            is_running = self.id in self.member.running
            if is_running and self.may_run():
                self.is_finished = True
            is_ignored = not self.is_finished
        if is_ignored:
            log_ignored_finish(self)

    def report_load(self, load: float) -> None:
        self.called_at = now()
        self.load = float(load) if math.isfinite(load) else None

    def report_lag(self, lag: int) -> None:
        self.called_at = now()
        self.lag = checked_integer("lag", max(lag, 0))

    def report_time_lag(self, seconds: float) -> None:
        self.called_at = now()
        self.time_lag_ms = checked_time_lag_ms(seconds)

    # ---- For the library ----

    def check_process(self) -> None:
        """No heartbeat reads a fork's copy, and the locks of that copy may be held for good."""
        if os.getpid() != self.pid:
            raise RuntimeError(
                f"{self.id} belongs to process {self.pid}, and cannot be used in a fork of it; "
                "return the result to the work function, and save it there"
            )

    def reset_activity(self) -> None:
        self.called_at = 0.0  # 0 until this attempt of the work has called a method
        self.is_routed = False
        self.has_slept = False

    @contextlib.contextmanager
    def waiting(self) -> Iterator[None]:
        self.called_at = now()
        self.waits.append(None)
        try:
            yield
        finally:
            self.called_at = now()
            self.waits.pop()

    def may_run(self) -> bool:
        if self.is_revoked or self.was_paused or self.is_finished:
            return False
        return now() < self.member.stop_at

    def revoke(self) -> None:
        if not self.is_revoked:
            self.is_revoked = True
            self.revoked.set_result(None)

    def is_uncommitted(self) -> bool:
        return self.saved_seq > self.acked_seq

    def commit_entry(self) -> Json:
        """Returns its entry in the `offsets` of a heartbeat."""
        entry: Json = {"owner_epoch": self.owner_epoch, "offset": self.offset}
        if self.text:
            entry["text"] = self.text
        if self.timestamp is not None:
            entry["time"] = to_ms("timestamp", self.timestamp)
        return entry

    def fail_commit(self, seq: int) -> None:
        """Gives up the saves until `seq`, because the shard is lost."""
        self.acked_seq = seq
        self.unconfirmed_seq = seq
        self.rejection = None

    def check_committed(self, seq: int) -> None:
        """Raises the error of flush(), unless the save at `seq` is committed."""
        with self.member.changed:
            if self.unconfirmed_seq < seq <= self.acked_seq:
                return
            if seq <= self.unconfirmed_seq and self.rejection:
                raise OffsetRejectedError(f"the offset of {self.id} was rejected: {self.rejection}")
        raise ShardLostError(f"{self.id} or the lease was lost before the offset was confirmed")


class ThreadShard(OwnedShard, Shard):
    def is_mine(self) -> bool:
        self.member.priority.yield_to_heartbeat(len(self.member.running), self.member.stop_at)
        return super().is_mine()

    def sleep(self, seconds: float) -> bool:
        self.check_process()
        until = now() + seconds
        self.has_slept = True
        with self.waiting():
            while self.may_run() and now() < until:
                futures.wait([self.revoked], min(until, self.member.stop_at) - now())
        return self.is_mine()

    def flush(self) -> None:
        self.check_process()
        seq = self.saved_seq
        self.member.wakeup()
        with self.waiting():
            while ack := self.member.pending_ack(self, seq):
                futures.wait([ack], self.member.stop_at - now())
        self.check_committed(seq)


class TaskShard(OwnedShard, AsyncShard):
    async def sleep(self, seconds: float) -> bool:
        self.check_process()
        until = now() + seconds
        self.has_slept = True
        with self.waiting():
            await asyncio.sleep(0)  # Even the shortest sleep lets the other tasks run.
            while self.may_run() and now() < until:
                timeout = min(until, self.member.stop_at) - now()
                await asyncio.wait([self.revocation], timeout=timeout)
        return self.is_mine()

    async def flush(self) -> None:
        self.check_process()
        seq = self.saved_seq
        self.member.wakeup()
        with self.waiting():
            while ack := self.member.pending_ack(self, seq):
                await asyncio.wait([asyncio.wrap_future(ack)], timeout=self.member.stop_at - now())
        self.check_committed(seq)

    @functools.cached_property
    def revocation(self) -> asyncio.Future[None]:
        """It is wrapped once, since each wrapper stays in memory until the revocation."""
        return asyncio.wrap_future(self.revoked)
