"""Stands in for your database and for a provider of feeds (docs/guides/records.md).

A feed begins after a change's id or at a time, and then stays open.
"""

import asyncio
import json
import sqlite3

db = sqlite3.connect("app.db")
db.executescript("""
    CREATE TABLE tenants (id INTEGER PRIMARY KEY);
    INSERT INTO tenants VALUES (17), (42);
    CREATE TABLE changes (id INTEGER PRIMARY KEY, tenant INTEGER, time INTEGER, text TEXT);
    INSERT INTO changes VALUES (1, 17, strftime('%s', 'now', '-7 days'), 'signed up'),
                               (2, 17, strftime('%s', 'now', '-20 hours'), 'paid'),
                               (3, 42, strftime('%s', 'now', '-20 hours'), 'signed up');
""")
QUERY = "SELECT id, text FROM changes WHERE tenant = ? AND id > ? AND time >= ? ORDER BY id"


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    tenant, after, since = json.loads(await reader.readline())
    while not reader.at_eof():
        for change_id, text in db.execute(QUERY, (int(tenant), int(after or 0), since or 0)):
            writer.write(json.dumps({"id": str(change_id), "text": text}).encode() + b"\n")
            after = change_id
        await asyncio.sleep(0.2)
    writer.close()


async def main() -> None:
    server = await asyncio.start_server(serve, "localhost", 8700)
    print("listening", flush=True)
    await server.serve_forever()


asyncio.run(main())
