"""A member that never releases its shards, which `rosterctl work` cannot simulate.

It takes a shard, says that it leaves, and keeps sending heartbeats without releasing until it gets
410. Then it falls silent. It runs no command, but it writes its leases into the journal, so that
checkers/owners.py can see whether anybody has begun before their end.
"""

import time
import uuid

RELEASE_MS = 500


class StuckMember:
    def __init__(self, group, session_ms):
        self.group, self.name = group, next(group.names)
        self.path = f"groups/{group.name}/members/{uuid.uuid4()}"
        self.about = {
            "topics": [group.topic],
            "address": self.name,
            "session_ms": session_ms,
            "release_ms": RELEASE_MS,
            "wait_ms": 0,
        }
        self.version, self.assignment = 0, {}
        self.leases = {}  # (shard, owner epoch) -> its end in nanoseconds

    def is_fenced(self):
        """Sends one heartbeat."""
        sent = time.monotonic_ns()
        heartbeat = {**self.about, "version": self.version, "leaving": bool(self.leases)}
        status, response = self.group.fleet.call("PUT", self.path, heartbeat)
        if status == 200:
            self.version, self.assignment = (
                response["version"],
                response.get("shards", self.assignment),
            )
            epochs = {shard: start["owner_epoch"] for shard, start in self.assignment.items()}
            for held in {**epochs, **response.get("release", {})}.items():
                self.leases[held] = sent + response["valid_ms"] * 10**6
        return status == 410

    def live(self):
        self.group.wait(self.is_fenced)
        for (shard, epoch), end in self.leases.items():
            self.group.note("withheld", self.name, shard.split("/")[1], end, epoch)
