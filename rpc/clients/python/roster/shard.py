"""What the function that works on a shard gets."""

import math
import operator
import threading

from .clock import now


class Shard:
    """A shard under one owner epoch.

    `id` is "topic/name". Send `owner_epoch` along with each write to a store that can compare it.
    `offset`, `text` and `time_ms` are what was saved last, here or by an earlier owner.
    """

    def __init__(self, member, shard_id, start):
        self.id = shard_id
        self.topic, self.name = shard_id.split("/")
        self.owner_epoch = start["owner_epoch"]
        self.offset, self.text, self.time_ms = start["offset"], start["text"], start.get("time")
        # The member uses the rest, under its lock.
        self._member = member
        self._dropped = threading.Event()
        self._saves = self._saves_answered = self._saves_stored = 0
        self._is_finished = False
        self._load = None
        self._rests_until = 0

    def is_mine(self):
        """Ask before each piece of work. If it is false, save and return."""
        is_over = self._dropped.is_set() or self._is_finished
        return not is_over and now() < self._member.stop_at

    def sleep(self, seconds):
        """Sleeps, but no longer than the shard is mine. Returns is_mine()."""
        until = now() + seconds
        while self.is_mine() and now() < until:
            self._dropped.wait(min(until, self._member.stop_at) - now())
        return self.is_mine()

    def save(self, offset, text="", time_ms=None):
        """Notes where the next owner begins. The next beat stores it, before any handover."""
        with self._member.changed:
            if offset < self.offset:
                raise ValueError(f"the offset of {self.id} must not fall below {self.offset}")
            self.offset, self.text, self.time_ms = operator.index(offset), text, time_ms
            self._saves += 1

    def flush(self):
        """Waits until the cluster has what was saved. Returns False if that is not certain."""
        member = self._member
        with member.changed:
            saves = self._saves
            member.hurry()
            while self._saves_answered < saves and now() < member.stop_at:
                member.changed.wait(member.stop_at - now())
            return self._saves_stored >= saves

    def finish(self):
        """Says that this sealed shard has been read to its end. Return afterwards."""
        self._is_finished = True

    def report_load(self, load):
        """Says how much work the shard is, in a unit that the whole group uses."""
        self._load = float(load) if math.isfinite(load) else None

    def _progress(self):
        progress = {"owner_epoch": self.owner_epoch, "offset": self.offset, "text": self.text}
        return progress if self.time_ms is None else {**progress, "time": self.time_ms}
