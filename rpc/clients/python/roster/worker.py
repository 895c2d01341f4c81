"""The worker: successive memberships in a group, from start to shutdown."""

from __future__ import annotations

import asyncio
import dataclasses
import threading
from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from typing import Literal

from . import signals
from .client import Client, name_list
from .events import Events, ShardsCallback, WarmupCallback
from .execution import is_async, spawn
from .member import BACKOFF_S, Member
from .shard import AsyncShard, BaseShard, Shard
from .transport import log
from .watchdog import now

State = Literal["joining", "active", "paused", "leaving", "stopped", "failed"]


@dataclasses.dataclass(frozen=True)
class Status:
    """`healthy` means that the state is "active": the worker has a lease, with or without shards.

    `ready` means that it has joined, and its work has not failed or has succeeded once.
    `last_error` is the latest error of a heartbeat or of the work. It is kept after recovery.
    """

    healthy: bool
    ready: bool
    state: State
    last_error: BaseException | None


class Worker:
    """Calls `work(shard)` for each shard that this process owns: in a thread, or in a task if it is
    an `async def`. Start it once, with run(), `with` or `async with`.

    `work` must return soon after `shard.is_mine()` has become false. If it still runs when the
    lease ends, THE PROCESS IS KILLED. If it returns or raises while the shard stays here, it is
    called again.

    `name` to `start` are the fields for joining (workers.md). The shards wait `back_ms` for the
    next worker of the same `name`. After stop(), it keeps working for up to `drain_ms` while the
    cluster moves its shards. With `capacity` 0 it gets only pinned shards.

    `prepare(incoming)` loads a shard's state before it moves here, and the move waits up to
    `prepare_ms` for it. An error is logged, and counts as ready. `discard(incoming)` follows if the
    shard is not assigned after all. Both may be `async def`, and never overlap with the shard's
    work. A shard without a live owner is assigned without `prepare`.

    The callbacks are notifications, and neither work nor handovers wait for them. They run on
    another thread, or on the event loop if they are `async def`.

    on_assigned(ids)        Shards were assigned.
    on_revoked(ids)         Shards were revoked, and their work has stopped.
    on_leader_lost()        Heartbeats reach no leader. It is called once per outage.
    on_lease_expired(ids)   REPLACES THE KILL. Work on these shards still runs, and may now also run
                            on another worker. Use it only if all writes are fenced.
    """

    def __init__(
        self,
        client: Client,
        group: str,
        topics: Iterable[str],
        work: Callable[[Shard], object] | Callable[[AsyncShard], Awaitable[object]],
        *,
        name: str | None = None,
        address: str | None = None,
        rack: str | None = None,
        capacity: int | None = None,
        session_ms: int | None = None,
        release_ms: int | None = None,
        start: Literal["earliest", "latest"] | None = None,
        back_ms: int = 0,
        drain_ms: int = 0,
        prepare: WarmupCallback | None = None,
        discard: WarmupCallback | None = None,
        prepare_ms: int = 60000,
        on_assigned: ShardsCallback | None = None,
        on_revoked: ShardsCallback | None = None,
        on_leader_lost: Callable[[], object] | None = None,
        on_lease_expired: ShardsCallback | None = None,
    ) -> None:
        fields = {
            "topics": name_list(topics),
            "name": name,
            "address": address,
            "rack": rack,
            "capacity": capacity,
            "session_ms": session_ms,
            "release_ms": release_ms,
            "start": start,
            "prepare_ms": prepare_ms if prepare else None,
        }
        fields = {key: value for key, value in fields.items() if value is not None}
        self._events = events = Events(
            on_assigned, on_revoked, on_leader_lost, on_lease_expired, prepare, discard
        )
        self._new_member = partial(Member, client._transport, group, fields, work, back_ms, events)
        self._member, self._stopping = self._new_member(), threading.Event()
        self._is_async, self._drain_ms = is_async(work), drain_ms
        self._error: Exception | None = None
        self._thread = threading.Thread(target=self._run, name="roster", daemon=True)

    def run(self) -> None:
        """Works until SIGTERM, SIGINT or stop(). Other threads than the main one use `with`."""
        with signals.handled_by(self.stop), self:
            while self._thread.is_alive():
                self._thread.join(0.5)  # A signal that another thread gets does not wake this one.

    def stop(self) -> None:
        """Begins to hand all shards over and to leave. It does not wait."""
        if not self._stopping.is_set():  # A signal handler may interrupt this method.
            self._stopping.set()
            self._member.drain(self._drain_ms)

    def shard(self, shard_id: str, owner_epoch: int) -> BaseShard | None:
        """Returns the shard if its work runs here under that epoch. Otherwise reject the call."""
        execution = self._member.running.get(shard_id)
        if execution and execution.shard.owner_epoch == owner_epoch and execution.shard._may_run():
            execution.shard._is_routed = True
            return execution.shard
        return None

    def shards(self) -> list[str]:
        """Returns the sorted ids of the shards on which this process may work now."""
        member = self._member
        with member.changed:
            return sorted(shard.id for shard in member.shards.values() if shard._may_run())

    def status(self) -> Status:
        """For health checks. It does not block."""
        member, error = self._member, self._error or self._events.last_error
        state: State
        if self._error:
            state = "failed"
        elif not self._thread.is_alive():
            state = "stopped"
        elif member.is_leaving:
            state = "leaving"
        elif not member.acked_seq:
            state = "joining"
        else:
            state = "active" if now() < member.stop_at else "paused"
        events = self._events
        is_ready = events.has_joined and (events.has_succeeded or not events.has_failed)
        return Status(state == "active", is_ready, state, error)

    def __enter__(self) -> Worker:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        """Hands the shards over. Raises the error that has ended the worker, if any."""
        self.stop()
        self._thread.join()
        if self._error:
            raise self._error

    async def __aenter__(self) -> Worker:
        self._events.loop = asyncio.get_running_loop()
        return self.__enter__()

    async def __aexit__(self, *_: object) -> None:
        self.stop()
        await asyncio.to_thread(self.__exit__)

    def _run(self) -> None:
        if self._is_async and not self._events.loop:
            asyncio.run(self._run_with_own_loop())
        else:
            self._run_sessions()

    async def _run_with_own_loop(self) -> None:
        loop = self._events.loop = asyncio.get_running_loop()
        ended = asyncio.Event()

        def run() -> None:
            try:
                self._run_sessions()
            finally:
                loop.call_soon_threadsafe(ended.set)

        spawn("sessions", run)  # Unlike a thread of to_thread(), it does not block an exit.
        await ended.wait()

    def _run_sessions(self) -> None:
        callbacks = spawn("callbacks", self._events.dispatch)
        try:
            has_joined = False
            while not self._stopping.is_set():
                self._member.run_session(has_joined, self._events.loop if self._is_async else None)
                self._member, has_joined = self._new_member(), True
                self._stopping.wait(BACKOFF_S)
        except Exception as error:
            log.error("the worker stopped: %s", error)
            self._error = error
        self._events.close()
        callbacks.join()
