"""A worker inside a web server: ROSTER=127.0.0.1:9095 uvicorn example_fastapi:app"""

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator

from fastapi import FastAPI, Response

import roster


async def work(shard: roster.AsyncShard) -> None:
    while shard.is_mine():
        print(f"{shard.name} is at {shard.offset}", flush=True)
        shard.save(shard.offset + 1)
        await shard.sleep(1)


@contextlib.asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    client = roster.Client(os.environ.get("ROSTER", "127.0.0.1:9095").split(","))
    await asyncio.to_thread(client.create_shards, "bots", ["alice", "bob", "carol", "dave"])
    async with roster.Worker(client, "crew", ["bots"], work) as app.state.worker:
        yield


app = FastAPI(lifespan=lifespan)


@app.get("/livez")
async def live() -> Response:
    """The server outlives a worker that has ended with an error, so it needs a restart then."""
    return Response(status_code=503 if app.state.worker.status().state == "failed" else 200)


@app.get("/readyz")
async def ready(response: Response) -> dict[str, object]:
    status = app.state.worker.status()
    response.status_code = 200 if status.ready else 503
    return {"state": status.state, "shards": app.state.worker.shards()}
