"""The faults, with one file for each family. base.py says what a fault is."""

from jepsen.nemesis import (
    changes,
    clients,
    clocks,
    connections,
    corruption,
    cpu,
    crash,
    disaster,
    disks,
    flaky,
    kafka,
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
    )
}
FAULTS = {fault.name: fault for faults in FAMILIES.values() for fault in faults}


def named(words):
    """The faults with these names and of these families, each once."""
    found = {}
    for word in words:
        some = FAMILIES.get(word) or [FAULTS[word]]
        found.update((fault.name, fault) for fault in some)
    return list(found.values())
