"""Finds and kills the descendants of a crashed worker. Without Linux's /proc it finds none.

After a crash, the worker's descendants have another parent, and they may have their own process
group and environment. They are therefore tagged with a random soft RLIMIT_LOCKS: Linux does not
enforce that limit (getrlimit(2)), and preserves it across fork and exec.

Where that limit cannot be set, as under gVisor, the tag is RLIMIT_RSS, which has the same
properties. It is the second choice because a child that runs another library replaces it.
"""

import contextlib
import multiprocessing
import os
import resource
import secrets
import signal
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from ._log_queue import queued_log

RLIMIT_LOCKS = 10
TAG_LIMITS = RLIMIT_LOCKS, resource.RLIMIT_RSS
UNTAGGED = resource.RLIM_INFINITY
POLL_S = 0.002
STATE, PARENT = 0, 1  # fields of /proc/PID/stat, counted from the one after the command
tags: dict[int, int] = {}  # by pid, since a fork that runs a worker needs its own tag


def get_tags(pid: int) -> list[int]:
    """Returns none if the process has ended, or belongs to another user."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError):
            return [resource.prlimit(pid, limit)[0] for limit in TAG_LIMITS]
    return []


def set_tag(pid: int, tag: int) -> None:
    """Raises OSError or ValueError if neither limit can be set."""
    if sys.platform == "linux":
        preferred, fallback = TAG_LIMITS
        try:
            resource.prlimit(pid, preferred, (tag, resource.RLIM_INFINITY))
        except OSError, ValueError:
            resource.prlimit(pid, fallback, (tag, resource.RLIM_INFINITY))


def tag_descendants() -> int:
    """Tags future descendants, and the existing processes of multiprocessing. Returns the tag."""
    if os.getpid() in tags:
        return tags[os.getpid()]
    inherited = get_tags(os.getpid())
    tag = tags.setdefault(os.getpid(), 2**62 + secrets.randbits(61))
    try_to_tag(os.getpid(), tag)
    for pid in multiprocessing_pids():
        if get_tags(pid) == inherited:  # Otherwise it runs a worker itself.
            try_to_tag(pid, tag)
    return tag


def try_to_tag(pid: int, tag: int) -> None:
    try:
        set_tag(pid, tag)
    except (OSError, ValueError) as error:
        if is_alive(pid):
            queued_log.warning(
                "cannot set a resource limit of process %d (%s), so its children would survive a "
                "crash of the worker. Leave the hard RLIMIT_LOCKS or RLIMIT_RSS unlimited",
                pid,
                error,
            )


def multiprocessing_pids() -> Iterator[int]:
    """The fork server comes first, since later processes inherit its limits, and not ours."""
    server = getattr(sys.modules.get("multiprocessing.forkserver"), "_forkserver", None)
    server_pid = getattr(server, "_forkserver_pid", None)
    # After os.fork(), multiprocessing still lists the processes of the parent.
    parents = [os.getpid()]
    if server_pid and parent_of(server_pid) == os.getpid():
        parents.append(server_pid)
        yield server_pid
    for child in multiprocessing.active_children():
        if child.pid and parent_of(child.pid) in parents:
            yield child.pid


def kill_tagged(tag: int, spared: int | None = None) -> None:
    """Kills all other processes with the tag, and waits until they have exited."""
    # A process may fork before it is killed, so search until none is left.
    while pids := [pid for pid in find_tagged(tag) if pid != spared]:
        kill(pids)


def find_tagged(tag: int) -> list[int]:
    others = (pid for pid in list_pids() if pid != os.getpid())
    return [pid for pid in others if tag in get_tags(pid) and is_alive(pid)]


def kill(pids: list[int]) -> None:
    for pid in pids:
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    while any(map(is_alive, pids)):
        time.sleep(POLL_S)


def is_alive(pid: int) -> bool:
    stat = read_stat(pid)
    return bool(stat) and stat[STATE] not in (b"Z", b"X")  # These have exited: see proc(5).


def parent_of(pid: int) -> int | None:
    stat = read_stat(pid)
    return int(stat[PARENT]) if stat else None


def read_stat(pid: int) -> list[bytes]:
    try:
        stat = Path(f"/proc/{pid}/stat").read_bytes()
    except OSError:
        return []
    return stat.rpartition(b") ")[2].split()  # The command is in parentheses.


def list_pids() -> list[int]:
    try:
        return [int(name) for name in os.listdir("/proc") if name.isdigit()]
    except OSError:
        return []
