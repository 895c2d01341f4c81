"""One call of the work function, in a thread or in an asyncio task."""

from __future__ import annotations

import asyncio
import inspect
import sys
import threading
import traceback
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from . import signals
from .shard import BaseShard
from .watchdog import now

if TYPE_CHECKING:
    from .member import Member


class Execution:
    """Starts the work, and calls member.work_ended() when it has ended."""

    def __init__(self, member: Member, shard: BaseShard) -> None:
        self.member, self.shard = member, shard
        self.started_at = self.permitted_at = now()  # The monitor advances permitted_at.
        self.is_overdue = False
        self.thread: threading.Thread | None = None
        self.task: asyncio.Task[None] | None = None
        if member.loop:
            member.loop.call_soon_threadsafe(self.start_task)
        else:
            self.thread = spawn(shard.id, self.run_thread)

    def run_thread(self) -> None:
        signals.is_in_work.set(True)
        failure = None
        try:
            with self.member.changed:  # Busy work would delay the start of the other threads.
                pass
            if self.shard.is_mine() and inspect.iscoroutine(call := self.member.work(self.shard)):
                call.close()
                raise TypeError(
                    "the work function returned a coroutine; pass the `async def` "
                    "itself, or a functools.partial of it"
                )
        except BaseException as error:
            failure = error
        self.member.work_ended(self.shard, failure)

    def start_task(self) -> None:
        self.task = asyncio.create_task(self.run_task(), name=f"roster-{self.shard.id}")
        self.task.add_done_callback(self.end_task)

    def end_task(self, task: asyncio.Task[None]) -> None:
        self.member.work_ended(self.shard, None if task.cancelled() else task.exception())

    async def run_task(self) -> None:
        signals.is_in_work.set(True)
        try:
            if self.shard.is_mine():
                await self.member.work(self.shard)
        except SystemExit as error:  # It would stop the event loop, with the work on all shards.
            raise RuntimeError(f"the work called sys.exit({error.code!r})") from error

    def stack(self) -> str:
        """Formats the current stack of the work. Any thread may call it."""
        stacks = {
            ident: list(traceback.walk_stack(frame))[::-1]
            for ident, frame in sys._current_frames().items()
        }
        frames = stacks.get(self.thread.ident or 0, []) if self.thread else []
        awaited: Any = self.task and self.task.get_coro()
        while frame := getattr(awaited, "cr_frame", None):
            frames.append((frame, frame.f_lineno))
            awaited = awaited.cr_await
        if self.task and frames:  # A task that blocks its event loop is on that thread's stack.
            frames = next((stack for stack in stacks.values() if frames[0] in stack), frames)
        return "".join(traceback.StackSummary.extract(iter(frames)).format()).rstrip()


def is_async(function: Any) -> bool:
    return any(
        map(
            inspect.iscoroutinefunction,
            (function, inspect.unwrap(function), type(function).__call__),
        )
    )


def spawn(name: str, task: Callable[[], object]) -> threading.Thread:
    thread = threading.Thread(target=task, name=f"roster-{name}", daemon=True)
    thread.start()
    return thread
