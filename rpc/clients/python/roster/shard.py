"""What the work function sees of a shard."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import math
import operator
from collections.abc import Iterator
from concurrent import futures
from typing import TYPE_CHECKING

from .transport import Json
from .watchdog import now

if TYPE_CHECKING:
    from .member import Member

TIME_FRAMING_BYTES = 4  # A time is stored with the text, as its digits and this many bytes.


class BaseShard:
    """A shard under one owner epoch.

    `id` is "topic/name". `owner_epoch` is a fencing token for writes to external stores.
    `offset`, `text` and `time_ms` are what was saved last, here or by an earlier owner.
    """

    def __init__(self, member: Member, shard_id: str, start: Json) -> None:
        self.id = shard_id
        self.topic, self.name = shard_id.split("/")
        self.owner_epoch: int = start["owner_epoch"]
        self.offset: int = start["offset"]
        self.text: str = start["text"]
        self.time_ms: int | None = start.get("time")
        self._member = member
        self._revoked: futures.Future[None] = futures.Future()
        self._load: float | None = None
        self._lag: int | None = None
        self._waits: list[None] = []  # an atomic count of the running sleeps and flushes
        self._reset_activity()
        self._commit: Json = {}
        self._saved_seq, self._rejected_seq, self._recovered_seq = 0, -1, 0  # numbers of heartbeats
        self._acked_seq = 0  # the last acknowledged heartbeat that carried its offset
        self._is_finished, self._restart_at = False, 0.0
        self._failures, self._error = 0, b""

    def is_mine(self) -> bool:
        """Check before each unit of work. If it is false, save and return."""
        self._called_at = now()
        return self._may_run()

    def save(self, offset: int, text: str = "", time_ms: int | None = None) -> None:
        """Sets the offset to resume from. A heartbeat commits it, before any handover.

        Raises TypeError or ValueError, and changes nothing, if a value cannot be sent.
        """
        self._called_at = now()
        offset = checked_integer("offset", offset)
        time_ms = None if time_ms is None else checked_integer("time_ms", time_ms)
        if not isinstance(text, str):
            raise TypeError(f"text must be a str, not {type(text).__name__}")
        time_bytes = 0 if time_ms is None else len(str(time_ms)) + TIME_FRAMING_BYTES
        limit = self._member.max_text_bytes - time_bytes
        if len(text.encode()) > limit or "\0" in text:
            raise ValueError(
                f"text must have no NUL, and at most {limit} bytes of UTF-8 "
                "(the cluster's offset.metadata.max.bytes, less any time)"
            )
        with self._member.changed:
            self._member.events.has_succeeded |= offset > self.offset
            self.offset, self.text, self.time_ms = offset, text, time_ms
            self._commit = {"owner_epoch": self.owner_epoch, "offset": offset}
            if text:
                self._commit["text"] = text
            if time_ms is not None:
                self._commit["time"] = time_ms
            self._saved_seq = self._member.sent_seq + 1
            if self._member.shards.get(self.id) is not self:  # Released, so this is never sent.
                self._rejected_seq = self._acked_seq = self._saved_seq

    def finish(self) -> None:
        """Says that this sealed shard has been read to its end. Return afterwards."""
        self._called_at, self._is_finished = now(), True

    def report_load(self, load: float) -> None:
        """Reports the shard's load for balancing, in a unit common to the group."""
        self._called_at, self._load = now(), float(load) if math.isfinite(load) else None

    def report_lag(self, lag: int) -> None:
        """Reports by how many offsets the work is behind. A negative lag counts as 0."""
        self._called_at, self._lag = now(), checked_integer("lag", max(lag, 0))

    def _reset_activity(self) -> None:
        self._called_at = 0.0  # 0 until this attempt of the work has called a method
        # The calls of a routed shard may all come from request handlers, unless one is sleep().
        self._is_routed = self._has_slept = False

    @contextlib.contextmanager
    def _waiting(self) -> Iterator[None]:
        self._called_at = now()
        self._waits.append(None)
        try:
            yield
        finally:
            self._called_at = now()
            self._waits.pop()

    def _is_uncommitted(self) -> bool:
        return self._saved_seq > self._acked_seq

    def _may_run(self) -> bool:
        return not (self._revoked.done() or self._is_finished) and now() < self._member.stop_at

    def _revoke(self) -> None:
        if not self._revoked.done():
            self._revoked.set_result(None)


class Shard(BaseShard):
    """The argument of a work function that runs in a thread."""

    def is_mine(self) -> bool:
        self._member.priority.yield_to_heartbeat(len(self._member.running), self._member.stop_at)
        return super().is_mine()

    def sleep(self, seconds: float) -> bool:
        """Sleeps, but wakes early when the work must stop. Returns is_mine()."""
        until, self._has_slept = now() + seconds, True
        with self._waiting():
            while self._may_run() and now() < until:
                futures.wait([self._revoked], min(until, self._member.stop_at) - now())
        return self.is_mine()

    def flush(self) -> bool:
        """Waits until the saved offset is committed. Returns False if unconfirmed."""
        member, seq = self._member, self._saved_seq
        member.wakeup()
        with self._waiting():
            while ack := member.pending_ack(self, seq):
                futures.wait([ack], member.stop_at - now())
        return self._rejected_seq < seq <= self._acked_seq


class AsyncShard(BaseShard):
    """The argument of an `async def` work function."""

    async def sleep(self, seconds: float) -> bool:
        """Sleeps, but wakes early when the work must stop. Returns is_mine()."""
        until, self._has_slept = now() + seconds, True
        with self._waiting():
            await asyncio.sleep(0)
            while self._may_run() and now() < until:
                timeout = min(until, self._member.stop_at) - now()
                await asyncio.wait([self._revocation], timeout=timeout)
        return self.is_mine()

    async def flush(self) -> bool:
        """Waits until the saved offset is committed. Returns False if unconfirmed."""
        member, seq = self._member, self._saved_seq
        member.wakeup()
        with self._waiting():
            while ack := member.pending_ack(self, seq):
                await asyncio.wait([asyncio.wrap_future(ack)], timeout=member.stop_at - now())
        return self._rejected_seq < seq <= self._acked_seq

    @functools.cached_property
    def _revocation(self) -> asyncio.Future[None]:
        return asyncio.wrap_future(self._revoked)


def checked_integer(name: str, value: int) -> int:
    if not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be an int, not {type(value).__name__}")
    if not 0 <= value < 2**63:
        raise ValueError(f"{name} must be between 0 and 2**63 - 1, not {value}")
    return int(operator.index(value))
