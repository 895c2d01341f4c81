"""Serves tenants from memory (docs/guides/stateful.md).

Usage: tenants.py NAME RACK CAPACITY [LABEL...]
"""

import sys

import roster

type State = dict[str, int]

prepared: dict[str, State] = {}  # copies of shards that run elsewhere
states: dict[tuple[str, int], State] = {}  # by shard and owner epoch


def load(shard: roster.Shard | roster.IncomingShard) -> State:
    return {"offset": shard.offset}  # stands for minutes of reading


def prepare(shard: roster.IncomingShard) -> None:
    prepared[shard.id] = load(shard)  # a refresh replaces the old copy


def discard(shard: roster.IncomingShard) -> None:
    prepared.pop(shard.id, None)


def work(shard: roster.Shard) -> None:
    key = shard.id, shard.owner_epoch
    if key not in states:
        state = prepared.pop(shard.id, None)
        with open("starts.txt", "a") as starts:
            print("warm" if state else "cold", file=starts)
        states[key] = state or load(shard)
    while shard.sleep(60):
        pass


def unload(shard_id: str, owner_epoch: int) -> None:
    states.pop((shard_id, owner_epoch), None)


name, rack, capacity, *labels = sys.argv[1:]
roster.Worker(
    roster.Client("localhost:9095"),
    "index",
    ["tenants"],
    work,
    prepare=prepare,
    discard=discard,
    unload=unload,
    name=name,
    rack=rack,
    capacity=int(capacity),
    labels=labels,
    drain_timeout=600,
).run()
