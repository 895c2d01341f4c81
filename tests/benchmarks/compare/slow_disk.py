"""Delays the syncs of the systems, through slow_sync.c."""

import concurrent.futures
import contextlib
import ctypes
import os
import pathlib
import threading
import time
from collections.abc import Iterator

from tests.benchmarks.compare.systems import System

DELAY_MS = 5
THREADS = 32  # more than all systems have syncs in flight, so that no sync waits for another


class SlowDisk:
    """A process has only one, which lasts until it ends."""

    def __init__(self, build: pathlib.Path) -> None:
        path = (build / "tests/benchmarks/libslow_sync.so").resolve()
        self.library = ctypes.CDLL(path, use_errno=True)
        self.library.slow_sync_count.restype = ctypes.c_long
        # A filter cannot be removed, so it gets a thread that starts only the slow systems.
        self.filtered = concurrent.futures.ThreadPoolExecutor(max_workers=1)
        listener = self.filtered.submit(self._filter_thread).result()
        serve = self.library.slow_sync_serve
        for _ in range(THREADS):
            threading.Thread(target=serve, args=[listener], daemon=True).start()

    def _filter_thread(self) -> int:
        listener = self.library.slow_sync_filter_thread()
        if listener < 0:
            reason = os.strerror(ctypes.get_errno())
            raise SystemExit(f"Cannot install a seccomp filter: {reason}. It needs Linux 5.19.")
        return listener

    def start(self, system: System) -> None:
        """Starts the system, so that delaying() applies to it."""
        self.filtered.submit(system.start).result()

    @contextlib.contextmanager
    def delaying(self) -> Iterator[None]:
        self.library.slow_sync_set_delay(ctypes.c_long(1000 * DELAY_MS))
        try:
            yield
        finally:
            self.library.slow_sync_set_delay(ctypes.c_long(0))

    def watch(self, seconds: float) -> dict[str, float]:
        """Counts the syncs that all systems make in the next seconds."""
        before, begun = self.library.slow_sync_count(), time.monotonic()
        time.sleep(seconds)
        syncs = self.library.slow_sync_count() - before
        return {"sync_rate": syncs / (time.monotonic() - begun)}
