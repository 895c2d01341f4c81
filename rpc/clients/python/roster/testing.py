"""Fakes for unit tests of a work function or a hold, and a real Roster for other tests.

```python
def test_work_counts():
    shard = FakeShard("bots/alice", offset=7, revoke_after_saves=2)
    work(shard)
    assert [save.offset for save in shard.saves] == [8, 9]
```
"""

import asyncio
import contextlib
import json
import os
from collections.abc import Awaitable
from concurrent import futures
from typing import cast

from . import _forks
from ._client import Client
from ._errors import NotOwnerError, OffsetRejectedError, ShardLostError
from ._hold import Hold, check_owner_epoch
from ._shard import (
    DEFAULT_TEXT_MAX_BYTES,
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

__all__ = ["BaseFakeShard", "FakeShard", "FakeAsyncShard", "FakeWorker", "Throwaway"]


class BaseFakeShard(BaseShard):
    """What `FakeShard` and `FakeAsyncShard` have in common.

    A fake shard records what the work does, checks arguments like a real one, and never sleeps.

    Args:
        shard_id: The topic and the name.
        offset: The offset that an earlier owner has saved.
        text: The text that was saved with it, which is also the `cursor`.
        timestamp: The time that was saved with it. Without a text, it is the `start_timestamp`.
        owner_epoch: The fencing token.
        revoke_after_saves: Revokes the shard after this many saves, to end the work's loop.
        revoke_after_sleeps: Revokes the shard after this many sleeps.
    """

    saves: list[Position]
    """All saves, in order."""
    sleeps: list[float]
    """The seconds of all sleeps, in order."""
    flushed: Position
    """The position at the last successful flush, or at the start."""
    is_finished: bool
    """Whether the work has called `finish` before the shard was revoked or lost."""
    load: float | None
    """The load that was reported last."""
    lag: int | None
    """The lag that was reported last."""
    time_lag: float | None
    """The time lag that was reported last, in seconds."""

    def __init__(
        self,
        shard_id: str = "test/0",
        *,
        offset: int = 0,
        text: str = "",
        timestamp: float | None = None,
        owner_epoch: int = 1,
        revoke_after_saves: int | None = None,
        revoke_after_sleeps: int | None = None,
    ) -> None:
        if shard_id.count("/") != 1:
            raise ValueError(f'shard_id must be like "topic/name", not {shard_id!r}')
        super().__init__(shard_id, owner_epoch)
        self._position = Position(offset, text, timestamp)
        self.saves = []
        self.sleeps = []
        self.flushed = self._position
        self.is_finished = False
        self.load = None
        self.lag = None
        self.time_lag = None
        self._revoke_after_saves = revoke_after_saves
        self._revoke_after_sleeps = revoke_after_sleeps
        self._is_revoked = False
        self._is_lost = False
        self._waits: set[futures.Future[None]] = set()  # Each ends one call of wait_for().
        self._revoke_if_due()

    def revoke(self) -> None:
        """Begins a handover: `is_mine` becomes false, but the last offset can still be flushed."""
        self._is_revoked = True
        self._end_waits()

    def lose(self) -> None:
        """Ends the lease: `is_mine` becomes false, and flushing a save raises `ShardLostError`."""
        self._is_lost = True
        self.revoke()

    def is_mine(self) -> bool:
        """Returns true until the shard is revoked, lost or finished."""
        return not self._is_revoked and not self.is_finished

    def save(self, offset: int, text: str = "", *, timestamp: float | None = None) -> None:
        """Sets the position, and adds it to `saves`."""
        self._position = checked_position(offset, text, timestamp, DEFAULT_TEXT_MAX_BYTES)
        self.saves.append(self._position)
        self._revoke_if_due()

    def finish(self) -> None:
        """Sets `is_finished`. If the shard is revoked or lost, it only logs a warning."""
        if self.is_mine():
            self.is_finished = True
            self._end_waits()
        elif not self.is_finished:
            log_ignored_finish(self)

    def report_load(self, load: float) -> None:
        """Sets `load`."""
        self.load = float(load)

    def report_lag(self, lag: int) -> None:
        """Sets `lag`."""
        self.lag = checked_integer("lag", max(lag, 0))

    def report_time_lag(self, seconds: float) -> None:
        """Sets `time_lag`."""
        self.time_lag = checked_time_lag_ms(seconds) / 1000

    def _last_saved(self) -> Position:
        return self._position

    def _end_waits(self) -> None:
        while self._waits:
            self._waits.pop().set_result(None)

    def _revoke_if_due(self) -> None:
        has_saved_enough = len(self.saves) == self._revoke_after_saves
        has_slept_enough = len(self.sleeps) == self._revoke_after_sleeps
        if has_saved_enough or has_slept_enough:
            self.revoke()

    def _sleep(self, seconds: float) -> bool:
        self.sleeps.append(seconds)
        self._revoke_if_due()
        return self.is_mine()

    def _flush(self) -> None:
        if self.flushed is self._position:
            return
        if self._is_lost:
            raise ShardLostError(f"{self.id} was lost before the offset was confirmed")
        if self.offset < self.flushed.offset:
            raise OffsetRejectedError(f"the offset of {self.id} is below the stored one")
        self.flushed = self._position


class FakeShard(BaseFakeShard, Shard):
    """A `roster.Shard` without a server. `BaseFakeShard` has its arguments and attributes."""

    def sleep(self, seconds: float) -> bool:
        """Adds to `sleeps`, and returns `is_mine()` at once."""
        return self._sleep(seconds)

    def flush(self) -> None:
        """Sets `flushed`, or raises like a real shard."""
        self._flush()


class FakeAsyncShard(BaseFakeShard, AsyncShard):
    """A `roster.AsyncShard` without a server. `BaseFakeShard` has its arguments and attributes."""

    async def sleep(self, seconds: float) -> bool:
        """Lets other tasks run, adds to `sleeps`, and returns `is_mine()`."""
        await asyncio.sleep(0)
        return self._sleep(seconds)

    async def wait_for[T](self, awaitable: Awaitable[T]) -> T:
        """Really waits, until `awaitable` has ended or the shard is revoked, lost or finished."""
        stopped: futures.Future[None] = futures.Future()
        self._waits.add(stopped)
        try:
            in_loop = asyncio.wrap_future(stopped)
            return await await_until_stopped(self, awaitable, in_loop, contextlib.nullcontext())
        finally:
            self._waits.discard(stopped)

    async def flush(self) -> None:
        """Lets other tasks run. Then it sets `flushed`, or raises like a real shard."""
        await asyncio.sleep(0)
        self._flush()


class FakeWorker:
    """Has the `hold` of a `roster.Worker`, for unit tests of a request handler or a job.

    Args:
        shards: The shards that it owns: a `FakeShard` for `with`, a `FakeAsyncShard` for
            `async with`.
    """

    def __init__(self, *shards: BaseFakeShard) -> None:
        self._shards = {shard.id: shard for shard in shards}

    def hold(self, shard_id: str, owner_epoch: int | None = None) -> Hold:
        """Gives the fake shard to the block.

        Raises:
            NotOwnerError: At the start of the block, if the worker has no such shard under that
                epoch, or the shard is revoked, lost or finished.
        """
        return _FakeHold(shard_id, self._shards.get(shard_id), owner_epoch)


class _FakeHold(Hold):
    def __init__(self, shard_id: str, shard: BaseFakeShard | None, owner_epoch: int | None) -> None:
        self.shard_id = shard_id
        self.shard = shard
        self.owner_epoch = owner_epoch

    def __enter__(self) -> Shard:
        return cast(Shard, self.begin(FakeShard))

    async def __aenter__(self) -> AsyncShard:
        return cast(AsyncShard, self.begin(FakeAsyncShard))

    def __exit__(self, *_: object) -> None:
        """A fake shard has no release that could wait for the hold."""

    def begin(self, expected: type[BaseFakeShard]) -> BaseFakeShard:
        shard = self.shard
        if shard is None:
            raise NotOwnerError(f"{self.shard_id} is not assigned to this worker")
        if not isinstance(shard, expected):
            raise TypeError(f"this kind of block needs a {expected.__name__} for {shard.id}")
        check_owner_epoch(shard.id, shard.owner_epoch, self.owner_epoch)
        if not shard.is_mine():
            raise NotOwnerError(f"{shard.id} is revoked, lost or finished")
        return shard


class Throwaway:
    """Starts `rosterd --throwaway`, which ends with `close`, a `with` block or this process.

    Args:
        rosterd: The program. The default is `$ROSTERD`, or else `rosterd` on the `PATH`.
    """

    client: Client
    """A client of this node."""
    workers: str
    """The address of its port for workers."""
    admin: str
    """The address of its admin port."""
    kafka: str
    """The address of its port for Kafka clients."""

    def __init__(self, rosterd: str | os.PathLike[str] | None = None) -> None:
        program = rosterd or os.environ.get("ROSTERD") or "rosterd"
        # The node exits when its standard input is closed, so it cannot outlive this process.
        self._process, write_end = _forks.start_process([program, "--throwaway"])
        self._resources = contextlib.ExitStack()
        self._resources.callback(_forks.close_input, write_end)
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        if not line:
            self._resources.close()
            self._process.communicate()
            raise RuntimeError(f"{program} exited with status {self._process.returncode}")
        addresses = json.loads(line)
        self.workers = addresses["workers"]
        self.admin = addresses["admin"]
        self.kafka = addresses["kafka"]
        self.client = Client(self.workers)

    def expire(self, member_id: str) -> None:
        """Ends a member's session now, without regard to its lease.

        Args:
            member_id: The value of `roster.Owner.member_id`.
        """
        self.client.call("POST", f"/v1/expire/{member_id}")

    def close(self) -> None:
        """Stops the node, and waits until it has exited. A second call does nothing."""
        self._resources.close()
        with self._process:
            self._process.terminate()

    def __enter__(self) -> Throwaway:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
