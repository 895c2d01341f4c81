"""Routes calls to the owners of shards."""

import asyncio
import struct
import threading
import time
from collections.abc import Awaitable, Callable

from . import _forks
from ._errors import NotOwnerError, RequestError
from ._runtime import log, spawn
lazy from ._client import Client, Owner

RETRY_INTERVAL_S = 0.02
WATCH_BACKOFF_S = 1


class Router:
    """Sends calls to the owners of shards. Get one from `Client.router`.

    It caches the owners with a watch, until `close` or the end of a `with` block. Threads and tasks
    may share it. In a fork, its first call starts a new watch.
    """

    def __init__(self, client: Client, group: str) -> None:
        self._client = client
        self._group = group
        self._owners: dict[str, Owner] = {}
        self._error: RequestError | None = None
        self._closed = threading.Event()
        self._watching = threading.Lock()  # It is held for good by whoever starts the watch.
        self._ensure_watch()
        _forks.reset_in_forks(self, Router._forget_watch)

    def call[T](self, shard_id: str, send: Callable[[Owner], T], *, timeout: float = 10) -> T:
        """Calls a shard's owner. Retries while there is none, or `send` raises `NotOwnerError`.

        Args:
            shard_id: The topic and the name, as in `"bots/alice"`.
            send: Makes the call, with a client that neither retries nor follows redirects. Its
                other exceptions are not retried, since the call may have had an effect.
            timeout: For how many seconds to retry. It does not interrupt `send`.

        Returns:
            The result of `send`.

        Raises:
            NotOwnerError: The timeout has passed, or the router is closed.
        """
        deadline = time.monotonic() + timeout
        rejection = None
        while True:
            if owner := self._owner(shard_id):
                try:
                    return send(owner)
                except NotOwnerError as error:
                    rejection = error
            self._check_deadline(shard_id, deadline, rejection)
            time.sleep(RETRY_INTERVAL_S)

    async def call_async[T](
        self, shard_id: str, send: Callable[[Owner], Awaitable[T]], *, timeout: float = 10
    ) -> T:
        """Like `call`, for a `send` that is an `async def`."""
        deadline = time.monotonic() + timeout
        rejection = None
        while True:
            if owner := self._owner(shard_id):
                try:
                    return await send(owner)
                except NotOwnerError as error:
                    rejection = error
            self._check_deadline(shard_id, deadline, rejection)
            await asyncio.sleep(RETRY_INTERVAL_S)

    def close(self) -> None:
        """Ends the watch, and the retries of all calls."""
        self._closed.set()

    def __enter__(self) -> Router:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _owner(self, shard_id: str) -> Owner | None:
        if self._closed.is_set():
            return None
        self._ensure_watch()
        return self._owners.get(shard_id)

    def _ensure_watch(self) -> None:
        if self._watching.acquire(blocking=False):
            spawn("router", self._watch)

    def _forget_watch(self) -> None:
        """A fork lacks the thread of the watch, which may have held the lock of `_closed`."""
        self._watching = threading.Lock()
        if not self._closed.is_set():
            self._closed = threading.Event()

    def _check_deadline(self, shard_id: str, deadline: float, rejection: Exception | None) -> None:
        if self._closed.is_set() or time.monotonic() >= deadline:
            # A failing watch explains an outdated owner, so it is the more useful cause.
            cause = self._error or rejection
            raise NotOwnerError(f"no owner of {shard_id} accepted the call") from cause

    def _watch(self) -> None:
        while not self._closed.is_set():
            try:
                for owners in self._client.watch(self._group, self._closed):
                    self._owners = owners
                    self._error = None
            except RequestError as error:
                log.warning("the watch of the group %s was rejected: %s", self._group, error)
                self._error = error
                self._closed.wait(WATCH_BACKOFF_S)


def shard_for(topic: str, key: str | bytes, shard_count: int) -> str:
    """Returns the id of the numbered shard for a key, as Kafka's Java producer chooses it.

    Args:
        topic: A numbered topic.
        key: What to hash. A string is encoded as UTF-8.
        shard_count: The topic's number of shards.
    """
    if not isinstance(key, (str, bytes)):
        raise TypeError(f"key must be a str or bytes, not {type(key).__name__}")
    if shard_count < 1:
        raise ValueError(f"shard_count must be positive, not {shard_count}")
    data = key.encode() if isinstance(key, str) else key
    return f"{topic}/{(murmur2(data) & 0x7FFFFFFF) % shard_count}"


def murmur2(data: bytes) -> int:
    """The 32-bit MurmurHash2, with Kafka's seed."""

    def multiply(value: int) -> int:
        return value * 0x5BD1E995 & 0xFFFFFFFF

    state = 0x9747B28C ^ len(data)
    tail = len(data) - len(data) % 4
    for (word,) in struct.iter_unpack("<I", data[:tail]):
        word = multiply(word)
        state = multiply(state) ^ multiply(word ^ (word >> 24))
    if data[tail:]:
        state = multiply(state ^ int.from_bytes(data[tail:], "little"))
    state = multiply(state ^ (state >> 13))
    return state ^ (state >> 15)
