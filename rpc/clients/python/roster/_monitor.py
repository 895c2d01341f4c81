"""Notices between responses: a lost leader, overdue work, the end of a lease or of a drain."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from ._events import MAX_LOGGED_SHARDS
from ._execution import Execution
from ._runtime import log, now
from ._watchdog import POLL_S

if TYPE_CHECKING:
    from ._member import Member

MAX_STOP_S = 5  # With a long session, work is overdue this long after it was asked to stop.
DRAIN_WARNING_S = 5  # A drain in which no shard has begun to move by then gets a warning.


class Monitor:
    def __init__(self, member: Member) -> None:
        self.member = member
        self.was_leader_lost = False
        self.reported_lease_end = 0.0
        self.shards_at_drain = 0
        self.drain_warning_at: float | None = None  # None until a drain begins

    def run(self) -> None:
        """Runs until the membership has ended."""
        while not self.member.has_ended.wait(POLL_S):
            self.check_drain()
            self.log_drain()
            self.check_leader()
            self.check_lease()
            for execution in self.newly_overdue()[:MAX_LOGGED_SHARDS]:
                self.warn_overdue(execution)

    def check_drain(self) -> None:
        has_timed_out = 0 < self.member.drain_end <= now()
        if has_timed_out and not self.member.is_leaving:
            self.member.leave()

    def log_drain(self) -> None:
        """Member.drain() cannot log, since it may run in a signal handler."""
        member = self.member
        if not member.drain_end:
            return
        if self.drain_warning_at is None:
            self.drain_warning_at = now() + DRAIN_WARNING_S
            self.shards_at_drain = len(member.shards)
            log.info("draining for up to %g s in the group %s", member.drain_s, member.config.group)
        elif now() >= self.drain_warning_at:
            self.drain_warning_at = math.inf
            is_moving = bool(member.release) or len(member.shards) < self.shards_at_drain
            if not is_moving and not member.is_leaving:
                log.warning(
                    "the worker still holds %d shard(s) of the group %s; "
                    "it waits up to %g s in all for another member to take them",
                    len(member.shards),
                    member.config.group,
                    member.drain_s,
                )

    def check_leader(self) -> None:
        member = self.member
        with member.changed:
            member.note_contact_loss()
            is_in_session = member.stop_at > 0
            is_paused = member.stop_at <= now()
        have_all_nodes_failed = member.transport.failures > len(member.transport.nodes)
        is_lost = is_in_session and (is_paused or have_all_nodes_failed)
        if is_lost and not self.was_leader_lost:
            member.events.leader_lost()
        elif self.was_leader_lost and not is_lost:
            log.info("reached a leader again")
        self.was_leader_lost = is_lost

    def check_lease(self) -> None:
        member = self.member
        if not member.events.on_lease_expired:
            return  # The watchdog enforces the lease.
        with member.changed:
            has_newly_expired = self.reported_lease_end < member.lease_end <= now()
            if not has_newly_expired or not member.running:
                return
            self.reported_lease_end = member.lease_end
            running = list(member.running)
        member.events.lease_expired(running)

    def newly_overdue(self) -> list[Execution]:
        # Work has a third of the lease to stop. The warning comes after half of that.
        grace_s = min(self.member.valid_s / 6, MAX_STOP_S)
        with self.member.changed:
            time = now()
            executions = list(self.member.running.values())
        overdue = []
        for execution in executions:
            if execution.shard.may_run():
                execution.permitted_at = time
                execution.is_overdue = False
            elif not execution.is_overdue and time > execution.permitted_at + grace_s:
                execution.is_overdue = True
                overdue.append(execution)
        return overdue

    def warn_overdue(self, execution: Execution) -> None:
        has_callback = self.member.events.on_lease_expired is not None
        log.warning(
            "the work on %s was asked to stop %.1f s ago. If it outlasts the lease, "
            "%s. Its stack:\n%s",
            execution.shard.id,
            now() - execution.permitted_at,
            "on_lease_expired is called" if has_callback else "the process exits",
            execution.stack(),
        )
