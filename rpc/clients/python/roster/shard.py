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
        self._saved_in, self._refused_in = 0, -1  # numbers of beats
        self._is_finished, self._rests_until = False, 0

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
            self.offset, self.text, self.time_ms = operator.index(offset), text, time_ms
            self._saved_in = self._member.beats + 1
            if self._member.shards.get(self.id) is not self:
                self._refused_in = self._saved_in  # It is given up, so no beat takes this.

    def flush(self):
        """Waits until the cluster has what was saved. Returns False if that is not certain."""
        member, beat = self._member, self._saved_in
        with member.changed:
            member.hurry()
            while member.answered < beat and now() < member.stop_at:
                member.changed.wait(member.stop_at - now())
            return self._refused_in < beat <= member.answered

    def finish(self):
        """Says that this sealed shard has been read to its end. Return afterwards."""
        self._is_finished = True

    def report_load(self, load):
        """Says how much work the shard is, in the group's common unit."""
        self._load = float(load) if math.isfinite(load) else None
