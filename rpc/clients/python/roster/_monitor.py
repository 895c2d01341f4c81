"""Notices between responses: a pause, a lost leader, overdue work, the end of a lease or drain."""

import math

from ._events import MAX_LOGGED_SHARDS
from ._handle import Handle
from ._log_queue import queued_log
from ._runtime import now
from ._watchdog import POLL_S
lazy from ._member import Member

MAX_STOP_S = 5  # With a long session, work is overdue this long after it was asked to stop.
DRAIN_WARNING_S = 5  # A drain in which no shard has begun to move by then gets a warning.


class Monitor:
    def __init__(self, member: Member) -> None:
        self.member = member
        self.was_leader_lost = False
        self.expired: set[str] = set()  # the busy shards that had no lease at the last check
        self.shards_at_drain = 0
        self.drain_warning_at: float | None = None  # None until a drain begins

    def run(self) -> None:
        """Runs until the membership has ended."""
        checks = (
            self.check_pause,
            self.check_drain,
            self.check_leave,
            self.log_drain,
            self.check_leader,
            self.check_lease,
            self.check_overdue,
            self.check_slow_calls,
        )
        while not self.member.has_ended.wait(self.seconds_to_wait()):
            for check in checks:
                try:
                    check()
                except Exception:  # Without this thread, sleeping work would outlast its lease.
                    queued_log.exception("the monitor's %s failed", check.__name__)

    def seconds_to_wait(self) -> float:
        until_pause_s = self.member.lease.stop_at - now()
        return until_pause_s if 0 < until_pause_s < POLL_S else POLL_S

    def check_pause(self) -> None:
        """Wakes the sleeping work. It comes first, since that work has little time to stop."""
        member = self.member
        if member.lease.permits_work():
            return  # The last response has stopped the work on shards that this lease lacks.
        with member.lock:
            for shard in member.busy.values():
                shard.stop_if_paused(shard.lease)

    def check_drain(self) -> None:
        has_timed_out = 0 < self.member.drain_end <= now()
        if has_timed_out and not self.member.is_leaving:
            self.member.leave()

    def check_leave(self) -> None:
        if self.member.has_waited_for_release():
            self.member.give_up()

    def log_drain(self) -> None:
        """Member.drain() cannot log, since it may run in a signal handler."""
        member = self.member
        if not member.drain_end:
            return
        if self.drain_warning_at is None:
            self.drain_warning_at = now() + DRAIN_WARNING_S
            self.shards_at_drain = len(member.shards)
            queued_log.info(
                "draining for up to %g s in the group %s", member.drain_s, member.config.group
            )
        elif now() >= self.drain_warning_at:
            self.drain_warning_at = math.inf
            is_moving = bool(member.release) or len(member.shards) < self.shards_at_drain
            if not is_moving and not member.is_leaving:
                queued_log.warning(
                    "the worker still holds %d shard(s) of the group %s; "
                    "it waits up to %g s in all for another member to take them",
                    len(member.shards),
                    member.config.group,
                    member.drain_s,
                )

    def check_leader(self) -> None:
        member = self.member
        with member.lock:
            member.note_contact_loss()
            is_in_session = member.lease.stop_at > 0
            is_paused = not member.lease.permits_work()
        have_all_nodes_failed = member.transport.node_failures > len(member.transport.nodes)
        is_lost = is_in_session and (is_paused or have_all_nodes_failed)
        if is_lost and not self.was_leader_lost:
            member.events.leader_lost()
        elif self.was_leader_lost and not is_lost:
            queued_log.info("reached a leader again")
        self.was_leader_lost = is_lost

    def check_lease(self) -> None:
        member = self.member
        if not member.events.on_lease_expired:
            return  # The watchdog enforces the lease.
        reported = self.expired
        with member.lock:
            busy = member.busy.values()
            expired = {shard.id for shard in busy if shard.lease.has_expired()}
        if new := expired - reported:
            member.events.lease_expired(list(new))
        self.expired = expired  # If the callback's thread could not start, the next check retries.

    def check_overdue(self) -> None:
        with self.member.lock:
            executions = list(self.member.running.values())
            holds = [hold for shard in self.member.busy.values() for hold in shard.holds.items()]
        late_holds = [(hold, origin) for hold, origin in holds if self.is_newly_overdue(hold)]
        late_calls = [each for each in executions if self.is_newly_overdue(each.handle)]
        for hold, origin in late_holds[:MAX_LOGGED_SHARDS]:
            self.warn_overdue("a hold", hold, f"It was taken at {origin}")
        for execution in late_calls[:MAX_LOGGED_SHARDS]:
            self.warn_overdue("the work", execution.handle, f"Its stack:\n{execution.stack()}")

    def check_slow_calls(self) -> None:
        self.member.events.slow_calls.check(self.member.history)

    def is_newly_overdue(self, handle: Handle) -> bool:
        if handle.may_run():
            handle.permitted_at = now()
            return False
        # Work has a third of the lease to stop. The warning comes after half of that.
        grace_s = min(self.member.valid_s / 6, MAX_STOP_S)
        if handle.is_overdue or now() <= handle.permitted_at + grace_s:
            return False
        handle.is_overdue = True
        return True

    def warn_overdue(self, what: str, handle: Handle, where: str) -> None:
        queued_log.warning(
            "%s on %s was asked to stop %.1f s ago. %s. %s",
            what,
            handle.id,
            now() - handle.permitted_at,
            self.consequence(handle),
            where,
        )

    def consequence(self, handle: Handle) -> str:
        if not handle.shard.lease.permits_work():
            if self.member.events.on_lease_expired:
                return "If it outlasts the lease, on_lease_expired is called"
            return "If it outlasts the lease, the process is killed"
        if self.member.is_leaving:
            return "The shutdown waits for it, up to the release timeout"
        if handle.shard.is_revoked:
            return "The handover waits for it"
        return "The shard waits for it"
