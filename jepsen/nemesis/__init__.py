"""The faults, with one file for each family. base.py says what a fault is."""

import fnmatch

from jepsen.nemesis import (
    backlog,
    changes,
    clients,
    clocks,
    connections,
    corruption,
    cpu,
    crash,
    deposed,
    disaster,
    disks,
    flaky,
    kafka,
    minority,
    mtu,
    operator,
    partition,
    pause,
    proxy,
    restart,
)

FAMILIES = {
    module.__name__.rsplit(".", 1)[1]: module.FAULTS
    for module in (
        partition,
        flaky,
        mtu,
        connections,
        crash,
        pause,
        cpu,
        disks,
        corruption,
        clocks,
        clients,
        restart,
        operator,
        kafka,
        proxy,
        changes,
        disaster,
        minority,
        backlog,
        deposed,
    )
}
FAULTS = {fault.name: fault for faults in FAMILIES.values() for fault in faults}


def named(words):
    """The faults with these names and of these families, each once. A name may have wildcards.
    Raises KeyError for a word that names nothing."""
    found = {}
    for word in words:
        matches = FAMILIES.get(word) or [FAULTS[name] for name in fnmatch.filter(FAULTS, word)]
        if not matches:
            raise KeyError(word)
        found.update((fault.name, fault) for fault in matches)
    return list(found.values())
