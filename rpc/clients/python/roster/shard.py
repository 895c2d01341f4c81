"""What the function that works on a shard gets."""

import math
import operator
import threading

from .keeper import now


class Shard:
    """A shard under one owner epoch.

    `id` is "topic/name". Send `owner_epoch` along with each write to a store that can compare it.
    `offset`, `text` and `time_ms` are what was saved last, here or by an earlier owner.
    """

    def __init__(self, member, shard_id, start):
        self.id, self.owner_epoch = shard_id, start["owner_epoch"]
        self.topic, self.name = shard_id.split("/")
        self.offset, self.text, self.time_ms = start["offset"], start["text"], start.get("time")
        self._member, self._dropped, self._load = member, threading.Event(), None
        self._saves = self._answered = 0  # how many saves there were, and the cluster has heard
        self._is_refused = self._is_finished = False

    def is_mine(self):
        """Ask before each piece of work. If it is false, save and return."""
        return not (self._dropped.is_set() or self._is_finished) and now() < self._member.stop_at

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
        with self._member.changed:
            saves = self._saves
            self._member.hurry()
            while self._answered < saves and now() < self._member.stop_at:
                self._member.changed.wait(self._member.stop_at - now())
            return self._answered >= saves and not self._is_refused

    def finish(self):
        """Says that this sealed shard has been read to its end. Return afterwards."""
        self._is_finished = True

    def report_load(self, load):
        """Says how much work the shard is, in a unit that the whole group uses."""
        self._load = float(load) if math.isfinite(load) else None
