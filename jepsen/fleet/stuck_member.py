"""A member that never releases its shards, which `rosterctl work` cannot simulate.

It takes a shard, says that it leaves, and keeps sending heartbeats without releasing until it gets
410. Then it falls silent. It runs no command, but it writes its leases into the journal, so that
checkers/owners.py can see whether anybody has begun before their end.
"""

import time
import uuid

RELEASE_MS = 500


class StuckMember:
    def __init__(self, group, session_timeout_ms):
        self.group = group
        self.name = next(group.names)
        self.path = f"groups/{group.name}/members/{uuid.uuid4()}"
        self.settings = {
            "topics": [group.topic],
            "address": self.name,
            "session_timeout_ms": session_timeout_ms,
            "release_timeout_ms": RELEASE_MS,
            "wait_ms": 0,
        }
        self.version = 0
        self.assignment = {}
        self.leases = {}  # (shard, owner epoch) -> its end in nanoseconds

    def send_heartbeat(self):
        """Returns whether the member has been fenced."""
        sent_ns = time.monotonic_ns()
        heartbeat = {**self.settings, "version": self.version, "leaving": bool(self.leases)}
        status, response = self.group.fleet.call("PUT", self.path, heartbeat)
        if status == 200:
            self.version = response["version"]
            self.assignment = response.get("shards", self.assignment)
            epochs = {shard: start["owner_epoch"] for shard, start in self.assignment.items()}
            # The lease also covers the shards that it is asked to release.
            epochs.update(response.get("release", {}))
            for shard, epoch in epochs.items():
                self.leases[shard, epoch] = sent_ns + response["valid_ms"] * 10**6
        return status == 410

    def run(self):
        self.group.wait(self.send_heartbeat)
        for (shard, epoch), end in self.leases.items():
            _topic, shard_name = shard.split("/")
            self.group.note("withheld", self.name, shard_name, number=end, epoch=epoch)
