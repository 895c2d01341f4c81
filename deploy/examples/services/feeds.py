"""Keeps one connection open for each tenant (docs/guides/records.md)."""

import asyncio
import contextlib
import json
import sqlite3

import roster


def list_tenants() -> list[str]:
    with contextlib.closing(sqlite3.connect("app.db")) as db:
        return [str(tenant_id) for (tenant_id,) in db.execute("SELECT id FROM tenants")]


async def apply(tenant: str, change: dict[str, str]) -> None:
    print(tenant, change["text"], flush=True)


async def work(shard: roster.AsyncShard) -> None:
    connecting = asyncio.open_connection("localhost", 8700)
    reader, writer = await shard.wait_for(asyncio.wait_for(connecting, 10))
    with contextlib.closing(writer):
        request = [shard.name, shard.cursor, shard.start_timestamp]
        writer.write(json.dumps(request).encode() + b"\n")
        while line := await shard.wait_for(reader.readline()):
            change = json.loads(line)
            await apply(shard.name, change)
            shard.save_cursor(change["id"])


client = roster.Client("localhost:9095")
roster.Worker(client, "feeds", ["tenants"], work, sync_shards={"tenants": list_tenants}).run()
