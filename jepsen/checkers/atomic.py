"""Atomicity across registers: the partitions of a commit are written at one moment, and those of a
fetch are read at one moment.

Each register alone may be linearizable although a fetch sees half of a commit. Here the
operations of a group are the nodes of a graph. There is an edge if one operation certainly took
effect before another: because it ended before the other began, because a write comes before its
reads, or because all accesses to one value come before the write of the next value (the zones
say which value came first). A cycle is a violation. If the zones say nothing about the order of
two values, there is no edge. So the check finds no false violations, but misses some true ones.
The `log` checker finds those in the log.
"""

import bisect
import collections

from jepsen.checkers import zones
from jepsen.checkers.ops import FOREVER
from jepsen.checkers.registers import describe
from jepsen.checkers.verdict import Violation


def check_group(registers, origin=0):
    """The violations of one group's registers that have no ambiguous values. Reports at most one
    cycle."""
    accesses_by_op = collections.Counter(
        id(access.op) for register in registers for access in register.accesses()
    )
    if all(count == 1 for count in accesses_by_op.values()):
        return  # no operation spans two registers
    for register in _confirm_read_commits(registers):
        found = zones.check_register(register, origin)
        if found:
            found.text += " (it was one request with a commit that was read)"
            yield found
            return
    graph = _Graph()
    for register in registers:
        graph.add_register(register)
    graph.add_real_time()
    cycle = graph.find_cycle()
    if cycle:
        yield _violation(cycle)


def _confirm_read_commits(registers):
    """A commit had an unknown outcome, and one of its values was read. So it took effect in all its
    partitions. Yields the registers for which this makes a difference."""
    read_by = {}  # such a commit -> the earliest end of a read that has seen it
    for register in registers:
        for read in register.reads:
            write = register.writes.get(read.value)
            if write is not None and not write.is_sure:
                read_by[write.op] = min(read_by.get(write.op, FOREVER), read.hi)
    for register in registers:
        if not any(write.is_sure for write in register.writes.values()):
            continue
        has_changed = False
        for write in register.writes.values():
            if not write.is_sure and write.op in read_by:
                write.is_sure = True
                write.hi = min(write.hi, read_by[write.op])
                has_changed = True
        if has_changed:
            yield register


class _Graph:
    """Nodes are numbers. Each op has one, by its id, and so has each link of a chain. Chains keep
    the number of edges linear when they express an order of intervals."""

    def __init__(self):
        self.edges = []  # node -> the nodes that come after it
        self.by_op = {}  # id(op) -> its node
        self.accesses = {}  # op's node -> one of its accesses
        self.times = {}  # op's node -> (lo, hi)

    def _new_node(self):
        self.edges.append([])
        return len(self.edges) - 1

    def _node_of(self, access):
        """The node of the access's operation, whose interval it narrows to that of the access."""
        key = id(access.op)
        if key not in self.by_op:
            node = self._new_node()
            self.by_op[key] = node
            self.accesses[node] = access
        node = self.by_op[key]
        lo, hi = self.times.get(node, (access.lo, access.hi))
        self.times[node] = (max(lo, access.lo), min(hi, access.hi))
        return node

    def _chain(self, entries):
        """entries: [(time, node)]. Returns a function that finds the link to which all nodes with
        an earlier time lead, or None."""
        ordered = sorted(entries)
        times = [time for time, _ in ordered]
        links = []
        for _, node in ordered:
            link = self._new_node()
            self.edges[node].append(link)
            if links:
                self.edges[links[-1]].append(link)
            links.append(link)

        def before(time):
            at = bisect.bisect_left(times, time)
            return links[at - 1] if at else None

        return before

    def add_register(self, register):
        register_zones, _ = zones.find_zones(register)
        ends = self._order_within_zones(register, register_zones)
        self._order_between_zones(register_zones, ends)

    def _order_within_zones(self, register, register_zones):
        """A write precedes its reads, and all of them precede a new node that ends the zone.
        Returns (the zone's earliest end, that node) for each zone."""
        reads = collections.defaultdict(list)
        for read in register.reads:
            reads[read.value].append(self._node_of(read))
        ends = []
        for zone in register_zones:
            end = self._new_node()
            ends.append((zone.earliest_end, end))
            for node in reads[zone.value]:
                self.edges[node].append(end)
            if zone.write is not None:
                write = self._node_of(zone.write)
                self.edges[write].append(end)
                self.edges[write].extend(n for n in reads[zone.value] if n != write)
        return ends

    def _order_between_zones(self, register_zones, ends):
        """A write follows the ends of all zones that certainly came before its own."""
        before = self._chain(ends)
        ends_by_time = sorted(ends)
        times = [time for time, _ in ends_by_time]
        for zone, (_, own_end) in zip(register_zones, ends):
            if zone.write is None:
                continue
            write = self._node_of(zone.write)
            link = before(min(zone.earliest_end, zone.latest_begin))
            if link is not None:
                self.edges[link].append(write)
            if zone.is_forward:
                # Zones whose earliest end lies inside this one precede it, too. The chain cannot
                # express that, because it also contains this zone's own end.
                first = bisect.bisect_left(times, zone.earliest_end)
                beyond = bisect.bisect_left(times, zone.latest_begin)
                for _, end in ends_by_time[first:beyond]:
                    if end != own_end:
                        self.edges[end].append(write)

    def add_real_time(self):
        """An operation follows all that had ended when it began."""
        before = self._chain([(hi, node) for node, (_, hi) in self.times.items() if hi < FOREVER])
        for node, (lo, _) in self.times.items():
            link = before(lo)
            if link is not None:
                self.edges[link].append(node)

    def find_cycle(self):
        """The accesses of a cycle's operations in their order, or None."""
        # Remove nodes without incoming edges while there are any. The rest is in or after a cycle.
        incoming = [0] * len(self.edges)
        for targets in self.edges:
            for target in targets:
                incoming[target] += 1
        ready = [n for n, count in enumerate(incoming) if count == 0]
        left = len(self.edges)
        while ready:
            node = ready.pop()
            left -= 1
            for target in self.edges[node]:
                incoming[target] -= 1
                if incoming[target] == 0:
                    ready.append(target)
        if not left:
            return None
        return self._shortest_cycle({n for n, count in enumerate(incoming) if count > 0})

    def _shortest_cycle(self, rest):
        """The shortest cycle through the first operation that is in one."""
        for start in sorted(n for n in rest if n in self.accesses):
            predecessors = {start: None}
            queue = collections.deque([start])
            while queue:
                node = queue.popleft()
                for target in self.edges[node]:
                    if target == start:
                        return self._accesses_on_path(node, predecessors)
                    if target in rest and target not in predecessors:
                        predecessors[target] = node
                        queue.append(target)
        return []

    def _accesses_on_path(self, node, predecessors):
        """Those from the start of a search to [node]. Links of chains have none."""
        path = []
        while node is not None:
            if node in self.accesses:
                path.append(self.accesses[node])
            node = predecessors[node]
        return path[::-1]


def _violation(cycle):
    names = " < ".join(describe(access) for access in cycle + cycle[:1])
    events = sorted({index for access in cycle for index in access.op.events()})
    ends = [access.op.ended for access in cycle if access.op.ended < FOREVER]
    return Violation(
        "linearizability",
        "registers",
        f"{cycle[0].op.group}: each must have taken effect before the next, round a circle: "
        f"{names}",
        events,
        min(access.op.call for access in cycle),
        max(ends, default=0),
    )
