"""Warm-up: runs `prepare` for announced shards, and `discard` for those that are not assigned."""

import threading
from collections.abc import Collection

from ._runtime import spawn
from ._transport import Json
lazy from ._member import Member


class IncomingShard:
    """A shard that is planned to move here. Another worker still owns it, so only read.

    It is the argument of `prepare` and `discard`. Their tests may create one.
    """

    id: str
    """The topic and the name, as in `"bots/alice"`."""
    topic: str
    """The shard's topic."""
    name: str
    """The shard's name."""
    offset: int
    """The committed offset when the move was announced. The work may begin at a later one."""
    text: str
    """The text that was saved with that offset."""
    cursor: str | None
    """Like `BaseShard.cursor`, when the move was announced."""
    start_timestamp: float | None
    """Like `BaseShard.start_timestamp`, when the move was announced."""
    owner_address: str | None
    """The `address` of the current owner, from which state can be copied."""

    def __init__(
        self,
        shard_id: str,
        *,
        offset: int = 0,
        text: str = "",
        timestamp: float | None = None,
        owner_address: str | None = None,
    ) -> None:
        self.id = shard_id
        self.topic, self.name = shard_id.split("/")
        self.offset = offset
        self.text = text
        self.cursor = text or None
        self.start_timestamp = None if text else timestamp
        self.owner_address = owner_address
        self._is_pending = True
        self._is_ready = False  # `prepare` has returned.
        self._settled = threading.Event()  # Its work has started, or the move is cancelled.

    def is_pending(self) -> bool:
        """Whether the move still waits for `prepare`. If it is false, return soon."""
        return self._is_pending


class Warmup:
    """Callers hold the member's lock. A shard's prepare, discard and work never overlap."""

    def __init__(self, member: Member) -> None:
        self.member = member
        self.incoming: dict[str, IncomingShard] = {}

    def update(self, announced: Json, assigned: Collection[str]) -> None:
        """Ends the wait for the shards that are no longer announced."""
        for shard in self.incoming.values():
            if shard.id not in announced:
                shard._is_pending = False
                if shard.id not in assigned:
                    shard._settled.set()

    def unstarted(self, announced: Json) -> list[str]:
        known = self.member.shards
        return [each for each in announced if each not in self.incoming and each not in known]

    def ready(self) -> list[str]:
        shards = self.incoming.values()
        return [shard.id for shard in shards if shard._is_ready and shard._is_pending]

    def claim(self, shard_id: str) -> bool:
        """Passes what was prepared to the work. Returns False if the work must wait."""
        shard = self.incoming.get(shard_id)
        if shard is None:
            return True
        is_being_discarded = shard._settled.is_set()
        if not shard._is_ready or is_being_discarded:
            return False
        del self.incoming[shard_id]
        shard._settled.set()
        return True

    def start(self, shard_id: str, entry: Json) -> None:
        time_ms = entry.get("timestamp_ms")
        shard = IncomingShard(
            shard_id,
            offset=entry.get("offset", 0),
            text=entry.get("text", ""),
            timestamp=None if time_ms is None else time_ms / 1000,
            owner_address=entry.get("address"),
        )
        self.incoming[shard.id] = shard
        spawn(f"prepare-{shard.id}", lambda: self.run(shard))

    def run(self, shard: IncomingShard) -> None:
        member = self.member
        events = member.events
        events.call(events.prepare, shard)
        shard._is_ready = True
        member.wakeup()
        shard._settled.wait()
        is_unclaimed = self.incoming.get(shard.id) is shard
        if is_unclaimed:
            events.call(events.discard, shard)
            with member.lock:
                del self.incoming[shard.id]
                member.wakeup()
                member.changed.notify_all()
