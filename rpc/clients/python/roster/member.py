"""One membership in a group. It keeps the rules of a client, which docs/WORKERS.md names."""

import json
import queue
import threading
import time
import uuid
from urllib.parse import quote

from .client import ANSWER_S, HOLD_S, Error, log
from .keeper import Keeper, now
from .shard import Shard

REST_S = 1  # after a refusal, and before work that has ended by itself is called again


class Member:
    def __init__(self, client, group, about, work, back_ms):
        self.client, self.about, self.work, self.back_ms = client, about, work, back_ms
        self.path = f"/v1/groups/{quote(group, '')}/members/{uuid.uuid4()}"
        self.changed = threading.Condition()  # guards all that follows, and the shards
        self.version, self.share, self.release = 0, {}, {}  # what the cluster has said
        self.stop_at = self.end = 0  # the promise
        self.shards, self.running = {}, set()
        self.is_leaving = self.is_urgent = False
        self.held = None  # takes the answer to a beat that the node may hold

    def live(self):
        """Returns when the member has left or was removed, and none of its work runs."""
        self.keeper = Keeper(f"{self.path}?back_ms={self.back_ms}")
        try:
            self.tell_keeper()
            while not self.is_leaving or self.has_to_tell():
                status, told = self.beat()
                if status in (404, 409, 410, 429) or (status == 401 and self.version):
                    log.warning("a beat was refused: %s", told.get("message"))
                    if status == 410:
                        break
                    time.sleep(REST_S)
                elif status not in (200, 503):
                    raise Error(status, told)
        finally:
            with self.changed:
                self.stop_at = 0
                self.leave()
                self.changed.wait_for(lambda: not self.running)
            try:
                if self.has_to_tell():
                    self.beat()  # Progress counts even if the answer is 410.
            finally:
                self.keeper.dismiss(max(self.end - now(), REST_S))

    def has_to_tell(self):
        return (self.shards or self.release) and now() < self.end

    def leave(self):
        with self.changed:
            self.is_leaving = True
            for shard in self.shards.values():
                shard._dropped.set()
            self.hurry()
            self.changed.notify_all()

    def hurry(self):
        """The next beat goes now, and the held one counts as lost."""
        self.is_urgent = True
        if self.held:
            self.held.put((503, {}))

    def beat(self):
        with self.changed:
            sent, answers, shards = now(), queue.SimpleQueue(), self.shards.values()
            left_s = max(self.stop_at - sent, 0)
            wait_s = 0 if self.is_urgent else min(left_s / 2, HOLD_S)
            self.is_urgent, self.held = False, answers if wait_s else None
            saves = {s: s._saves for s in shards if s._saves > s._answered}
            finished = [s for s in shards if s._is_finished and s.id not in self.running]
            beat = json.dumps({
                **self.about,
                "version": self.version if sent < self.end else 0,
                "wait_ms": int(wait_s * 1000),
                "leaving": self.is_leaving and not self.back_ms,
                "progress": {s.id: {"owner_epoch": s.owner_epoch, "offset": s.offset,
                                    "text": s.text, "time": s.time_ms} for s in saves},
                "released": {i: e for i, e in self.release.items() if i not in self.running},
                "finished": {s.id: s.owner_epoch for s in finished},
                "load": {s.id: s._load for s in shards if s._load is not None},
            })
        timeout_s = wait_s + (max(left_s / 4, 1) if left_s else ANSWER_S)
        spawn(lambda: answers.put(self.client._attempt("PUT", self.path, beat, timeout_s)))
        status, told = answers.get()
        with self.changed:
            self.is_urgent |= status != 200
            if status == 200:
                refused = told.get("refused", {})
                for shard_id, reason in refused.items():
                    log.warning("the progress of %s did not count: %s", shard_id, reason)
                for shard, count in saves.items():
                    shard._answered, shard._is_refused = count, shard.id in refused
                self.follow(told, sent)
                for shard in finished:  # If that was refused, the next answer starts the work.
                    shard._is_finished = shard.id not in refused
                self.changed.notify_all()
        return status, told

    def follow(self, told, sent):
        """Takes the promise, stops the work that the share does not name, and starts the rest."""
        valid_s = told["valid_ms"] / 1000
        self.stop_at, self.end = sent + valid_s * 2 / 3, sent + valid_s
        self.version, self.release = told["version"], told.get("release", {})
        self.share = {} if self.is_leaving else told.get("shards", self.share)
        for shard in list(self.shards.values()):
            if self.share.get(shard.id, {}).get("owner_epoch") != shard.owner_epoch:
                shard._dropped.set()
                if shard.id not in self.running and shard._answered == shard._saves:
                    del self.shards[shard.id]
        for shard_id in self.share.keys() - self.shards.keys():
            self.shards[shard_id] = Shard(self, shard_id, self.share[shard_id])
        starts = [s for s in self.shards.values() if s.id not in self.running and s.is_mine()]
        self.tell_keeper(starts)
        for shard in starts:
            spawn(self.run, shard)
            self.running.add(shard.id)

    def run(self, shard):
        try:
            if shard.is_mine():
                self.work(shard)
        except Exception:
            log.exception("the work on %s has failed", shard.id)
        finally:
            shard.sleep(REST_S)
            with self.changed:
                self.running.remove(shard.id)
                if not self.running:
                    self.tell_keeper()
                if shard._is_finished or self.is_leaving:
                    self.hurry()
                self.changed.notify_all()

    def tell_keeper(self, starts=()):
        self.keeper.tell(self.end if self.running or starts else 0, self.client.nodes)


def spawn(task, *arguments):
    threading.Thread(target=task, args=arguments, daemon=True).start()
