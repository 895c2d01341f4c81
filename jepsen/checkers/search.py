"""Linearizability of registers whose values are not unique, because offsets are deleted or may
expire. An exact search follows all states in which the register can be, from event to event.

A configuration consists of a value, the number of deletions of unknown outcome that have taken
effect, and the open operations that have. When an operation ends, only configurations remain in
which it has taken effect. Reads change nothing, so they take effect as soon as they can.
Deletions of unknown outcome are all alike once they were requested, and never end. They only
matter when a read finds no value: then one of them is used up, if one is left. Of two
configurations that differ only in this number, the one that has used fewer can do all that the
other can. The number of configurations depends on how many writes are open at once. Beyond
STATES_MAX the result is "not decided", and the run fails.
"""

from jepsen.checkers.ops import FOREVER
from jepsen.checkers.registers import NONE, describe
from jepsen.checkers.verdict import Violation, seconds

STATES_MAX = 200_000
BEGIN, END = 0, 1  # in this order, so that accesses that touch count as concurrent


class Undecided(Exception):
    """The search has reached STATES_MAX."""


def check_register(register, retention=None, origin=0):
    """The first violation of `linearizability`, or None. [retention] says how many ns after its
    commit an offset may disappear; None: never."""
    accesses = _relevant(register)
    begins = [(access.lo, BEGIN, i) for i, access in enumerate(accesses)]
    ends = [(access.hi, END, i) for i, access in enumerate(accesses) if access.hi < FOREVER]
    search = _Search(accesses, retention)
    try:
        for time, edge, i in sorted(begins + ends):
            if edge == BEGIN:
                search.begin(i)
                continue
            fits = search.end(i, time)
            if not fits:
                return _violation(register, accesses[i], search.values_before, origin)
    except Undecided:
        return Violation(
            "linearizability", "registers", f"{register}: too many operations at once; not decided"
        )
    return None


def _relevant(register):
    """All accesses except writes of unknown outcome that nobody has read. If a value was read and
    only one such write has it, the write took effect before the end of that read."""
    read_by = {}
    for access in register.reads:
        read_by[access.value] = min(read_by.get(access.value, FOREVER), access.hi)
    written_twice = {access.value for access in register.repeated_writes}
    kept = []
    for access in register.accesses():
        if access.is_write and not access.is_sure:
            if access.value not in read_by:
                continue
            if access.value != NONE and access.value not in written_twice:
                access.hi = min(access.hi, read_by[access.value])
                access.is_sure = True
        kept.append(access)
    return kept


class _Search:
    """An operation is its index in [accesses]. A configuration is (value, used, done): the
    register's value, the number of deletions used up, and the open operations that took effect."""

    def __init__(self, accesses, retention):
        self.accesses, self.retention = accesses, retention
        self.open = set()
        self.configurations = {(NONE, 0, frozenset())}
        self.deletions = 0  # deletions of unknown outcome that were requested
        self.values_before = set()
        self.written = {}  # value -> the earliest moment at which it can have been written
        for access in accesses:
            if access.is_write:
                self.written[access.value] = min(self.written.get(access.value, FOREVER), access.lo)

    def begin(self, i):
        access = self.accesses[i]
        is_deletion = access.is_write and access.value == NONE
        if is_deletion and not access.is_sure:
            self.deletions += 1
            return
        self.open.add(i)
        if not access.is_write:
            self.configurations = {
                (value, used, done | {i} if value == access.value else done)
                for value, used, done in self.configurations
            }

    def end(self, i, time):
        """Returns False if there is no configuration in which operation [i] can have taken effect
        by now."""
        self.values_before = {value for value, _, _ in self.configurations}
        reached = self._reachable(i, time)
        if self.accesses[i].is_write and not self.accesses[i].is_sure:
            reached |= self.configurations  # it may have had no effect
        self.open.discard(i)
        fewest_used = {}
        for value, used, done in reached:
            key = (value, done - {i})
            fewest_used[key] = min(used, fewest_used.get(key, used))
        self.configurations = {(value, used, done) for (value, done), used in fewest_used.items()}
        return bool(self.configurations)

    def _reachable(self, i, time):
        """The configurations that can follow by [time], and in which [i] has just taken effect."""
        found, seen = set(), set()
        stack = list(self.configurations)
        while stack:
            configuration = stack.pop()
            if configuration in seen:
                continue
            seen.add(configuration)
            if len(seen) > STATES_MAX:
                raise Undecided
            value, used, done = configuration
            if i in done:
                found.add(configuration)
                continue  # whatever else could be done by now can also be done later
            for other in self.open - done:
                if self.accesses[other].is_write:
                    stack.append(
                        self._after_write(self.accesses[other].value, used, done | {other})
                    )
            waiting_for_none = self._open_reads_of(NONE) - done
            if value != NONE and waiting_for_none:
                if used < self.deletions:
                    stack.append(self._after_write(NONE, used + 1, done))
                age = time - self.written[value]
                if self.retention is not None and age >= self.retention:
                    stack.append(self._after_write(NONE, used, done))
        return found

    def _open_reads_of(self, value):
        reads = (i for i in self.open if not self.accesses[i].is_write)
        return {i for i in reads if self.accesses[i].value == value}

    def _after_write(self, value, used, done):
        """The configuration once [value] is written, and all open reads of it have taken effect."""
        return value, used, done | self._open_reads_of(value)


def _violation(register, access, values, origin):
    possible = ", ".join(sorted(values))
    return Violation(
        "linearizability",
        "registers",
        f"{register}: {describe(access)}, {seconds(access.op.call, origin)} to "
        f"{seconds(access.op.ended, origin)}, fits nowhere: before it the value can only have been "
        f"{possible}",
        access.op.events(),
        access.op.call,
        min(access.op.ended, access.hi),
    )
