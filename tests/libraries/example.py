"""Runs a library's example, and does to its keeper what the conformance suite cannot know of.

    example.py COMMAND...
"""

import contextlib
import os
import signal
import subprocess
import sys
from pathlib import Path

import roster


@contextlib.contextmanager
def working(node):
    """Yields the worker and its keeper's pid, when each bot has counted, and their counts."""
    with subprocess.Popen([*sys.argv[1:], node.workers], stdout=subprocess.PIPE) as worker:
        try:
            starts = {}
            while len(starts) < 4:
                name, offset = worker.stdout.readline().split(b" is at ")
                starts.setdefault(name, int(offset))
            yield worker, child_of(worker.pid), set(starts.values())
        finally:
            worker.kill()


def child_of(pid):
    for status in Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):
            if b"\nPPid:\t%d\n" % pid in status.read_bytes():
                return int(status.parent.name)
    raise AssertionError("the worker has no keeper")


with roster.Throwaway() as node:
    with working(node) as (worker, keeper, _):
        for pid in (keeper, worker.pid):  # as systemd does
            os.kill(pid, signal.SIGTERM)
        assert worker.wait() in (0, 128 + signal.SIGTERM), "SIGTERM ends the worker in order"
        assert not node.client.owners("crew"), "the worker has left"
    with working(node) as (worker, keeper, starts):
        assert 0 not in starts, "the next worker goes on where the first one has stopped"
        os.kill(keeper, signal.SIGKILL)
        assert worker.wait() == 1, "a worker does not go on without its keeper"
