"""What the work function or a hold sees of a shard. Real and fake shards both implement this."""

import abc
import asyncio
import dataclasses
import operator
from collections.abc import Awaitable, Coroutine
from contextlib import AbstractContextManager
from typing import Any

from ._callers import outside_work
from ._errors import ShardLostError
from ._runtime import log, to_ms, without_exit

DEFAULT_TEXT_MAX_BYTES = 4096
TIME_FRAMING_BYTES = 4  # A time is stored with the text, as its digits and this many bytes.


@dataclasses.dataclass(frozen=True)
class Position:
    """The arguments of one call of `BaseShard.save`."""

    offset: int
    text: str = ""
    timestamp: float | None = None


class BaseShard(abc.ABC):
    """What `Shard` and `AsyncShard` have in common.

    Any thread may use it. In a forked process, the methods that save or wait raise `RuntimeError`.
    """

    id: str
    """The topic and the name, as in `"bots/alice"`."""
    topic: str
    """The shard's topic."""
    name: str
    """The shard's name. In a numbered topic, it is the partition number."""
    owner_epoch: int
    """A fencing token for writes to external stores. Each new owner has a higher one."""

    def __init__(self, shard_id: str, owner_epoch: int) -> None:
        self.id = shard_id
        self.topic, self.name = shard_id.split("/")
        self.owner_epoch = owner_epoch

    def __repr__(self) -> str:
        return f"<Shard {self.id} owner_epoch={self.owner_epoch} offset={self.offset}>"

    @abc.abstractmethod
    def _last_saved(self) -> Position: ...

    @property
    def offset(self) -> int:
        """The offset that was saved last, here or by an earlier owner."""
        return self._last_saved().offset

    @property
    def text(self) -> str:
        """The text that was saved with the offset."""
        return self._last_saved().text

    @property
    def timestamp(self) -> float | None:
        """The timestamp that was saved with the offset, if any."""
        return self._last_saved().timestamp

    @property
    def cursor(self) -> str | None:
        """The cursor after which to resume, if any. It is the saved text."""
        return self._last_saved().text or None

    @property
    def start_timestamp(self) -> float | None:
        """Where to start if there is no cursor, in seconds since the Unix epoch.

        It comes from a seek, or from `start_from="latest"`. With neither a cursor nor a start time,
        start at the oldest record.
        """
        position = self._last_saved()
        return None if position.text else position.timestamp

    @abc.abstractmethod
    def is_mine(self) -> bool:
        """Returns whether the work may go on.

        Check it before each unit of work. If it is false, save and return. It stays false for the
        rest of this call of the work, or of this hold. In an ordinary handover, it becomes false
        for the work only when the shard's last hold has ended.
        """

    @abc.abstractmethod
    def save(self, offset: int, text: str = "", *, timestamp: float | None = None) -> None:
        """Sets where to resume. It does not wait: a heartbeat commits it, before any handover.

        **A save says that everything before it is done.** If several threads or tasks work on one
        shard, save only the finished prefix: the position up to which all records are done.
        Otherwise the next owner skips a slow record after a crash. See docs/guides/records.md.

        Args:
            offset: From 0 to 2**63 - 1. The cluster rejects one below the stored offset.
            text: Any further state, such as a cursor. It may have no NUL, and at most the
                cluster's `offset.metadata.max.bytes` of UTF-8: 4,096 by default.
            timestamp: The time of the data at this offset, in seconds since the Unix epoch.
                It is stored to the millisecond, and counts towards the size of the text.

        Raises:
            TypeError: A value has the wrong type. Nothing is saved.
            ValueError: A value is out of bounds. Nothing is saved.
        """

    def save_cursor(self, cursor: str, *, timestamp: float | None = None) -> None:
        """Like `save`, for a stream whose positions are not integers. It raises the offset by one.

        **It says that this record and all before it are done.** As with `save`, concurrent threads
        or tasks must save only the finished prefix.

        Args:
            cursor: The stream's own position, such as the last processed sequence number.
            timestamp: As for `save`.

        Raises:
            TypeError: A value has the wrong type. Nothing is saved.
            ValueError: The cursor is empty, or a value is out of bounds. Nothing is saved.
        """
        if cursor == "":
            raise ValueError("cursor must not be empty")
        self.save(self.offset + 1, cursor, timestamp=timestamp)

    @abc.abstractmethod
    def finish(self) -> None:
        """Says that the group has read this shard to its end. Return afterwards.

        Its children can then be assigned. If the cluster rejects the finish, that is a failure of
        the work, which is called again.

        Once `is_mine` is false, a finish is ignored and logged: the work may have left its loop
        only because it had to stop. Its saves count, and the next call finds the end again.
        """

    @abc.abstractmethod
    def report_load(self, load: float) -> None:
        """Reports the shard's load for balancing.

        Args:
            load: In any unit that the whole group uses, such as records per second.
        """

    @abc.abstractmethod
    def report_lag(self, lag: int) -> None:
        """Reports how far the work is behind. The value stands until the next call.

        Args:
            lag: In offsets. A negative lag counts as 0.
        """

    @abc.abstractmethod
    def report_time_lag(self, seconds: float) -> None:
        """Reports how far the work is behind in time. The value stands until the next call.

        Args:
            seconds: 0 if the work has caught up. A negative lag counts as 0.
        """


