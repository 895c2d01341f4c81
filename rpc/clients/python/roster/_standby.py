"""The rule "standby": decides when to load each listed shard, and reports which are ready."""

import heapq
import math

from ._runtime import now
from ._transport import Json
from ._warmup import Phase
lazy from ._member import Member

MAX_LOADS = 8  # A standby's load starts only while fewer run, warm-ups included.
MAX_BACKOFF_S = 60
FETCH_PAUSE_S = 1


class Standby:
    """Callers hold the member's lock."""

    def __init__(self, member: Member) -> None:
        self.member = member
        self.version = 0
        self.refresh_s = math.inf
        self.listed: dict[str, bool | None] = {}  # the readiness that the leader has, if certain
        self.sent: dict[str, bool] = {}  # `standby_ready` of the last heartbeat
        self.fetched: list[str] = []  # its `standby_fetch`
        self.fetch_at = 0.0

    def report(self) -> Json:
        """Returns the fields for a heartbeat. Older nodes would reject them."""
        if not self.version:
            return {}
        self.sent = {}
        for shard_id, known in self.listed.items():
            copy = self.member.warmup.copies.get(shard_id)
            is_ready = copy is not None and copy.is_usable() and not copy.failures
            if is_ready != known:
                self.sent[shard_id] = is_ready
                self.listed[shard_id] = None  # The heartbeat may arrive, and its response be lost.
        self.fetched = self.next_loads()

        fields = {
            "standby_version": self.version,
            "standby_ready": self.sent,
            "standby_fetch": self.fetched,
        }
        return {name: value for name, value in fields.items() if value}

    def receive(self, body: Json) -> None:
        """Takes the response to the heartbeat of the last report()."""
        self.listed.update(self.sent)
        if len(body.get("standby_positions", ())) < len(self.fetched):
            # A fetch ends the long poll, so one that is repeated in vain would be a busy loop.
            self.fetch_at = now() + FETCH_PAUSE_S
        if standby := body.get("standby"):
            self.version = standby["version"]
            self.refresh_s = standby["refresh_ms"] / 1000 or math.inf
            self.listed = dict.fromkeys(standby.get("shards", self.listed))
            # A long poll with the whole list could be abandoned, and then arrive after a change.
            self.member.wakeup()

    def start_loads(self, positions: Json) -> None:
        for shard_id, entry in positions.items():
            if shard_id in self.listed and self.due_at(shard_id) <= now():
                self.member.warmup.start(shard_id, entry, is_warmup=False)

    def next_loads(self) -> list[str]:
        """The longest due come first, so that refreshes cannot starve first loads."""
        time = now()
        if self.member.is_leaving or time < self.fetch_at:
            return []
        # A load that has outlasted the timeout may hang, and must not block the others.
        since = time - self.member.config.join_fields["prepare_timeout_ms"] / 1000
        copies = self.member.warmup.copies.values()
        running = sum(copy.phase is Phase.LOADING and copy.changed_at > since for copy in copies)
        first = heapq.nsmallest(MAX_LOADS - running, self.listed, key=self.due_at)
        return [shard_id for shard_id in first if self.due_at(shard_id) <= time]

    def due_at(self, shard_id: str) -> float:
        member = self.member
        if shard_id in member.shards or shard_id in member.warmup.announced:
            return math.inf
        copy = member.warmup.copies.get(shard_id)
        if copy is None:
            return 0
        if copy.phase is not Phase.IDLE:
            return math.inf
        if copy.failures or not copy.is_loaded:
            return copy.retry_at(MAX_BACKOFF_S)
        return copy.changed_at + self.refresh_s * copy.spread
