"""Counts for each bot that it owns. Start it twice with the nodes as arguments, then kill one."""

import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import roster


def work(shard: roster.Shard) -> None:
    while shard.is_mine():
        print(f"{shard.name} is at {shard.offset}\n", end="", flush=True)
        shard.save(shard.offset + 1)
        shard.sleep(1)


class Probes(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        statuses = {"/livez": 200, "/readyz": 200 if worker.status().ready else 503}
        self.send_response_only(statuses.get(self.path, 404))
        self.end_headers()


client = roster.Client(sys.argv[1:] or ["127.0.0.1:9095"])
worker = roster.Worker(client, "crew", ["bots"], work)
if port := os.environ.get("PROBE_PORT"):
    probes = ThreadingHTTPServer(("", int(port)), Probes)
    threading.Thread(target=probes.serve_forever, daemon=True).start()
client.create_shards("bots", ["alice", "bob", "carol", "dave"])
worker.run()
