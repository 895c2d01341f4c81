"""Says from the present faults whether a cluster must work. These functions are pure."""

import itertools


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
