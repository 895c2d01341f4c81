"""A member whose release never comes, which `rosterctl work` cannot play.

It takes a shard, says that it leaves, and beats on without releasing until it gets 410. Then it
falls silent. It runs no command, but it writes its promises into the journal, so that
checkers/owners.py can see whether anybody has begun before their end.
"""

import time
import uuid

RELEASE_MS = 500


class Hoarder:
    def __init__(self, group, session_ms):
        self.group, self.name = group, next(group.names)
        self.path = f"groups/{group.name}/members/{uuid.uuid4()}"
        self.about = {"topics": [group.topic], "address": self.name, "session_ms": session_ms,
                      "release_ms": RELEASE_MS, "wait_ms": 0}
        self.version, self.share = 0, {}
        self.promises = {}  # (shard, owner epoch) -> its end in nanoseconds

    def is_sent_away(self):
        """Sends one beat."""
        sent = time.monotonic_ns()
        beat = {**self.about, "version": self.version, "leaving": bool(self.promises)}
        status, told = self.group.fleet.call("PUT", self.path, beat)
        if status == 200:
            self.version, self.share = told["version"], told.get("shards", self.share)
            epochs = {shard: start["owner_epoch"] for shard, start in self.share.items()}
            for held in {**epochs, **told.get("release", {})}.items():
                self.promises[held] = sent + told["valid_ms"] * 10**6
        return status == 410

    def live(self):
        self.group.wait(self.is_sent_away)
        for (shard, epoch), end in self.promises.items():
            self.group.note("hoarded", self.name, shard.split("/")[1], end, epoch)
