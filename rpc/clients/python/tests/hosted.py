"""An application with two workers, whose drains never time out. test_servers.py runs it."""

import contextlib
import os

from fastapi import FastAPI

import roster


def new_worker(group):
    async def work(shard):
        os.write(1, f"process {os.getpid()} works in {group}\n".encode())
        await shard.sleep(3600)

    client = roster.Client(os.environ["ROSTER"])
    name = os.environ.get("NAME")
    return roster.Worker(
        client, group, ["bots"], work, name=name, session_timeout=300, drain_timeout=3600
    )


workers = [new_worker("crew"), new_worker("guests")]


@contextlib.asynccontextmanager
async def lifespan(_app):
    try:
        async with workers[0].lifespan(), workers[1].lifespan():
            yield
            held = sum(worker.status().shard_count for worker in workers)
            print(f"the port is closed, with {held} shards", flush=True)
    finally:
        print("the resources are closed", flush=True)


app = FastAPI(lifespan=lifespan)


@app.get("/states")
async def states():
    return [worker.status().state for worker in workers]


@app.get("/shards")
async def shards():
    return [worker.status().shard_count for worker in workers]
