"""CPU-bound work on 64 shards is not interrupted. It needs a machine that does not stall."""

import time

import roster
from roster.testing import Throwaway

SHARDS = 64
RUN_S = 20
starts = []
pauses = []


def work(shard):
    starts.append(shard.id)
    while shard.is_mine():
        until = time.thread_time() + 0.01
        while time.thread_time() < until:
            pass
    if time.monotonic() < end:
        pauses.append(shard.id)


with Throwaway() as node:
    node.client.create_shards("bots", [str(i) for i in range(SHARDS)])
    end = time.monotonic() + RUN_S
    with roster.Worker(node.client, "crew", ["bots"], work):
        time.sleep(RUN_S)
assert (len(starts), len(pauses)) == (SHARDS, 0), f"{len(starts)} starts, {len(pauses)} pauses"
