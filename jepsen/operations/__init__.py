"""Workloads that run an operator's commands while faults happen. They need a ManagedLab."""

import concurrent.futures
import random
import threading

from tests.harness.cluster import ClusterError

REJECTED, UNREACHABLE, UNKNOWN = 1, 3, 4  # exit statuses of rosterctl


class Operator:
    """Calls step() on a thread of its own until finish(), and then conclude(). A ClusterError from
    either ends the workload, and is a violation (checkers/procedures.py)."""

    rest_s = 0  # the longest pause between two steps

    def __init__(self, lab, seed):
        self.lab = lab
        self.rng = random.Random(f"{seed}/{type(self).__name__}")
        self.is_over = threading.Event()
        self.future = concurrent.futures.ThreadPoolExecutor(1).submit(self._run)

    def _run(self):
        try:
            while not self.is_over.wait(self.rng.uniform(0, self.rest_s)):
                # Python waits for this thread at its exit, also after the run has failed.
                if not threading.main_thread().is_alive():
                    return
                self.step()
            self.conclude()
        except ClusterError as problem:
            self.lab.observe(None, "procedure_failed", message=str(problem).splitlines()[0])

    def step(self):
        raise NotImplementedError

    def conclude(self):
        pass

    def finish(self):
        """Call it when all faults have ended. Raises if the workload itself has failed."""
        self.is_over.set()
        self.future.result()