class Shard(BaseShard):
    """The shard of a work function that runs in a thread, or of a hold. See also `BaseShard`."""

    @abc.abstractmethod
    def sleep(self, seconds: float) -> bool:
        """Sleeps, but wakes early when the work must stop. Sleeping work is not stalled.

        Args:
            seconds: The longest time to sleep.

        Returns:
            The result of `is_mine`.
        """

    @abc.abstractmethod
    def flush(self) -> None:
        """Waits until the saved offset is committed. It also works during a handover.

        Raises:
            ShardLostError: The shard or the lease was lost first.
            OffsetRejectedError: The cluster has rejected the offset.
        """


class AsyncShard(BaseShard):
    """The shard of an `async def` work function, or of `async with` a hold. See `BaseShard`."""

    @abc.abstractmethod
    async def sleep(self, seconds: float) -> bool:
        """Like `Shard.sleep`, without blocking the event loop."""

    @abc.abstractmethod
    async def wait_for[T](self, awaitable: Awaitable[T]) -> T:
        """Waits for an event that may take long, and gives up when the work must stop.

        ```python
        while line := await shard.wait_for(connection.readline()):
            ...
        ```

        Meanwhile the work is idle, and not stalled. So await anything that could hang, such as a
        query, outside this call.

        Args:
            awaitable: A coroutine, a task or a future. It is cancelled when the work must stop, or
                when the calling task is cancelled. That does not end a thread of `to_thread`.

        Returns:
            The result of `awaitable`, also if that has arrived together with the stop.

        Raises:
            ShardLostError: The work must stop, and `awaitable` has ended. Let this end the work.
        """

    @abc.abstractmethod
    async def flush(self) -> None:
        """Like `Shard.flush`, without blocking the event loop."""


def start_without_exit[T](awaitable: Awaitable[T]) -> asyncio.Future[T]:
    """Like ensure_future(), but a sys.exit() in the new task does not stop the event loop."""
    if isinstance(awaitable, asyncio.Future):
        return awaitable
    task = asyncio.create_task(without_exit(lambda: awaitable))
    if isinstance(awaitable, Coroutine):
        # If the task is cancelled before it starts, Python would warn of a missing await.
        task.add_done_callback(lambda _: awaitable.close())
    return task


async def await_until_stopped[T](
    shard: AsyncShard,
    awaitable: Awaitable[T],
    stopped: asyncio.Future[None],
    idle: AbstractContextManager[None],
) -> T:
    with outside_work():
        task = start_without_exit(awaitable)
    try:
        if shard.is_mine():
            events: list[asyncio.Future[Any]] = [task, stopped]
            with idle:
                await asyncio.wait(events, return_when=asyncio.FIRST_COMPLETED)
    finally:
        is_given_up = task.cancel()
        if is_given_up:
            # The shard must not move while it cleans up. That is not idle, since it can hang.
            await asyncio.wait([task])
    try:
        return task.result()
    except asyncio.CancelledError:
        if is_given_up:
            raise ShardLostError(f"the work on {shard.id} must stop") from None
        raise


def log_ignored_finish(shard: BaseShard) -> None:
    log.warning(
        "the finish of %s is ignored: its work has ended or was told to stop; "
        "the next call must find the end again",
        shard.id,
    )


def checked_integer(name: str, value: int) -> int:
    """Also converts the integers of libraries such as NumPy, which JSON cannot encode."""
    if not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be an int, not {type(value).__name__}")
    if not 0 <= value < 2**63:
        raise ValueError(f"{name} must be between 0 and 2**63 - 1, not {value}")
    return int(operator.index(value))


def checked_time_lag_ms(seconds: float) -> int:
    """A lag that is computed from two machines' clocks can be negative."""
    return checked_integer("the time lag, in milliseconds,", to_ms("seconds", max(seconds, 0)))


def checked_position(offset: int, text: str, timestamp: float | None, max_bytes: int) -> Position:
    """Checks the arguments of save(). A bad one would otherwise fail the whole heartbeat."""
    offset = checked_integer("offset", offset)
    if timestamp is not None:
        time_ms = checked_integer("timestamp, in milliseconds,", to_ms("timestamp", timestamp))
        max_bytes -= len(str(time_ms)) + TIME_FRAMING_BYTES
    if not isinstance(text, str):
        raise TypeError(f"text must be a str, not {type(text).__name__}")
    if len(text.encode()) > max_bytes or "\0" in text:
        raise ValueError(
            f"text must have no NUL, and at most {max_bytes} bytes of UTF-8 "
            "(the cluster's offset.metadata.max.bytes, less any timestamp)"
        )
    return Position(offset, text, timestamp)
