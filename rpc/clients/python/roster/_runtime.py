"""The clock, threads and logger that all parts of the library use."""

import logging
import math
import threading
import time
from collections.abc import Callable

CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
log = logging.getLogger("roster")


def now() -> float:
    """All processes share this clock, and it runs during suspend."""
    return time.clock_gettime(CLOCK)


def to_ms(name: str, seconds: float) -> int:
    """Converts the argument `name` to the protocol's unit, or raises TypeError or ValueError."""
    if not isinstance(seconds, (int, float)):
        raise TypeError(f"{name} must be a number of seconds, not {type(seconds).__name__}")
    if not 0 <= seconds < math.inf:
        raise ValueError(f"{name} must be finite and at least 0, not {seconds}")
    return round(seconds * 1000)


def spawn(name: str, task: Callable[[], object]) -> threading.Thread:
    """Starts a thread that does not keep the process alive."""
    thread = threading.Thread(target=task, name=f"roster-{name}", daemon=True)
    thread.start()
    return thread
