"""Finds and kills the processes that a worker has started. Without Linux's /proc it finds none.

After a crash, the worker's descendants have another parent, and they may have their own process
group and environment. They are therefore tagged with a random soft RLIMIT_LOCKS: Linux does not
enforce that limit (getrlimit(2)), and preserves it across fork and exec.
"""

from __future__ import annotations

import contextlib
import multiprocessing
import os
import resource
import secrets
import signal
import sys
import threading
import time
from collections.abc import Iterable
from pathlib import Path

RLIMIT_LOCKS = 10
UNTAGGED = resource.RLIM_INFINITY
POLL_S = 0.002
tags: dict[int, int] = {}  # by pid, since a fork that runs a worker needs its own tag


def get_tag(pid: int) -> int | None:
    if sys.platform == "linux":
        with contextlib.suppress(OSError):
            return resource.prlimit(pid, RLIMIT_LOCKS)[0]
    return None


def set_tag(pid: int, tag: int) -> None:
    if sys.platform == "linux":
        with contextlib.suppress(OSError, ValueError):
            resource.prlimit(pid, RLIMIT_LOCKS, (tag, resource.RLIM_INFINITY))


def tag_descendants() -> int:
    """Tags future descendants and existing process pools. Returns the tag."""
    inherited = get_tag(os.getpid())
    tag = tags.setdefault(os.getpid(), 2 ** 62 + secrets.randbits(61))
    set_tag(os.getpid(), tag)
    for child in multiprocessing.active_children():
        if child.pid and get_tag(child.pid) == inherited:
            set_tag(child.pid, tag)
    return tag


def kill_tagged(tag: int) -> None:
    """Kills all other processes with the tag, and waits until they have exited."""
    while found := [pid for pid in list_ids("/proc")
                    if pid != os.getpid() and get_tag(pid) == tag and is_alive(pid)]:
        kill(found)


def of_thread() -> list[int]:
    """Returns the children of the calling thread, except those that all threads use."""
    return [pid for pid in map(int, read("/proc/thread-self/children").split())
            if not is_shared(pid)]


def kill_trees(roots: Iterable[int]) -> list[int]:
    """Kills the processes and their descendants, and waits for them. Returns their pids."""
    pending = list(filter(is_alive, roots))
    found = []
    while pending:
        found.append(pid := pending.pop())
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGSTOP)  # It must not fork after its children are listed.
        for thread in list_ids(f"/proc/{pid}/task"):
            pending += map(int, read(f"/proc/{pid}/task/{thread}/children").split())
    kill(found)
    return found


def is_shared(pid: int) -> bool:
    """The standard library starts these on demand, in any thread, for the use of all threads."""
    command = read(f"/proc/{pid}/cmdline")
    if b"multiprocessing.resource_tracker" in command or b"multiprocessing.forkserver" in command:
        return True
    return any(pid in getattr(thread, "processes", ()) for thread in threading.enumerate()
               if type(thread).__module__ == "concurrent.futures.process")


def kill(pids: list[int]) -> None:
    for pid in pids:
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    while any(map(is_alive, pids)):
        time.sleep(POLL_S)


def is_alive(pid: int) -> bool:
    return read(f"/proc/{pid}/stat").rpartition(b") ")[2][:1] not in (b"", b"Z", b"X")


def start_time(pid: int) -> bytes:
    """Returns an opaque value, which is empty if there is no such process."""
    return b"".join(read(f"/proc/{pid}/stat").rpartition(b") ")[2].split()[19:20])


def list_ids(folder: str) -> Iterable[int]:
    try:
        return map(int, filter(str.isdigit, os.listdir(folder)))
    except OSError:
        return ()


def read(path: str) -> bytes:
    try:
        return Path(path).read_bytes()
    except OSError:
        return b""
