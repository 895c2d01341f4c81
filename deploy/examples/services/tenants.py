"""Serves tenants from memory (docs/guides/stateful.md).

Usage: tenants.py NAME RACK CAPACITY [LABEL...]
"""

import dataclasses
import os
import sys
from pathlib import Path

import roster


def bookings(tenant: str) -> list[int]:
    """Stands in for a log of changes. Each line of the file books that many seats."""
    path = Path(os.environ.get("BOOKINGS", "."), f"{tenant}.txt")
    return [int(line) for line in path.read_text().splitlines()]


@dataclasses.dataclass
class State:
    offset: int = 0  # It contains the bookings before this one.
    seats: int = 0

    def apply(self, booking: int) -> None:
        self.seats += booking
        self.offset += 1

    def catch_up(self, tenant: str, offset: int) -> None:
        for booking in bookings(tenant)[self.offset : offset]:
            self.apply(booking)


prepared: dict[str, State] = {}  # copies of shards that run elsewhere
states: dict[tuple[str, int], State] = {}  # by shard and owner epoch


def prepare(shard: roster.IncomingShard) -> None:
    state = State()
    for booking in bookings(shard.name)[: shard.offset]:  # stands for minutes of reading
        if not shard.is_pending():
            return  # the work may be waiting, and gets the previous copy
        state.apply(booking)
    prepared[shard.id] = state  # a refresh replaces the old copy


def discard(shard: roster.IncomingShard) -> None:
    prepared.pop(shard.id, None)


def work(shard: roster.Shard) -> None:
    key = shard.id, shard.owner_epoch
    if key not in states:
        state = prepared.pop(shard.id, None)
        with open("starts.txt", "a") as starts:
            print("warm" if state else "cold", file=starts)
        states[key] = state or State()
    state = states[key]
    state.catch_up(shard.name, shard.offset)  # a copy can be minutes old

    while shard.is_mine():
        if new := bookings(shard.name)[shard.offset :]:
            for booking in new:
                state.apply(booking)
            shard.save(shard.offset + len(new))
            shard.flush()
            Path(f"{shard.name}.seats").write_text(f"{state.seats}\n")
        shard.sleep(0.2)


def unload(shard_id: str, owner_epoch: int) -> None:
    states.pop((shard_id, owner_epoch), None)


name, rack, capacity, *labels = sys.argv[1:]
roster.Worker(
    roster.Client("localhost:9095"),
    "index",
    ["tenants"],
    work,
    prepare=prepare,
    prepare_timeout=600,
    discard=discard,
    unload=unload,
    name=name,
    rack=rack,
    capacity=int(capacity),
    labels=labels,
    drain_timeout=600,
).run()
