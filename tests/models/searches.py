"""The searches of the models: their bounds, and what each must find."""

from dataclasses import dataclass, replace


@dataclass(frozen=True)
class Search:
    name: str
    model: str
    bounds: str  # the model's parameters, as NAME=VALUE ...
    removed: tuple[str, ...] = ()  # rules
    checked: str | None = None  # the only property to check; None: all
    must_fail: bool = False

    def without(self, *rules, violates=None, keeps=None):
        """Returns this search with rules taken out, and with one property to violate or to keep."""
        return replace(
            self,
            name=f"{self.name}-without-{'-'.join(rules)}-{violates or keeps}",
            removed=rules,
            checked=violates or keeps,
            must_fail=violates is not None,
        )


REPLACE = Search(
    "replace",
    "membership",
    "FIRST=A|B|C NEXT=B|C|D OTHER=A|B|D ELECTIONS=2 WRITES=1 CLOSES=1 DISK_LOSSES=1",
)
ELECT = Search(
    "elect",
    "membership",
    "FIRST=A|B|C NEXT=B|C|D OTHER=D ELECTIONS=3 WRITES=0 CLOSES=1 DISK_LOSSES=0",
)
TWICE = Search(
    "twice",
    "membership",
    "FIRST=A|B|C NEXT=B|C|D OTHER=D ELECTIONS=2 WRITES=0 CLOSES=2 DISK_LOSSES=0",
)
GROW = Search(
    "grow",
    "membership",
    "FIRST=A NEXT=B|C|D OTHER=A|B|C ELECTIONS=2 WRITES=1 CLOSES=1 DISK_LOSSES=0",
)
LEASE = Search("lease", "lease", "VERSIONS=5 SESSION=3 MAY_FREEZE=false")
LONG_LEASE = Search("long_lease", "lease", "VERSIONS=3 SESSION=5 MAY_FREEZE=false")
FREEZE = Search("freeze", "lease", "VERSIONS=4 SESSION=3 MAY_FREEZE=true")
CONFIRM = Search("confirm", "confirmation", "VOTERS=3 DISK_LOSSES=2")
CONFIRM_FIVE = Search("confirm_five", "confirmation", "VOTERS=5 DISK_LOSSES=1")

SEARCHES = [
    REPLACE,
    ELECT,
    TWICE,
    GROW,
    REPLACE.without("drain_first", violates="closed_is_final"),
    GROW.without("pause_writes", violates="nothing_lost"),
    GROW.without("stop_when_closed", violates="nothing_lost"),
    TWICE.without("barrier_first", violates="one_successor"),
    TWICE.without("epoch_in_term", violates="one_leader"),
    TWICE.without("same_epoch", violates="nothing_lost"),
    REPLACE.without("listed_disks", violates="nothing_lost"),
    GROW.without("ready_majority", violates="base_on_majority"),
    # Either of these two rules is enough to keep a log without the base from winning.
    GROW.without("ready_majority", keeps="nothing_lost"),
    GROW.without("vote_for_base", keeps="nothing_lost"),
    GROW.without("ready_majority", "vote_for_base", violates="nothing_lost"),
    LEASE,
    LONG_LEASE,
    FREEZE,
    LEASE.without("count_from_sending", violates="one_owner"),
    LEASE.without("kill_at_expiry", violates="one_owner"),
    # Only a freeze shows that the newest lease must not count for all work.
    LONG_LEASE.without("renew_only_covered", keeps="one_owner"),
    FREEZE.without("renew_only_covered", violates="one_owner"),
    FREEZE.without("cover_by_epoch", violates="one_owner"),
    FREEZE.without("cover_release", violates="covered_work_lives"),
    FREEZE.without("renew_after_expiry", violates="covered_work_lives"),
    LEASE.without("stop_before_release", violates="one_owner"),
    LEASE.without("stop_before_leave", violates="one_owner"),
    LEASE.without("release_by_epoch", violates="one_owner"),
    LEASE.without("fence_first", violates="one_owner"),
    LEASE.without("no_lease_if_fenced", violates="one_owner"),
    LEASE.without("restart_session", violates="one_owner"),
    LEASE.without("barrier_if_changed", violates="one_owner"),
    LEASE.without("barrier_if_unchanged", violates="one_owner"),
    LEASE.without("high_water_mark", violates="epochs_rise"),
    CONFIRM,
    CONFIRM_FIVE,
    CONFIRM.without("ask_after_arrival", violates="no_stale_read"),
    CONFIRM.without("majority_answers", violates="no_stale_read"),
    CONFIRM.without("only_voters", violates="no_stale_read"),
    CONFIRM.without("same_term", violates="no_stale_read"),
    CONFIRM.without("intact_disk", violates="no_stale_read"),
]
