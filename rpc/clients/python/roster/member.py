"""One membership, which implements the client rules in docs/reference/workers.md."""

from __future__ import annotations

import asyncio
import json
import os
import queue
import socket
import threading
import time
import traceback
import uuid
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any
from urllib.parse import quote

from .events import MAX_LOGGED_SHARDS, Events, summary
from .execution import Execution, spawn
from .health import DEFAULT_STALL_MS, Health
from .monitor import monitor
from .priority import Priority
from .shard import AsyncShard, BaseShard, Shard
from .transport import MAX_WAIT_S, RETRY_S, TIMEOUT_S, Error, Json, Transport, log
from .warmup import Warmup
from .watchdog import Watchdog, now

BACKOFF_S = 1  # after an error, and before work that has ended by itself is called again
MAX_BACKOFF_S = 10  # The back-off doubles with each consecutive failure of the work.
RECOVERED_S = 60  # Work that has run this long no longer counts as failing.
MAX_ERROR_BYTES, MAX_ERRORS_BYTES = 512, 65536  # of one shard, and of one heartbeat
MAX_OFFSETS_BYTES = 512 * 1024  # of one heartbeat; a node accepts requests of 1 MiB
DEFAULT_MAX_TEXT_BYTES = 4096
TOKEN_WAIT_S = 0.05  # If the token provider takes longer, a heartbeat uses the previous token.


