"""Routes calls to the owners of shards."""

from __future__ import annotations

import asyncio
import contextlib
import struct
import threading
import time
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, TypeVar

from .execution import spawn
from .transport import Error, log

if TYPE_CHECKING:
    from .client import Client, Owner

RETRY_INTERVAL_S, WATCH_BACKOFF_S = 0.02, 1
T = TypeVar("T")


class NotOwner(Exception):
    """A call has not reached the shard's owner, and has had no effect."""


class Router:
    """Caches the owners of a group with a watch, until close(). Threads and tasks may share it."""

    def __init__(self, client: Client, group: str) -> None:
        self._owners: dict[str, Owner] = {}
        self._error: Error | None = None
        self._closed = threading.Event()
        spawn("router", lambda: self._watch(client, group))

    def call(self, shard: str, send: Callable[[Owner], T], timeout: float = 10) -> T:
        """Returns `send(owner)`. Retries while there is no owner, or `send` raises NotOwner.

        Raises NotOwner after `timeout` seconds, or after close(). It does not interrupt `send`.
        """
        deadline = time.monotonic() + timeout
        while True:
            if owner := self._owner(shard):
                with contextlib.suppress(NotOwner):
                    return send(owner)
            self._check_deadline(shard, deadline)
            time.sleep(RETRY_INTERVAL_S)

    async def call_async(
        self, shard: str, send: Callable[[Owner], Awaitable[T]], timeout: float = 10
    ) -> T:
        """Like call(), for asyncio."""
        deadline = time.monotonic() + timeout
        while True:
            if owner := self._owner(shard):
                with contextlib.suppress(NotOwner):
                    return await send(owner)
            self._check_deadline(shard, deadline)
            await asyncio.sleep(RETRY_INTERVAL_S)

    def close(self) -> None:
        self._closed.set()

    def __enter__(self) -> Router:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _owner(self, shard: str) -> Owner | None:
        return None if self._closed.is_set() else self._owners.get(shard)

    def _check_deadline(self, shard: str, deadline: float) -> None:
        if self._closed.is_set() or time.monotonic() >= deadline:
            raise NotOwner(f"no owner of {shard} accepted the call") from self._error

    def _watch(self, client: Client, group: str) -> None:
        while not self._closed.is_set():
            try:
                for owners in client.watch(group, self._closed):
                    self._owners, self._error = owners, None
            except Error as error:
                log.warning("the watch of the group %s was rejected: %s", group, error)
                self._error = error
                self._closed.wait(WATCH_BACKOFF_S)


def shard_for(topic: str, key: str | bytes, count: int) -> str:
    """Returns "topic/N", where N is the partition that Kafka's Java producer chooses for `key`."""
    if not isinstance(key, (str, bytes)):
        raise TypeError(f"key must be a str or bytes, not {type(key).__name__}")
    if count < 1:
        raise ValueError(f"count must be positive, not {count}")
    data = key.encode() if isinstance(key, str) else key
    return f"{topic}/{(murmur2(data) & 0x7FFFFFFF) % count}"


def murmur2(data: bytes) -> int:
    def multiply(value: int) -> int:
        return value * 0x5BD1E995 & 0xFFFFFFFF

    state, tail = 0x9747B28C ^ len(data), len(data) & ~3
    for (word,) in struct.iter_unpack("<I", data[:tail]):
        word = multiply(word)
        state = multiply(state) ^ multiply(word ^ word >> 24)
    if data[tail:]:
        state = multiply(state ^ int.from_bytes(data[tail:], "little"))
    state = multiply(state ^ state >> 13)
    return state ^ state >> 15
