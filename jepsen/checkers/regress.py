"""`no_lost_commits`: a value that was acknowledged or read never disappears.

This check is independent of the exact one. When a read begins, some values have certainly been
in effect: those of acknowledged commits, and those that earlier reads have returned. The read
must not return an older value, whose commit was certainly over before the commit of such a value
can have begun.
"""

import collections

from jepsen.checkers.ops import FOREVER, RunningMaximum
from jepsen.checkers.registers import NONE, describe
from jepsen.checkers.verdict import Violation, seconds

# [access] shows that a value was in effect, whose commit cannot have begun before [written_from].
Evidence = collections.namedtuple("Evidence", "written_from access")


def check_register(register, can_expire=False, origin=0):
    """The violations of one register; [] if its values are not unique. Each lost value is reported
    once. [can_expire]: offsets may disappear."""
    if register.repeated_writes:
        return []
    newest = RunningMaximum(_evidence(register), key=lambda evidence: evidence.written_from)
    violations = {}  # by the value that was lost
    for read in sorted(register.reads, key=lambda read: read.lo):
        known = newest.before(read.lo)
        may_have_expired = can_expire and read.value == NONE
        if known is None or may_have_expired:
            continue
        is_older = _last_moment(register, read) < known.written_from
        if is_older and known.access.value not in violations:
            violations[known.access.value] = _violation(register, read, known.access, origin)
    return list(violations.values())


def _evidence(register):
    """Yields (the time from which on it is known, Evidence)."""
    for write in register.writes.values():
        if write.is_sure:
            yield write.hi, Evidence(write.lo, write)
    for read in register.reads:
        write = register.writes.get(read.value)
        if write is not None:
            yield read.hi, Evidence(write.lo, read)


def _last_moment(register, read):
    """The latest moment at which the value of [read] can have been written."""
    if read.value != NONE:
        return register.writes[read.value].hi
    ends = [deletion.hi for deletion in register.deletes if deletion.lo <= read.hi]
    return max(ends, default=-FOREVER)


def _violation(register, read, known, origin):
    return Violation(
        "no_lost_commits",
        "registers",
        f"{register}: {describe(read)} at {seconds(read.lo, origin)} returned {read.value}, "
        f"although {known.value} was in effect by {seconds(known.hi, origin)} ({describe(known)}) "
        f"and was committed later than that",
        known.op.events() + read.op.events(),
        known.op.call,
        read.hi,
    )
