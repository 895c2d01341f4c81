"""`no_lost_commits`: a value that was acknowledged or read never disappears.

This check is independent of the exact one. When a read begins, some values have certainly been
in effect: those of acknowledged commits, and those that earlier reads have returned. The read
must not return an older value, whose commit was certainly over before the commit of such a value
can have begun.
"""

from jepsen.checkers.ops import FOREVER
from jepsen.checkers.registers import NONE, describe
from jepsen.checkers.verdict import Violation, seconds


def check_register(register, can_expire=False, origin=0):
    """The violations of one register; [] if its values are not unique. Each lost value is reported
    once. [can_expire]: offsets may disappear."""
    if register.extra:
        return []
    marks = [(w.hi, 1, w.lo, n, w) for n, w in enumerate(register.writes.values()) if w.is_sure]
    for n, read in enumerate(register.reads):
        write = register.writes.get(read.value)
        if write is not None:
            marks.append((read.hi, 1, write.lo, n, read))
    asks = [(read.lo, 0, 0, n, read) for n, read in enumerate(register.reads)]
    latest, found, reported = (-FOREVER, None), [], set()
    for _, is_mark, lo, _, access in sorted(marks + asks, key=lambda m: m[:4]):
        if is_mark:
            latest = max(latest, (lo, access), key=lambda pair: pair[0])
        elif can_expire and access.value == NONE:
            continue
        elif _last_moment(register, access) < latest[0] and latest[1].value not in reported:
            reported.add(latest[1].value)
            found.append(_violation(register, access, latest[1], origin))
    return found


def _last_moment(register, read):
    if read.value != NONE:
        return register.writes[read.value].hi
    return max((d.hi for d in register.deletes if d.lo <= read.hi), default=-FOREVER)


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
