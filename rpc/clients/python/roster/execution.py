"""One call of the work function, in a thread or in an asyncio task."""

from __future__ import annotations

import asyncio
import inspect
import os
import re
import sys
import threading
import traceback
from collections.abc import Callable
from types import FrameType
from typing import TYPE_CHECKING, Any

from . import signals
from .shard import BaseShard
from .watchdog import now

if TYPE_CHECKING:
    from .member import Member

Frames = list[tuple[FrameType, int]]
LIBRARY_PATHS = ("<frozen ", *(os.path.dirname(p) + os.sep for p in (inspect.__file__, __file__)))


class Execution:
    """Starts the work, and calls member.work_ended() when it has ended."""

    def __init__(self, member: Member, shard: BaseShard) -> None:
        self.member, self.shard = member, shard
        self.started_at = self.permitted_at = now()  # The monitor advances permitted_at.
        self.is_overdue = False
        self.stalled_since, self.located_at, self.location = 0.0, 0.0, ""  # of the latest stall
        self.thread_id = 0
        self.greenlet: object = None  # Under gevent, the thread is a greenlet.
        self.task: asyncio.Task[None] | None = None
        shard._reset_activity()
        if member.loop:
            member.loop.call_soon_threadsafe(self.start_task)
        else:
            spawn(shard.id, self.run_thread)

    def run_thread(self) -> None:
        signals.is_in_work.set(True)
        self.thread_id, failure = threading.get_ident(), None
        if getcurrent := getattr(sys.modules.get("gevent"), "getcurrent", None):
            self.greenlet = getcurrent()
        try:
            with self.member.changed:  # Busy work would delay the start of the other threads.
                pass
            if self.shard._may_run() and inspect.iscoroutine(call := self.member.work(self.shard)):
                call.close()
                raise TypeError(
                    "the work function returned a coroutine; pass the `async def` "
                    "itself, or a functools.partial of it"
                )
        except BaseException as error:
            failure = error
        self.member.work_ended(self.shard, failure)

    def start_task(self) -> None:
        self.thread_id = threading.get_ident()
        self.task = asyncio.create_task(self.run_task(), name=f"roster-{self.shard.id}")
        self.task.add_done_callback(self.end_task)

    def end_task(self, task: asyncio.Task[None]) -> None:
        self.member.work_ended(self.shard, None if task.cancelled() else task.exception())

    async def run_task(self) -> None:
        signals.is_in_work.set(True)
        try:
            if self.shard._may_run():
                await self.member.work(self.shard)
        except SystemExit as error:  # It would stop the event loop, with the work on all shards.
            raise RuntimeError(f"the work called sys.exit({error.code!r})") from error

    def frames(self, threads: dict[int, FrameType], is_loop_blocked: bool = False) -> Frames:
        """Returns the stack of the work, outermost frame first. Any thread may call it."""
        awaited: Any = self.task and self.task.get_coro()
        if not awaited or getattr(awaited, "cr_running", False) or is_loop_blocked:
            top = getattr(self.greenlet, "gr_frame", None) or threads.get(self.thread_id)
            return list(traceback.walk_stack(top))[::-1] if top else []
        frames = []
        while frame := getattr(awaited, "cr_frame", None):
            frames.append((frame, frame.f_lineno))
            awaited = awaited.cr_await
        return frames

    def stack(self) -> str:
        frames = self.frames(sys._current_frames())
        return "".join(traceback.StackSummary.extract(iter(frames)).format()).rstrip()

    def locate(self, threads: dict[int, FrameType], is_loop_blocked: bool) -> str:
        """Names the innermost frame that is in the work's package, or in no installed one."""
        work = getattr(self.member.work, "func", self.member.work)  # of a functools.partial
        package = str(getattr(work, "__module__", "")).partition(".")[0]
        for frame, line in reversed(self.frames(threads, is_loop_blocked)):
            path, module = frame.f_code.co_filename, str(frame.f_globals.get("__name__"))
            is_library = path.startswith(LIBRARY_PATHS) or re.search("(site|dist)-packages", path)
            if not is_library or module.partition(".")[0] == package:
                text = f"{os.path.basename(path)}:{line} in {frame.f_code.co_name}"
                return text.encode(errors="replace").decode()
        return ""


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
