"""Notices between responses: a lost leader, overdue work, the end of a lease or of a drain."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .events import MAX_LOGGED_SHARDS
from .transport import log
from .watchdog import POLL_S, now

if TYPE_CHECKING:
    from .member import Member

MAX_STOP_S = 5  # With a long session, work is overdue this long after it was asked to stop.


def monitor(member: Member) -> None:
    """Runs until the membership has ended."""
    events, was_lost, reported_end = member.events, False, 0.0
    while not member.has_ended.wait(POLL_S):
        with member.changed:
            time, lease_end, running = now(), member.lease_end, dict(member.running)
            have_all_failed = member.transport.failures > len(member.transport.nodes)
            is_lost = member.stop_at > 0 and (have_all_failed or member.stop_at <= time)
        if 0 < member.drain_end <= time and not member.is_leaving:
            member.leave()
        if is_lost and not was_lost:
            events.leader_lost()
        elif was_lost and not is_lost:
            log.info("reached a leader again")
        was_lost = is_lost
        if events.on_lease_expired and running and reported_end < lease_end <= time:
            reported_end = lease_end
            events.lease_expired(list(running))
        # Work has a third of the lease to stop. The warning comes after half of that.
        grace_s, overdue = min(member.valid_s / 6, MAX_STOP_S), []
        for execution in running.values():
            if execution.shard._may_run():
                execution.permitted_at, execution.is_overdue = time, False
            elif not execution.is_overdue and time > execution.permitted_at + grace_s:
                execution.is_overdue = True
                overdue.append(execution)
        outcome = "on_lease_expired is called" if events.on_lease_expired else "the process exits"
        for execution in overdue[:MAX_LOGGED_SHARDS]:
            log.warning(
                "the work on %s was asked to stop %.1f s ago. If it outlasts the lease, "
                "%s. Its stack:\n%s",
                execution.shard.id,
                time - execution.permitted_at,
                outcome,
                execution.stack(),
            )
