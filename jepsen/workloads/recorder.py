"""Writes the operations of processes into the history. A process has at most one request open.

A Recorder gives out process numbers and op ids for a whole run. A Process writes an invoke and
exactly one completion. If the outcome is unknown, it takes a new number.
"""

import itertools
import threading

from jepsen.history import PROCESS_STEP


class Process:
    def __init__(self, recorder, number, client):
        self.recorder = recorder
        self.number = number
        self.client = client
        self.open = None  # the f of the request that has no completion yet

    def invoke(self, f, value, node, **more):
        assert self.open is None, f"{self.number}: {f} while {self.open} is open"
        self.open = f
        self.recorder.write(self.number, "invoke", f, value, node=node, client=self.client, **more)

    def complete(self, type_, value, node, error=None, **more):
        assert self.open is not None, f"{self.number}: a completion without an invoke"
        f = self.open
        self.open = None
        if error is not None:
            more["error"] = error
        self.recorder.write(self.number, type_, f, value, node=node, client=self.client, **more)
        if type_ == "info":
            self.number += PROCESS_STEP

    def release(self):
        """Another process may get its number. There must be no open request."""
        assert self.open is None, f"{self.number} has {self.open} open"
        with self.recorder.lock:
            self.recorder.free.append(self.number)


class Recorder:
    """[writer]: history.Writer, or anything with its write()."""

    def __init__(self, writer):
        self.write = writer.write
        self.free = []
        self.lock = threading.Lock()
        self._numbers = itertools.count()
        self._ops = itertools.count()

    def process(self, client="test-client"):
        with self.lock:
            if self.free:
                number = self.free.pop()
            else:
                number = next(self._numbers)
        assert number % PROCESS_STEP < PROCESS_STEP - 1, "more processes at a time than numbers"
        return Process(self, number, client)

    def op_id(self, kind):
        """A commit's metadata, which is unique in the run."""
        return f"{kind}-{next(self._ops):07d}"

    def life(self, client, what, members, **more):
        """Records that a client starts, pauses, resumes or ends."""
        self.write(client, "ok", "life", {"what": what, "members": members, **more}, client=client)
