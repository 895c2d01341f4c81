"""The silence of each task of an `async def` work, so that one that sleeps hides no other."""

import asyncio
import contextlib
import contextvars
import dataclasses
from collections.abc import Callable, Iterable, Iterator
from types import FrameType
from typing import Any

from ._runtime import now

Frames = list[tuple[FrameType, int]]
# The coroutines in which a task waits for others, and how to find those in their variables.
JOINS: dict[tuple[object, str], Callable[[Any], Iterable[object]]] = {
    ("asyncio.tasks", "_wait"): lambda variables: variables["fs"],
    ("asyncio.taskgroups", "_aexit"): lambda variables: variables["self"]._tasks,
    ("anyio._backends._asyncio", "__aexit__"): lambda variables: variables["self"]._tasks,
}
current: contextvars.ContextVar[Callers | None] = contextvars.ContextVar("roster.callers")


@dataclasses.dataclass
class Caller:
    task: asyncio.Task[Any]
    active_at: float = 0
    called_at: float = 0  # when it, or a task that waits for it, last called the shard
    is_waiting: bool = False  # in a method of the shard


class Callers:
    """The work's task, and those of its descendants that have called the shard."""

    def __init__(self) -> None:
        self.by_task: dict[asyncio.Task[Any], Caller] = {}
        # What they waited for at the last look, if that has not called the shard.
        self.joined: dict[asyncio.Future[Any], Caller] = {}
        self.all_active_at = 0.0

    def begin(self) -> None:
        """Call it in the work's task, whose descendants inherit its context."""
        current.set(self)
        self.find_caller()

    def find_caller(self) -> Caller | None:
        """Returns None outside the work's tasks, as in a thread or a request handler."""
        if current.get(None) is not self:
            return None
        try:
            task = asyncio.current_task()
        except RuntimeError:
            return None
        if task is None:
            return None
        if task not in self.by_task:
            self.by_task[task] = Caller(task)
            task.add_done_callback(self.by_task.pop)
        return self.by_task[task]

    def note_call(self, is_save: bool) -> None:
        """A call counts for all tasks if it is progress, the first one, or from none of them."""
        caller = self.find_caller()
        if caller:
            caller.called_at = now()
        if is_save or not self.all_active_at or not caller:
            self.all_active_at = now()

    @contextlib.contextmanager
    def waiting(self) -> Iterator[None]:
        caller = self.find_caller()
        if caller:
            caller.is_waiting = True
        try:
            yield
        finally:
            if caller:
                caller.active_at = now()
                caller.is_waiting = False

    def longest_silent(self) -> Caller | None:
        """Returns a task that is neither idle nor waits for others. Any thread may call it."""
        if len(self.by_task) < 2:
            return None  # The silence of a single task is that of the work.
        silent = []
        joined: dict[asyncio.Future[Any], Caller] = {}
        unvisited = list(self.by_task.values())
        while unvisited:
            caller = unvisited.pop()
            if caller.is_waiting:
                continue
            futures = joined_by(caller.task)
            if not futures:
                silent.append(caller)
                continue
            # What it waits for answers for the silence instead, from when that is first seen.
            caller.active_at = now()
            for future in futures:
                if future in self.by_task or future in joined:
                    continue
                if isinstance(future, asyncio.Task):
                    joined[future] = self.joined.get(future) or Caller(future, now())
                    unvisited.append(joined[future])
                else:  # It has no stack, so a stall is located in the task that waits.
                    joined[future] = self.joined.get(future) or Caller(caller.task, now())
                    silent.append(joined[future])
                # A wait with a timeout, between calls of the shard, is idle.
                joined[future].called_at = max(joined[future].called_at, caller.called_at)
        self.joined = joined
        return min(silent, key=self.silent_since, default=None)

    def silent_since(self, caller: Caller) -> float:
        return max(caller.active_at, caller.called_at, self.all_active_at)


@contextlib.contextmanager
def outside_work() -> Iterator[None]:
    """A task that is created in this block has no silence of its own."""
    token = current.set(None)
    try:
        yield
    finally:
        current.reset(token)


def joined_by(task: asyncio.Task[Any]) -> list[asyncio.Future[Any]]:
    """Returns the tasks and futures that it waits for. asyncio has no public way to tell.

    asyncio.capture_call_graph() goes the other way, from a future to its waiters. It cannot find a
    hung future that is no task, and it counts a task as waiting in the whole body of a TaskGroup.

    A wait that is not recognized has none, so the task itself counts as silent.
    """
    awaited = getattr(task, "_fut_waiter", None)
    is_gathering = hasattr(awaited, "_children")
    if is_gathering or isinstance(awaited, asyncio.Task):
        return pending_of([awaited])
    for frame, _ in awaited_frames(task.get_coro())[-1:]:
        if find_joined := JOINS.get((frame.f_globals.get("__name__"), frame.f_code.co_name)):
            # The coroutine may end meanwhile, or be that of another version.
            with contextlib.suppress(KeyError, AttributeError, TypeError):
                return pending_of(find_joined(frame.f_locals))
    return []


def pending_of(awaited: Iterable[object]) -> list[asyncio.Future[Any]]:
    """Replaces each `gather` by its children."""
    pending = []
    for each in list(awaited):  # The event loop may change it.
        if children := getattr(each, "_children", None):
            pending += pending_of(children)
        elif isinstance(each, asyncio.Future) and not each.done():
            pending.append(each)
    return pending


def awaited_frames(coroutine: Any) -> Frames:
    frames = []
    while frame := getattr(coroutine, "cr_frame", None):
        frames.append((frame, frame.f_lineno))
        coroutine = coroutine.cr_await
    return frames
