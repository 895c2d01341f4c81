"""Says from the present faults whether a cluster must work."""

import itertools
import threading


def majority(nodes):
    return len(nodes) // 2 + 1


def core(nodes, is_healthy, is_clear):
    """The largest set of healthy nodes in which each two are connected without loss in both
    directions; [] if it is no majority. If there is such a set, the cluster must work."""
    healthy = [node for node in nodes if is_healthy(node)]
    for size in range(len(healthy), majority(nodes) - 1, -1):
        for candidates in itertools.combinations(healthy, size):
            if all(is_clear(a, b) for a, b in itertools.combinations(candidates, 2)):
                return list(candidates)
    return []


class Health:
    """Which nodes of [lab] can be expected to work. A fault reports the nodes that it impairs.
    Stopped processes and the rules of the network are read from the lab."""

    def __init__(self, lab):
        self.lab = lab
        self.lock = threading.Lock()  # guards self.impairments
        self.impairments = {}  # id -> the names of the faults that keep the node from working

    def impair(self, i, what):
        """The node cannot be expected to work because of [what], until relieve()."""
        with self.lock:
            self.impairments.setdefault(i, set()).add(what)

    def relieve(self, i, what):
        with self.lock:
            self.impairments.get(i, set()).discard(what)

    def relieve_all(self):
        with self.lock:
            self.impairments.clear()

    def is_healthy(self, i):
        return self.lab.is_alive(i) and not self.impairments.get(i)

    def core(self):
        """The names of a healthy majority whose nodes are all connected, or []."""

        def are_connected(a, b):
            return self.lab.net.is_clear(self.lab.names[a], self.lab.names[b])

        return [self.lab.names[i] for i in core(self.lab.ids, self.is_healthy, are_connected)]

    def reaches_clients(self, names):
        """Whether every place of clients is connected with each of these nodes."""
        return all(
            self.lab.net.is_clear(place, name) for place in self.lab.client_places for name in names
        )
