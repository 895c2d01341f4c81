"""A watchdog that has stalled reads the pending deadlines before it kills anybody.

late_watchdog.py COMMAND...       the library's program for the conformance suite
"""

import os
import signal
import subprocess
import sys
import time

import roster

from tests.integration.libraries.processes import child_of

SESSION_S = 4

with roster.Throwaway() as node:
    node.client.create_shards("bots", ["alice"])
    command = [*sys.argv[1:], node.workers, "crew", "bots", str(SESSION_S * 1000), "plain"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as worker:
        try:
            for _ in range(50):  # Meanwhile the watchdog reads its first time.
                assert worker.stdout.readline(), "the worker counts"
            watchdog = child_of(worker.pid)
            os.kill(watchdog, signal.SIGSTOP)
            try:
                time.sleep(SESSION_S)
            finally:
                os.kill(watchdog, signal.SIGCONT)
            time.sleep(1)
            assert worker.poll() is None, "a worker with a new lease is not killed for an old one"
        finally:
            worker.terminate()
            worker.communicate()
