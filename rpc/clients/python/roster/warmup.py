"""Warm-up: runs `prepare` for announced shards, and `discard` for those that are not assigned."""

from __future__ import annotations

import threading
from collections.abc import Collection
from typing import TYPE_CHECKING

from .execution import spawn
from .transport import Json

if TYPE_CHECKING:
    from .member import Member


class IncomingShard:
    """A shard that is planned to move here. Another worker still owns it, so only read.

    `offset` and `text` were committed when it was announced. The work may begin at a later offset.
    """

    def __init__(self, shard_id: str, entry: Json) -> None:
        self.id = shard_id
        self.topic, self.name = shard_id.split("/")
        self.offset: int = entry.get("offset", 0)
        self.text: str = entry.get("text", "")
        self.owner_address: str | None = entry.get("address")
        self._is_pending, self._is_ready = True, False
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
        for shard in self.incoming.values():
            if shard.id not in announced:
                shard._is_pending = False
                if shard.id not in assigned:
                    shard._settled.set()
        for shard_id, entry in announced.items():
            if shard_id not in self.incoming and shard_id not in self.member.shards:
                self.start(IncomingShard(shard_id, entry))

    def ready(self) -> list[str]:
        return [s.id for s in self.incoming.values() if s._is_ready and s._is_pending]

    def claim(self, shard_id: str) -> bool:
        """Passes what was prepared to the work. Returns False if the work must wait."""
        if shard := self.incoming.get(shard_id):
            if not shard._is_ready or shard._settled.is_set():
                return False
            self.incoming.pop(shard_id)._settled.set()
        return True

    def start(self, shard: IncomingShard) -> None:
        self.incoming[shard.id] = shard
        spawn(f"prepare-{shard.id}", lambda: self.run(shard))

    def run(self, shard: IncomingShard) -> None:
        member, events = self.member, self.member.events
        events.call(events.prepare, shard)
        shard._is_ready = True
        member.wakeup()
        shard._settled.wait()
        if self.incoming.get(shard.id) is shard:
            events.call(events.discard, shard)
            with member.changed:
                del self.incoming[shard.id]
                member.wakeup()
                member.changed.notify_all()
