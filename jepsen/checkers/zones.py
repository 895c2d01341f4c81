"""Is each register linearizable? An exact result in O(n log n), for registers whose values are
unique.

The method is that of Gibbons and Korach. All accesses to one value form a cluster. Let f be the
earliest end and s the latest begin in the cluster. If f < s, the register had this value all the
time from f to s (a forward zone). Otherwise all accesses may have happened at one moment
anywhere in [s, f] (a backward zone). The register is linearizable if and only if no read ends
before its write begins, no two forward zones overlap, and no backward zone lies inside a forward
one. Writes of unknown outcome that nobody has read are left out, because they may never have
happened.
"""

import bisect
import itertools

from jepsen.checkers.ops import FOREVER
from jepsen.checkers.registers import NONE, describe
from jepsen.checkers.verdict import Violation, seconds


class Zone:
    """The accesses to one value. [write] is None for the initial value."""

    __slots__ = ("value", "write", "first", "last", "earliest_end", "latest_begin")

    def __init__(self, value, write, reads):
        self.value, self.write = value, write
        accesses = reads if write is None else [write, *reads]
        self.first = min(accesses, key=lambda access: access.hi)
        self.last = max(accesses, key=lambda access: access.lo)
        self.earliest_end = self.first.hi if write is not None else -FOREVER
        self.latest_begin = self.last.lo

    @property
    def is_forward(self):
        return self.earliest_end < self.latest_begin


def find_zones(register):
    """Returns the zones, and (read, write) for each read that ended before its write began. The
    initial value NONE has a zone from the beginning of time."""
    reads = {}
    for access in register.reads:
        reads.setdefault(access.value, []).append(access)
    zones, early_reads = [], []
    for value in set(register.writes) | set(reads):
        write = register.writes.get(value)
        its_reads = reads.get(value, [])
        if write is not None:
            if not its_reads and not write.is_sure:
                continue
            early_reads += [(read, write) for read in its_reads if read.hi < write.lo]
        zones.append(Zone(value, write, its_reads))
    return zones, early_reads


def check_register(register, origin=0):
    """The first violation of `linearizability` in a register without ambiguous values, or None."""
    zones, early_reads = find_zones(register)
    if early_reads:
        read, write = early_reads[0]
        return _violation(
            register,
            [read, write],
            f"{describe(read)} ended at "
            f"{seconds(read.hi, origin)}, before its commit can have taken effect",
        )
    forward = [zone for zone in zones if zone.is_forward]
    forward.sort(key=lambda zone: zone.earliest_end)
    for before, after in itertools.pairwise(forward):
        if after.earliest_end < before.latest_begin:
            return _overlap_violation(register, before, after, origin)
    begins = [zone.earliest_end for zone in forward]
    for zone in zones:
        if zone.is_forward:
            continue
        # Forward zones do not overlap, so only the last that begins before it can contain it.
        at = bisect.bisect_left(begins, zone.latest_begin) - 1
        if at >= 0 and forward[at].latest_begin > zone.earliest_end:
            return _overlap_violation(register, forward[at], zone, origin)
    return None


def _overlap_violation(register, outer, inner, origin):
    """[outer]'s value was there before and after a moment at which [inner]'s value must have been
    there."""
    if outer.value == NONE:
        begin = "from the beginning"
    else:
        begin = f"at {seconds(outer.earliest_end, origin)} ({describe(outer.first)})"
    text = (
        f"{outer.value} was there {begin} and still at {seconds(outer.latest_begin, origin)} "
        f"({describe(outer.last)}), yet {inner.value} was in between ({describe(inner.first)}, "
        f"{seconds(inner.first.lo, origin)} to {seconds(inner.first.hi, origin)})"
    )
    return _violation(register, [outer.first, inner.first, inner.last, outer.last], text)


def _violation(register, accesses, text):
    events = sorted({index for access in accesses for index in access.op.events()})
    ends = [access.op.ended for access in accesses if access.op.ended < FOREVER]
    return Violation(
        "linearizability",
        "registers",
        f"{register}: {text}",
        events,
        min(access.op.call for access in accesses),
        max(ends + [access.op.call for access in accesses]),
    )
