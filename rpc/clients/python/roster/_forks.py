"""Keeps the library working in a program that forks, as multiprocessing and Gunicorn do.

A fork copies all descriptors and locks, but only the thread that forks. Unlike a subprocess it
runs no exec(), so close-on-exec closes nothing. A pipe whose write end stays open in a fork never
reaches its end, and whoever waits for that end waits as long as the fork lives.
"""

import os
import subprocess
import threading
import weakref
from collections.abc import Callable, Mapping, Sequence
from typing import Any

# A fork waits for this lock. It is reentrant because gevent's Popen itself forks.
lock = threading.RLock()
write_ends: set[int] = set()
resets: weakref.WeakKeyDictionary[Any, Callable[[Any], object]] = weakref.WeakKeyDictionary()


def start_process(
    command: Sequence[str | os.PathLike[str]],
    *,
    env: Mapping[str, str] | None = None,
    start_new_session: bool = False,
) -> tuple[subprocess.Popen[bytes], int]:
    """Starts a process whose input ends with close_input(), or when this process ends.

    Returns the process, whose output is a pipe, and the write end of its input. Unlike a file
    object, that bare descriptor is not closed before this process has ended.
    """
    # Popen opens two more pipes: one for the output, and one whose end tells it that exec() has
    # succeeded. It has closed its write ends of both when it returns.
    with lock:
        reading, writing = os.pipe()
        write_ends.add(writing)
        try:
            process = subprocess.Popen(
                command,
                stdin=reading,
                stdout=subprocess.PIPE,
                env=env,
                start_new_session=start_new_session,
            )
        except BaseException:
            close_input(writing)
            raise
        finally:
            os.close(reading)
    return process, writing


def close_input(write_end: int) -> None:
    """Does nothing in a fork, which has closed it already."""
    with lock:
        if write_end in write_ends:
            write_ends.remove(write_end)
            os.close(write_end)


def reset_in_forks[T](instance: T, reset: Callable[[T], object]) -> None:
    """Calls `reset(instance)` in each fork, while the instance exists. It must not block."""
    with lock:
        resets[instance] = reset


def after_fork_in_child() -> None:
    lock.release()
    while write_ends:
        os.close(write_ends.pop())
    for instance, reset in list(resets.items()):
        reset(instance)


os.register_at_fork(
    before=lock.acquire, after_in_parent=lock.release, after_in_child=after_fork_in_child
)
