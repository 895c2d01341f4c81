"""Counts for each bot that it owns. Start it twice with the nodes as arguments, then kill one."""

import os
import sys

import roster
from roster import probes


def work(shard: roster.Shard) -> None:
    while shard.is_mine():
        print(f"{shard.name} is at {shard.offset}\n", end="", flush=True)
        shard.save(shard.offset + 1)
        shard.sleep(1)


client = roster.Client(sys.argv[1:] or ["127.0.0.1:9095"])
worker = roster.Worker(client, "crew", ["bots"], work)
if port := os.environ.get("PROBE_PORT"):
    probes.start_http_server(worker, int(port))
client.create_shards("bots", ["alice", "bob", "carol", "dave"])
worker.run()