class Member:
    def __init__(
        self,
        transport: Transport,
        group: str,
        join_fields: Json,
        work: Callable[[Any], Any],
        back_ms: int,
        events: Events,
    ) -> None:
        self.transport, self.group, self.join_fields = transport, group, join_fields
        self.work, self.back_ms, self.events = work, back_ms, events
        self.priority, self.has_ended = Priority(), threading.Event()
        self.changed = threading.Condition()  # guards all that follows, and the shards
        self.version, self.max_text_bytes = 0, DEFAULT_MAX_TEXT_BYTES
        self.assignment: dict[str, Json] = {}
        self.release: dict[str, int] = {}
        self.sent_seq = self.acked_seq = 0  # sequence numbers of heartbeats
        self.batch: list[BaseShard] = []  # whose offsets the latest heartbeat carried
        self.next_ack: Future[None] = Future()
        self.valid_s = self.stop_at = self.lease_end = 0.0  # the lease
        self.shards: dict[str, BaseShard] = {}
        self.running: dict[str, Execution] = {}
        self.is_leaving = self.is_urgent = False
        self.drain_end = 0.0  # 0 unless it is draining
        self.warmup, self.health = Warmup(self), Health(self)
        self.long_poll: queue.SimpleQueue[tuple[int, Json]] | None = None  # gets its response

    def run_session(self, has_joined: bool, loop: asyncio.AbstractEventLoop | None) -> None:
        """Returns when the membership and all its work have ended. Async work needs `loop`."""
        self.path = f"/v1/groups/{quote(self.group, '')}/members/{uuid.uuid4()}"
        self.process = f"{socket.gethostname()}:{os.getpid()}"
        self.loop, self.has_joined = loop, has_joined
        self.watchdog = Watchdog(f"{self.path}?back_ms={self.back_ms}")
        try:
            self.update_watchdog()
            spawn("monitor", lambda: monitor(self))
            while not self.is_done():
                status, result = self.heartbeat()
                self.has_joined |= status == 200
                if result.get("error") == "FENCED_INSTANCE_ID" and status == 410:
                    raise Error(status, result)
                if status in (404, 409, 410, 429) or (status in (401, 403) and self.has_joined):
                    log.warning("a heartbeat was rejected: %s", result.get("message"))
                    if status == 410:
                        break
                    time.sleep(BACKOFF_S)
                elif status not in (200, 503):
                    raise Error(status, result)
        finally:
            self.end_session()

    def end_session(self) -> None:
        with self.changed:
            self.stop_at = 0
            self.leave()
            self.wake_flushes()
            self.changed.wait_for(lambda: not self.running)
        self.has_ended.set()
        try:
            self.commit_last_offsets()
        finally:
            self.events.revoked(list(self.shards))
            self.watchdog.close(max(self.lease_end - now(), BACKOFF_S))
        with self.changed:
            self.changed.wait_for(lambda: not self.warmup.incoming)
        if self.acked_seq:
            log.info("left the group %s", self.group)

    def commit_last_offsets(self) -> None:
        """Retries for RETRY_S, within the lease. A node commits offsets even if it responds with
        410."""
        deadline = now() + RETRY_S
        while not self.is_done() and now() < deadline:
            status, _ = self.heartbeat()
            if status == 410:
                for shard in self.batch:  # They are delivered, but flush() cannot confirm them.
                    shard._rejected_seq = shard._acked_seq = self.sent_seq
            if not any(shard._is_uncommitted() for shard in self.shards.values()):
                return
            if status in (401, 403, 404, 409, 429):
                time.sleep(BACKOFF_S)
            elif status not in (200, 410, 503):
                break
        if lost := [shard.id for shard in self.shards.values() if shard._is_uncommitted()]:
            log.warning("could not commit the last offsets of %s", summary(lost))

    def is_done(self) -> bool:
        return self.is_leaving and (not self.shards or now() >= self.lease_end)

    def drain(self, timeout_ms: int) -> None:
        """Keeps working until the shards have moved, or until the timeout. Then it leaves."""
        with self.changed:
            if timeout_ms > 0 and self.shards:
                self.drain_end = now() + timeout_ms / 1000
                self.wakeup()
            else:
                self.leave()

    def leave(self) -> None:
        with self.changed:
            self.is_leaving = True
            for shard in self.shards.values():
                shard._revoke()
            self.warmup.update({}, ())
            self.wakeup()

    def wakeup(self) -> None:
        """Abandons the current long poll, so that the next heartbeat is sent at once."""
        with self.changed:
            self.is_urgent = True
            if self.long_poll:
                self.priority.claim()
                self.long_poll.put((503, {}))

    def pending_ack(self, shard: BaseShard, seq: int) -> Future[None] | None:
        """Returns what to wait for, or None if the save at `seq` gets a response or work pauses."""
        with self.changed:
            return self.next_ack if shard._acked_seq < seq and now() < self.stop_at else None

    def wake_flushes(self) -> None:
        self.next_ack.set_result(None)
        self.next_ack = Future()

    def heartbeat(self) -> tuple[int, Json]:
        responses: queue.SimpleQueue[tuple[int, Json]] = queue.SimpleQueue()
        with self.changed:
            sent, shards = now(), self.shards.values()
            left_s = min(max(self.stop_at - sent, 0), 2 * MAX_WAIT_S)
            restarts = [
                max(s._restart_at - sent, 0) + 0.01
                for s in shards
                if s._failures and s.id not in self.running and s._may_run()
            ]
            self.batch, deferred = self.next_batch()
            held = deferred | self.running.keys()
            wait_s = 0 if self.is_urgent or deferred else min([left_s / 2, *restarts])
            self.is_urgent, self.long_poll = bool(deferred), responses if wait_s else None
            self.sent_seq += 1
            heartbeat = json.dumps(
                {
                    **self.join_fields,
                    "process": self.process,
                    "rejoin": self.has_joined,
                    "former_cluster": self.events.former_cluster,
                    "version": self.version if sent < self.lease_end else 0,
                    "wait_ms": int(wait_s * 1000),
                    "leaving": self.is_leaving and not self.back_ms,
                    "offsets": {s.id: s._commit for s in self.batch},
                    "released": {i: e for i, e in self.release.items() if i not in held},
                    "finished": {
                        s.id: s.owner_epoch for s in shards if s._is_finished and s.id not in held
                    },
                    "load": {s.id: s._load for s in shards if s._load is not None},
                    "failures": self.failures(),
                    **self.health.report(),
                    **({"draining": True} if self.drain_end else {}),
                    **({"ready": ready} if (ready := self.warmup.ready()) else {}),
                }
            )
        timeout_s = wait_s + (max(left_s / 4, 1) if left_s else TIMEOUT_S)
        spawn(
            "heartbeat",
            lambda: responses.put(
                self.transport.attempt(
                    "PUT",
                    self.path,
                    heartbeat,
                    timeout_s,
                    lambda: self.priority.release(wait_s),
                    required=("version", "valid_ms"),
                    token_wait_s=TOKEN_WAIT_S,
                )
            ),
        )
        status, result = responses.get()
        self.priority.claim()
        with self.changed:
            if status == 200:
                self.apply_response(result, sent)
            else:
                self.wakeup()
                self.update_watchdog()  # The token may have changed.
        if result:  # Otherwise the long poll was abandoned.
            if status != 200:
                self.events.last_error = Error(status, result)
            log.debug("heartbeat %d: status %d after %.3f s", self.sent_seq, status, now() - sent)
        return status, result

    def next_batch(self) -> tuple[list[BaseShard], set[str]]:
        """Returns the shards to commit, least recently committed first, and the ids of the rest."""
        pending = sorted(
            (s for s in self.shards.values() if s._is_uncommitted()), key=lambda s: s._acked_seq
        )
        size = 0
        for count, shard in enumerate(pending):
            size += len(json.dumps({shard.id: shard._commit}))
            if count and size > MAX_OFFSETS_BYTES:
                return pending[:count], {s.id for s in pending[count:]}
        return pending, set()

    def failures(self) -> Json:
        reported = [
            s for s in self.shards.values() if s._failures or s._recovered_seq > self.acked_seq
        ]
        size = min(MAX_ERROR_BYTES, MAX_ERRORS_BYTES // max(len(reported), 1))
        return {
            s.id: {
                "owner_epoch": s.owner_epoch,
                "count": s._failures,
                "error": s._error[:size].decode(errors="ignore"),
            }
            for s in reported
        }

    def apply_response(self, result: Json, sent: float) -> None:
        """Renews the lease, stops work on revoked shards, and starts work on assigned ones."""
        if not self.acked_seq:
            self.events.has_joined = True
            log.info(
                "joined the group %s as %s", self.group, self.join_fields.get("name", self.process)
            )
        if result.get("has_offsets"):
            self.events.former_cluster = result["cluster"]
        self.valid_s = result["valid_ms"] / 1000
        self.stop_at, self.lease_end = sent + self.valid_s * 2 / 3, sent + self.valid_s
        self.version, self.release = result["version"], result.get("release", {})
        if self.drain_end and result.get("drained"):
            self.leave()
        self.assignment = {} if self.is_leaving else result.get("shards", self.assignment)
        self.acked_seq, revoked = self.sent_seq, []
        self.max_text_bytes = result.get("max_text_bytes", self.max_text_bytes)
        self.health.stall_ms = result.get("stall_ms", DEFAULT_STALL_MS)
        for shard in self.batch:
            shard._acked_seq = self.sent_seq
        for shard in list(self.shards.values()):
            execution = self.running.get(shard.id)
            if reason := result.get("refused", {}).get(shard.id):
                log.warning("the offset of %s was rejected: %s", shard.id, reason)
                shard._rejected_seq = self.sent_seq
                if not execution:  # Otherwise "finished" was not sent.
                    shard._is_finished = False
            if execution and sent >= execution.started_at + RECOVERED_S:
                self.events.has_succeeded = True
                self.clear_failures(shard)
            if self.assignment.get(shard.id, {}).get("owner_epoch") != shard.owner_epoch:
                shard._revoke()
                if not execution and not shard._is_uncommitted():
                    revoked.append(self.shards.pop(shard.id).id)
        assigned = list(self.assignment.keys() - self.shards.keys())
        kind = AsyncShard if self.loop else Shard
        self.shards.update({i: kind(self, i, self.assignment[i]) for i in assigned})
        self.warmup.update({} if self.is_leaving else result.get("prepare", {}), self.assignment)
        starts = [
            s.id
            for s in self.shards.values()
            if s.id not in self.running
            and s._may_run()
            and now() >= s._restart_at
            and self.warmup.claim(s.id)
        ]
        self.update_watchdog(*starts)
        self.events.revoked(revoked)
        self.events.assigned(assigned)
        for shard_id in starts:
            self.running[shard_id] = Execution(self, self.shards[shard_id])
        self.wake_flushes()

    def work_ended(self, shard: BaseShard, error: BaseException | None) -> None:
        if error is not None:
            log.error("the work on %s failed", shard.id, exc_info=error)
            self.events.last_error = error
        with self.changed:
            ran_s = now() - self.running.pop(shard.id).started_at
            was_stopped = not shard._may_run() and not shard._is_finished
            if ran_s >= RECOVERED_S or (error is None and not was_stopped):
                self.events.has_succeeded = True
            if len(self.running) <= MAX_LOGGED_SHARDS:
                self.update_watchdog()
            if error is None:
                self.clear_failures(shard)
            else:
                text = "".join(traceback.format_exception_only(type(error), error)).strip()
                shard._error = text.replace("\0", " ").encode(errors="replace")
                shard._failures += 1
                self.events.has_failed |= not was_stopped
            if not was_stopped:
                backoff_s = BACKOFF_S << max(shard._failures - 1, 0)
                shard._restart_at = now() + min(backoff_s, MAX_BACKOFF_S)
            if error is not None or not shard._may_run():
                self.wakeup()
            self.changed.notify_all()

    def clear_failures(self, shard: BaseShard) -> None:
        if shard._failures:
            shard._failures, shard._error, shard._recovered_seq = 0, b"", self.sent_seq + 1

    def update_watchdog(self, *starts: str) -> None:
        running = [*self.running, *starts]
        self.watchdog.update(
            deadline=self.lease_end if running and not self.events.on_lease_expired else 0,
            running=summary(running),
            nodes=self.transport.nodes,
            credentials=self.transport.credentials.settings,
        )
