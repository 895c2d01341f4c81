"""Reports stalled work and lag in heartbeats."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from .transport import Json
from .watchdog import now

if TYPE_CHECKING:
    from .member import Member

DEFAULT_STALL_MS = 60000
MAX_FIELD_BYTES = 128 * 1024
LOCATE_INTERVAL_S = 1


class Health:
    """Callers hold the member's lock."""

    def __init__(self, member: Member) -> None:
        self.member, self.stall_ms = member, DEFAULT_STALL_MS
        self.probed_at = 0.0  # 0 once the event loop has run the probe

    def report(self) -> Json:
        lags = ((s.id, s._lag) for s in self.member.shards.values() if s._lag is not None)
        fields = {"stalled": bounded(self.stalls().items()), "lag": bounded(lags)}
        return {name: field for name, field in fields.items() if field}

    def stalls(self) -> Json:
        time, blocked_ms = now(), self.probe_loop()
        stalls: Json = {}
        started, threads = [], None
        for shard_id, execution in self.member.running.items():
            shard = execution.shard
            is_waiting, called_at = bool(shard._waits), shard._called_at
            if not called_at or (shard._is_routed and not shard._has_slept):
                continue
            silent_ms = blocked_ms if is_waiting else int((time - called_at) * 1000)
            if not 0 < self.stall_ms < silent_ms:
                execution.stalled_since = 0
                continue
            is_new = execution.stalled_since != called_at
            if is_new or time > execution.located_at + LOCATE_INTERVAL_S:
                threads = threads or sys._current_frames()
                execution.stalled_since, execution.located_at = called_at, time
                execution.location = execution.locate(threads, blocked_ms > self.stall_ms / 2)
            if is_new:
                started.append(f"{shard_id} ({execution.location or 'location unknown'})")
            stalls[shard_id] = {"owner_epoch": shard.owner_epoch, "silent_ms": silent_ms}
            if execution.location:
                stalls[shard_id]["location"] = execution.location
        self.member.events.stalled(started, self.stall_ms)
        return stalls

    def probe_loop(self) -> int:
        """Returns for how many ms the event loop has been blocked, so that no sleep can end."""
        if probed_at := self.probed_at:
            return int((now() - probed_at) * 1000)
        if self.member.loop and self.member.running:
            self.probed_at = now()
            with contextlib.suppress(RuntimeError):  # A closed loop counts as blocked.
                self.member.loop.call_soon_threadsafe(setattr, self, "probed_at", 0)
        return 0


def bounded(entries: Iterable[tuple[str, Any]]) -> Json:
    field, size = {}, 0
    for entry in entries:
        if (size := size + len(str(entry))) > MAX_FIELD_BYTES:
            break
        field[entry[0]] = entry[1]
    return field
