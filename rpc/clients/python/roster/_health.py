"""Reports stalled work and lag in heartbeats."""

import asyncio
import contextlib
import functools
import sys
from typing import Any, NamedTuple

from ._handle import Handle
from ._owned_shard import OwnedShard
from ._runtime import now
from ._transport import Json
lazy from ._member import Member

DEFAULT_STALL_MS = 60000
MAX_FIELD_BYTES = 128 * 1024
LOCATE_INTERVAL_S = 1


class Silence(NamedTuple):
    duration_ms: int  # 0 if the silence means nothing
    since: float
    task: asyncio.Task[Any] | None = None  # the silent one, if the work has several


class Wait(NamedTuple):
    """Of an assigned shard for its copy."""

    shard: OwnedShard
    call: str
    duration_ms: int


class Health:
    """Callers hold the member's lock, except for count_stalled()."""

    def __init__(self, member: Member) -> None:
        self.member = member
        self.stall_threshold_ms = DEFAULT_STALL_MS  # 0 turns the reports of stalls off
        self.probed_at = 0.0  # 0 once the event loop has run the probe

    def report(self) -> Json:
        """Returns fields for the next heartbeat."""
        shards = self.member.shards.values()
        lags = {shard.id: shard.lag for shard in shards if shard.lag is not None}
        time_lags = {each.id: each.time_lag_ms for each in shards if each.time_lag_ms is not None}
        fields = {
            "stalled": bounded(self.stalls() | self.report_waits()),
            "lag": bounded(lags),
            "time_lag_ms": bounded(time_lags),
        }
        return {name: field for name, field in fields.items() if field}

    def stalls(self) -> Json:
        blocked_ms = self.loop_blocked_ms()
        self.probe_loop()
        is_loop_blocked = blocked_ms > self.stall_threshold_ms / 2
        # Collecting the stacks is costly, so it happens at most once, and only for a stall.
        current_frames = functools.cache(sys._current_frames)
        stalls: Json = {}
        new_stalls = []
        for execution in self.member.running.values():
            shard = execution.handle
            silence = silence_of(shard, blocked_ms)
            if not self.is_stall(silence):
                execution.stalled_since = 0
                execution.stalled_task = None
                continue

            is_new = execution.stalled_since != silence.since
            execution.stalled_since = silence.since
            execution.stalled_task = silence.task
            if is_new or now() > execution.located_at + LOCATE_INTERVAL_S:
                execution.located_at = now()
                execution.location = execution.locate(current_frames(), is_loop_blocked)
            if is_new:
                new_stalls.append(f"{shard.id} ({execution.location or 'location unknown'})")

            stalls[shard.id] = {"owner_epoch": shard.owner_epoch, "silent_ms": silence.duration_ms}
            if execution.location:
                stalls[shard.id]["location"] = execution.location
        self.member.events.stalled(new_stalls, self.stall_threshold_ms)
        return stalls

    def long_waits(self) -> list[Wait]:
        waits = []
        for shard in list(self.member.shards.values()):
            call = self.member.warmup.awaited_call(shard.id)
            duration_ms = int((now() - shard.assigned_at) * 1000)
            if call and 0 < self.stall_threshold_ms < duration_ms:
                waits.append(Wait(shard, call, duration_ms))
        return waits

    def report_waits(self) -> Json:
        stalls: Json = {}
        new_stalls = []
        for shard, call, duration_ms in self.long_waits():
            stalls[shard.id] = {
                "owner_epoch": shard.owner_epoch,
                "silent_ms": duration_ms,
                "location": call,
            }
            if not shard.has_logged_wait:
                shard.has_logged_wait = True
                new_stalls.append(f"{shard.id} ({call})")
        self.member.events.stalled(new_stalls, self.stall_threshold_ms)
        return stalls

    def count_stalled(self) -> int:
        blocked_ms = self.loop_blocked_ms()
        executions = list(self.member.running.values())
        silent = sum(self.is_stall(silence_of(each.handle, blocked_ms)) for each in executions)
        return silent + len(self.long_waits())

    def is_stall(self, silence: Silence) -> bool:
        return 0 < self.stall_threshold_ms < silence.duration_ms

    def loop_blocked_ms(self) -> int:
        """Returns for how long the event loop has been blocked, so that no sleep can end."""
        if probed_at := self.probed_at:
            return int((now() - probed_at) * 1000)
        return 0

    def probe_loop(self) -> None:
        is_probing = self.probed_at > 0
        if self.member.loop and self.member.running and not is_probing:
            self.probed_at = now()
            with contextlib.suppress(RuntimeError):  # A closed loop counts as blocked.
                self.member.loop.call_soon_threadsafe(self.end_probe)

    def end_probe(self) -> None:
        self.probed_at = 0


def silence_of(shard: Handle, loop_blocked_ms: int) -> Silence:
    since = shard.called_at
    if not since:
        return Silence(0, since)
    if shard.callers and (caller := shard.callers.longest_silent()):
        since = shard.callers.silent_since(caller)
        return Silence(int((now() - since) * 1000), since, caller.task)
    if shard.waits:
        return Silence(loop_blocked_ms, since)
    return Silence(int((now() - since) * 1000), since)


def bounded(field: Json) -> Json:
    """Returns the first entries, up to about MAX_FIELD_BYTES of JSON."""
    kept = {}
    size = 0
    for shard_id, value in field.items():
        size += len(str((shard_id, value)))
        if size > MAX_FIELD_BYTES:
            break
        kept[shard_id] = value
    return kept
