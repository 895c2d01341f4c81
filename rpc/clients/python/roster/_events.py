"""Logs a worker's events, and runs the application's callbacks outside the heartbeat's thread."""

import asyncio
import dataclasses
import inspect
import queue
from collections.abc import Callable, Collection
from typing import Any

from ._log_queue import queued_log
from ._runtime import log, spawn, without_exit
from ._slow_calls import SlowCalls
from ._warmup import IncomingShard

ShardsCallback = Callable[[list[str]], object]
WarmupCallback = Callable[[IncomingShard], object]
MAX_LOGGED_SHARDS = 20


@dataclasses.dataclass
class Events:
    on_assigned: ShardsCallback | None
    on_revoked: ShardsCallback | None
    on_leader_lost: Callable[[], object] | None
    on_lease_expired: ShardsCallback | None
    prepare: WarmupCallback | None
    discard: WarmupCallback | None
    unload: Callable[[str, int], object] | None
    loop: asyncio.AbstractEventLoop | None = None  # for `async def` callbacks
    pending: queue.SimpleQueue[Callable[[], None] | None] = dataclasses.field(
        default_factory=queue.SimpleQueue
    )
    slow_calls: SlowCalls = dataclasses.field(default_factory=SlowCalls)

    def assigned(self, shards: list[str]) -> None:
        if shards:
            queued_log.info("assigned: %s", summary(shards))
            self.pending.put(lambda: self.notify(self.on_assigned, sorted(shards)))

    def revoked(self, owner_epochs: dict[str, int]) -> None:
        if owner_epochs:
            queued_log.info("revoked: %s", summary(owner_epochs))
            self.pending.put(lambda: self.call_for_revoked(owner_epochs))

    def call_for_revoked(self, owner_epochs: dict[str, int]) -> None:
        self.notify(self.on_revoked, sorted(owner_epochs))
        for shard_id, owner_epoch in owner_epochs.items():
            self.notify(self.unload, shard_id, owner_epoch)

    def stalled(self, shards: list[str], stall_threshold_ms: int) -> None:
        if shards:
            queued_log.warning(
                "stalled for more than %d ms: %s", stall_threshold_ms, summary(shards)
            )

    def leader_lost(self) -> None:
        queued_log.warning("lost the leader; work pauses unless the lease is renewed in time")
        self.pending.put(lambda: self.notify(self.on_leader_lost))

    def lease_expired(self, shards: list[str]) -> None:
        # It must not wait for a slow callback.
        spawn("lease-expired", lambda: self.call(self.on_lease_expired, sorted(shards)))
        queued_log.error("the lease has expired, but work still runs on %s", summary(shards))

    def dispatch(self) -> None:
        """Runs the callbacks in order, until close()."""
        while callback := self.pending.get():
            callback()

    def close(self) -> None:
        self.pending.put(None)

    def notify(self, callback: Callable[..., object] | None, *arguments: object) -> None:
        """Like call(), for the callbacks that run in order."""
        with self.slow_calls.watch(f"the callback {callback!r}"):
            self.call(callback, *arguments)

    def call(self, callback: Callable[..., object] | None, *arguments: object) -> None:
        """Runs an optional callback, and logs its error."""
        if callback is None:
            return
        try:
            self.result_of(callback, *arguments)
        except BaseException:
            log.exception("the callback %r failed", callback)

    def result_of(self, function: Callable[..., object], *arguments: object) -> Any:
        """Calls a function of the application, and waits for it if it is an `async def`."""
        result = function(*arguments)
        if not inspect.iscoroutine(result):
            return result
        if self.loop:
            guarded = without_exit(lambda: result)
            return asyncio.run_coroutine_threadsafe(guarded, self.loop).result()
        return asyncio.run(result)


def summary(shards: Collection[str]) -> str:
    """Formats shard ids for the log."""
    text = ", ".join(sorted(shards)[:MAX_LOGGED_SHARDS])
    if len(shards) > MAX_LOGGED_SHARDS:
        text += f" and {len(shards) - MAX_LOGGED_SHARDS} more"
    return text
