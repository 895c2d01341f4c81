"""Relates a list of names to the shards that splits and merges have made of them."""

from __future__ import annotations

import dataclasses


@dataclasses.dataclass(frozen=True)
class Partition:
    """A topic lists its partitions by number, so parents come before their children."""

    number: int
    name: str  # For a deleted parent, the name that it had.
    is_live: bool
    parents: list[int]


def with_descendants(partitions: list[Partition], names: set[str]) -> set[str]:
    """Returns the live shards that have one of the names, or descend from one."""
    family: set[int] = set()
    for partition in partitions:
        if partition.name in names or family.intersection(partition.parents):
            family.add(partition.number)
    return {each.name for each in partitions if each.is_live and each.number in family}


def present_names(partitions: list[Partition]) -> set[str]:
    """Returns the names of the live shards and of their ancestors, even deleted ones."""
    names = set()
    ancestors: set[int] = set()
    for partition in reversed(partitions):
        if partition.is_live or partition.number in ancestors:
            names.add(partition.name)
            ancestors.update(partition.parents)
    return names
