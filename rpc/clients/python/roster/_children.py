"""Finds and kills the descendants of a crashed worker. Without Linux's /proc it finds none.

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
import time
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
    tag = tags.setdefault(os.getpid(), 2**62 + secrets.randbits(61))
    set_tag(os.getpid(), tag)
    for child in multiprocessing.active_children():
        if child.pid and get_tag(child.pid) == inherited:
            set_tag(child.pid, tag)
    return tag


def kill_tagged(tag: int) -> None:
    """Kills all other processes with the tag, and waits until they have exited."""
    # A process may fork before it is killed, so search until none is left.
    while pids := find_tagged(tag):
        kill(pids)


def find_tagged(tag: int) -> list[int]:
    others = (pid for pid in list_pids() if pid != os.getpid())
    return [pid for pid in others if get_tag(pid) == tag and is_alive(pid)]


def kill(pids: list[int]) -> None:
    for pid in pids:
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    while any(map(is_alive, pids)):
        time.sleep(POLL_S)


def is_alive(pid: int) -> bool:
    try:
        stat = Path(f"/proc/{pid}/stat").read_bytes()
    except OSError:
        return False
    # The state follows the command, which is in parentheses. Z and X have exited: see proc(5).
    state = stat.rpartition(b") ")[2][:1]
    return state not in (b"", b"Z", b"X")


def list_pids() -> list[int]:
    try:
        return [int(name) for name in os.listdir("/proc") if name.isdigit()]
    except OSError:
        return []
