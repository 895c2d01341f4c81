"""A worker inside a web server: ROSTER=127.0.0.1:9095 uvicorn example_fastapi:app"""

import os

from fastapi import FastAPI

import roster
from roster import probes


async def work(shard: roster.AsyncShard) -> None:
    while shard.is_mine():
        print(f"{shard.name} is at {shard.offset}", flush=True)
        shard.save(shard.offset + 1)
        await shard.sleep(1)


async def list_bots() -> list[str]:
    """A real service would query its database here."""
    return ["alice", "bob", "carol", "dave"]


client = roster.Client(os.environ.get("ROSTER", "127.0.0.1:9095"))
worker = roster.Worker(client, "crew", ["bots"], work, sync_shards={"bots": list_bots})

app = FastAPI(lifespan=worker.lifespan)  # hands over before the port closes
app.mount("/health", probes.make_asgi_app(worker))  # /health/readyz, /livez and /metrics
