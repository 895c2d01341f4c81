"""Holds each step of the workers against what they have said and heard.

All workers append their steps to one file. The judge reads to its end before it notes a request or
an answer. So a step that it reads later was made later, however slow the machine is.
"""

import collections
import contextlib
import dataclasses
import re
import threading
import time

from rules import Broken


@dataclasses.dataclass
class Member:
    worker: str
    promise_end: float = 0  # counted from a beat's arrival, so never before the true end
    is_removed: bool = False
    is_deleted: bool = False


@dataclasses.dataclass
class Tenure:
    """A shard under one owner epoch."""
    member: Member
    shard: str
    epoch: int
    offset: int
    saved: int
    first_step_at: float = 0
    last_step_at: float = 0
    late_steps: int = 0
    is_released: bool = False

    def __str__(self):
        return f"{self.shard} (worker {self.member.worker}, owner epoch {self.epoch})"


class Judge:
    def __init__(self, steps):
        self.steps, self.unread, self.read_at = steps, b"", time.monotonic()
        self.members, self.tenures = {}, {}
        self.latest = {}  # for each shard, the newest tenure that has made a step
        self.gaps = []  # seconds between two owners' steps
        self.late_steps_max = 0
        self.verdict = None
        self.story = collections.deque(maxlen=14)
        self.lock = threading.RLock()

    @contextlib.contextmanager
    def up_to_date(self):
        with self.lock:
            not_before, self.read_at = self.read_at, time.monotonic()
            news = b"" if self.steps.closed else self.steps.read()
            *lines, self.unread = (self.unread + news).split(b"\n")
            for line in lines:
                self.step(line.decode(errors="replace"), not_before)
            yield

    def object(self, rule, what):
        self.verdict = self.verdict or Broken(rule, what)

    def note(self, line):
        with self.lock:
            if not self.verdict:
                self.story.append(line)

    def step(self, line, not_before):
        words = re.fullmatch(r"(\S+) (\d+) (\d+)", line.strip())
        if not words:
            return self.object("contract", f"The standard output has the line {line!r}.")
        tenure, offset = self.tenures.get((words[1], int(words[2]))), int(words[3])
        if not tenure:
            return self.object("share", f"No answer had the shard and epoch of the step {line!r}.")
        if offset != tenure.offset + 1:
            self.object("share", f"{tenure} stood at {tenure.offset}, but its step is {offset}.")
        if tenure.is_released:
            self.object("release", f"{tenure} made a step after it was named in `released`.")
        if tenure.member.is_deleted:
            self.object("gone" if tenure.member.is_removed else "leave",
                        f"{tenure} made a step after the DELETE of its member.")
        latest = self.latest.setdefault(tenure.shard, tenure)
        is_second = latest.epoch > tenure.epoch
        is_late = is_second or not_before > tenure.member.promise_end
        tenure.late_steps = tenure.late_steps + 1 if is_late else 0
        if tenure.late_steps > self.late_steps_max and is_second:
            self.object("promise", f"{tenure} still makes steps after those of {latest}.")
        elif tenure.late_steps > self.late_steps_max:
            self.object("promise", f"{tenure} makes steps after the end of its promise.")
        if latest.epoch < tenure.epoch:
            self.gaps.append(self.read_at - latest.last_step_at)
            self.latest[tenure.shard] = tenure
        tenure.offset, tenure.last_step_at = offset, self.read_at
        tenure.first_step_at = tenure.first_step_at or self.read_at

    def sent(self, call):
        """A worker has sent this, whether or not it will arrive."""
        with self.up_to_date():
            member = self.members.setdefault(call.member, Member(call.worker))
            if member.worker != call.worker:
                self.object("join", f"{member.worker} and {call.worker} use the same UUID.")
            member.is_deleted |= call.method == "DELETE"
            for tenure in self.released_by(call):
                tenure.is_released = True

    def accepted(self, call):
        """The node has answered this beat with 200."""
        with self.up_to_date():
            for shard, progress in call.field("progress").items():
                if tenure := self.tenures.get((shard, progress.get("owner_epoch"))):
                    tenure.saved = max(tenure.saved, progress.get("offset", 0))
            for tenure in self.released_by(call):
                self.check_saved(tenure)

    def heard(self, call, status, told):
        """The worker is about to get this answer."""
        with self.up_to_date():
            member = self.members[call.member]
            member.is_removed |= status == 410 and not member.is_deleted
            if status != 200:
                return
            member.promise_end = max(member.promise_end, call.came_at + told["valid_ms"] / 1000)
            for shard, start in told.get("shards", {}).items():
                key = shard, start["owner_epoch"]
                self.tenures.setdefault(key, Tenure(member, *key, start["offset"], start["offset"]))

    def check_saved(self, tenure):
        if tenure.saved < tenure.offset:
            self.object("save", f"{tenure} was given up at {tenure.offset}, but the node has "
                                f"only heard of {tenure.saved}.")

    def released_by(self, call):
        return [t for t in self.tenures.values() if call.field("released").get(t.shard) == t.epoch]
