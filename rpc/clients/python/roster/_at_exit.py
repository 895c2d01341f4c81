"""Lets the workers that still run leave in order when the program returns or raises.

Their threads are daemons, so the interpreter would end them with the last offsets unsent.

The work may leave child processes behind, which must end before the shards move. They cannot be
killed here, since other workers and later exit handlers may still need theirs. So an exiting worker
releases no shard, and if any child is left, its watchdog leaves after the process has ended.
"""

import atexit
import os
import weakref

from ._log_queue import queued_log
from ._runtime import now
lazy from ._worker import Worker

EXIT_TIMEOUT_S = 10  # Work that does not stop must not keep the program from ending.

workers: weakref.WeakSet[Worker] = weakref.WeakSet()  # A running one's thread refers to it.


def register(worker: Worker) -> None:
    workers.add(worker)
    # The last handler runs first, so the work stops before what it uses is closed.
    atexit.unregister(leave_all)
    atexit.register(leave_all)


def leave_all() -> None:
    # A fork inherits this handler, but the workers stay in its parent.
    running = [worker for worker in workers if worker._started_pid == os.getpid()]
    for worker in running:
        worker._leave_at_exit()
    deadline = now() + EXIT_TIMEOUT_S
    for worker in running:
        if not worker._await_end(max(deadline - now(), 0)):
            queued_log.warning(
                "the program ends, but its worker has not left within %g s, and may lose its "
                "last offsets. To wait for longer, call close()",
                EXIT_TIMEOUT_S,
            )
    queued_log.flush()
