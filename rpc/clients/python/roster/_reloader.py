"""Keeps a worker out of the parent process of Flask's reloader.

With `debug=True`, that process loads the application, and then only restarts a child that loads it
again. Its worker would keep a share of the shards on the old code. When the worker starts, nothing
shows yet whether `app.run()` will reload, so a thread watches what the main thread does next.
"""

import sys
import threading
import traceback
from collections.abc import Callable

from ._runtime import log

PARENTS_FUNCTION = "restart_with_reloader"  # Werkzeug never returns from it.
FIRST_INTERVAL_S = 0.01
MAX_INTERVAL_S = 1


def leave_in_parent(leave: Callable[[], None], stopping: threading.Event) -> None:
    """Calls `leave` if this process becomes the reloader's parent before `stopping` is set."""
    interval_s = FIRST_INTERVAL_S
    while not stopping.wait(interval_s):
        if is_parent():
            log.info("this process only runs the reloader, so its worker leaves")
            leave()
            return
        interval_s = min(2 * interval_s, MAX_INTERVAL_S)


def is_parent() -> bool:
    if "werkzeug._reloader" not in sys.modules:
        return False  # Collecting the stacks is costly, and production never imports this.
    innermost = sys._current_frames().get(threading.main_thread().ident or 0)
    if innermost is None:  # Under gevent, the id is that of a greenlet.
        return False
    frames = traceback.walk_stack(innermost)
    return any(frame.f_code.co_name == PARENTS_FUNCTION for frame, _ in frames)
