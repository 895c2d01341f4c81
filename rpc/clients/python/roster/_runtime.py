"""The clock, threads and logger that all parts of the library use."""

import logging
import math
import threading
import time
from collections.abc import Awaitable, Callable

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


async def without_exit[T](function: Callable[[], Awaitable[T]]) -> T:
    """Awaits the application's code, and converts the errors that would stop the event loop."""
    try:
        return await function()
    except SystemExit as error:
        raise RuntimeError(f"the function called sys.exit({error.code!r})") from error
    except KeyboardInterrupt as error:
        if threading.current_thread() is threading.main_thread():
            raise  # It may be Ctrl-C, which must end the program.
        raise RuntimeError("the function raised KeyboardInterrupt") from error
