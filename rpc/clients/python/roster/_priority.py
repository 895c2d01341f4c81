"""Gives heartbeats priority over CPU-bound work.

The GIL has no priorities. After each system call, the heartbeat's thread competes with all busy
threads, so with dozens of them one request takes seconds. Work therefore pauses in is_mine() while
a heartbeat is being sent or its response is due. The pause is proportional to the CPU time that the
thread has used, so I/O-bound work keeps its pace while a node is slow.
"""

import threading
import time

from . import _forks
from ._runtime import now

ROUND_TRIP_S = 0.02


class Priority:
    def __init__(self) -> None:
        self.due_at = 0.0  # From then on, the heartbeat needs the GIL.
        self.sent = threading.Condition()
        self.thread = threading.local()
        _forks.reset_in_forks(self, Priority.replace_lock)

    def replace_lock(self) -> None:
        """A fork may have inherited it while it was held."""
        self.sent = threading.Condition()

    def claim(self) -> None:
        self.due_at = 0

    def release(self, long_poll_s: float) -> None:
        with self.sent:
            self.due_at = now() + long_poll_s + ROUND_TRIP_S
            self.sent.notify_all()

    def yield_to_heartbeat(self, threads: int, stop_at: float) -> None:
        cpu_s = time.thread_time()
        used_s = cpu_s - getattr(self.thread, "cpu_s", cpu_s)
        self.thread.cpu_s = cpu_s
        if now() < self.due_at:
            return

        # Together, the threads leave the GIL free for about half of the time.
        pause_s = 2 * used_s * (threads - 1)
        with self.sent:
            if now() >= self.due_at:
                self.sent.wait(min(pause_s, stop_at - now()))
