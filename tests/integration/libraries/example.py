"""Runs a library's example, and does to its watchdog what the conformance suite cannot know of.

example.py COMMAND...
"""

import contextlib
import os
import signal
import subprocess
import sys

import roster

from tests.integration.libraries.processes import child_of


@contextlib.contextmanager
def working(node):
    """Yields the worker and its watchdog's pid, when each bot has counted, and their counts."""
    with subprocess.Popen([*sys.argv[1:], node.workers], stdout=subprocess.PIPE) as worker:
        try:
            starts = {}
            while len(starts) < 4:
                name, offset = worker.stdout.readline().split(b" is at ")
                starts.setdefault(name, int(offset))
            yield worker, child_of(worker.pid), set(starts.values())
        finally:
            worker.kill()


with roster.Throwaway() as node:
    with working(node) as (worker, watchdog, _):
        for pid in (watchdog, worker.pid):  # as systemd does
            os.kill(pid, signal.SIGTERM)
        assert worker.wait() in (0, 128 + signal.SIGTERM), "SIGTERM ends the worker in order"
        assert not next(node.client.watch("crew")), "the worker has left"
    with working(node) as (worker, watchdog, starts):
        assert 0 not in starts, "the next worker goes on where the first one has stopped"
        os.kill(watchdog, signal.SIGKILL)
        assert worker.wait() == 1, "a worker does not go on without its watchdog"
