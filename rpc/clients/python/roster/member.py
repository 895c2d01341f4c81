"""One membership in a group, from its first beat to its DELETE."""

import contextlib
import logging
import threading
import time
import uuid

from .client import ANSWER_S, HOLD_S, Refused, Unreachable, path_of, rest_after
from .clock import now
from .keeper import Keeper
from .shard import Shard

log = logging.getLogger("roster")
REST_S = 1  # after a refusal, and before work that has ended by itself is called again
PROMPT_S = 1  # While work goes on, a silent node gets so long, or a ninth of the promise.


class Member:
    def __init__(self, client, group, about, work, back_ms):
        self.id = str(uuid.uuid4())
        self.client, self.about, self.work = client, about, work
        self.path = path_of("groups", group, "members", self.id)
        self.farewell = f"{self.path}?back_ms={back_ms}" if back_ms else self.path
        self.is_coming_back = bool(back_ms)
        self.keeper = None
        self.changed = threading.Condition()  # guards all that follows, and the shards
        self.version, self.share, self.release = 0, {}, {}
        self.valid_s = self.stop_at = self.end = 0  # the promise
        self.shards, self.running = {}, set()
        self.is_leaving = self.is_urgent = False

    def live(self):
        """Returns when the member has left or was removed, and none of its work runs."""
        self.keeper = Keeper(self.client, self.farewell)
        try:
            self.keep_beating()
        finally:
            with self.changed:
                self.stop_at = 0
                self.leave()
                self.changed.wait_for(lambda: not self.running)
            if self.shards and now() < self.end:
                with contextlib.suppress(Refused, Unreachable):
                    self.beat(is_repeated=True)  # Progress counts even if the answer is 410.
            try:
                if now() < self.end:
                    self.client.call("DELETE", self.farewell)
            except (Refused, Unreachable) as error:
                log.warning("could not leave, so the shards wait for the session's end: %s", error)
            self.keeper.dismiss()

    def leave(self):
        with self.changed:
            self.is_leaving = True
            for shard in self.shards.values():
                shard._dropped.set()
            self.hurry()

    def hurry(self):
        self.is_urgent = True
        self.changed.notify_all()

    def keep_beating(self):
        failures = 0
        while not self.is_leaving or (self.shards and now() < self.end):
            try:
                self.beat(is_repeated=failures > 0)
                failures = 0
            except Unreachable as error:
                failures += 1
                if failures % 100 == 10:
                    log.warning("no leader answers: %s", error)
                rest_after(failures)
            except Refused as error:
                may_be_renewed = error.status == 401 and self.version
                if error.status not in (404, 409, 410, 429) and not may_be_renewed:
                    raise
                log.warning("a beat was refused: %s", error)
                if error.status == 410:
                    return
                time.sleep(REST_S)

    def beat(self, is_repeated):
        with self.changed:
            sent = now()
            has_time = sent + self.valid_s / 3 < self.stop_at
            may_wait = has_time and not self.is_urgent and not is_repeated
            wait_s, self.is_urgent = min(self.valid_s / 4, HOLD_S) if may_wait else 0, False
            saves = {s: s._saves for s in self.shards.values() if s._saves > s._saves_answered}
            idle = [s for s in self.shards.values() if s.id not in self.running]
            over = [s for s in idle if s._dropped.is_set()]
            finished = [s for s in idle if s._is_finished]
            told = self.ask({
                **self.about,
                "version": self.version if sent < self.end else 0,
                "wait_ms": round(wait_s * 1000),
                "leaving": self.is_leaving and not self.is_coming_back,
                "progress": {s.id: s._progress() for s in saves},
                "released": {i: e for i, e in self.release.items() if i not in self.running},
                "finished": {s.id: s.owner_epoch for s in finished},
                "load": {i: s._load for i, s in self.shards.items() if s._load is not None},
            }, wait_s + (max(PROMPT_S, self.valid_s / 9) if sent < self.stop_at else ANSWER_S))
            if told:
                self.settle(told.get("refused", {}), saves, finished, over)
                self.renew(sent, told["valid_ms"] / 1000)
                self.follow(told)
                self.changed.notify_all()

    def ask(self, beat, timeout_s):
        """Waits without the lock. Returns None if something urgent comes while the beat is held."""
        outcomes = []

        def send():
            try:
                outcome = self.client.attempt("PUT", self.path, beat, timeout_s)
            except Exception as error:
                outcome = error
            with self.changed:
                outcomes.append(outcome)
                self.changed.notify_all()

        threading.Thread(target=send, daemon=True).start()
        self.changed.wait_for(lambda: outcomes or (self.is_urgent and beat["wait_ms"]))
        if outcomes and isinstance(outcomes[0], Exception):
            raise outcomes[0]
        return outcomes[0] if outcomes else None

    def settle(self, refused, saves, finished, over):
        """The cluster has heard what the beat said."""
        for shard_id, reason in refused.items():
            log.warning("the progress of %s did not count: %s", shard_id, reason)
        for shard, count in saves.items():
            shard._saves_answered = count
            if shard.id not in refused:
                shard._saves_stored = count
        for shard in finished:
            shard._is_finished = shard.id not in refused
        for shard in over:
            del self.shards[shard.id]

    def renew(self, sent, valid_s):
        self.valid_s, self.end = valid_s, sent + valid_s
        self.tell_keeper()
        self.stop_at = sent + valid_s * 2 / 3

    def follow(self, told):
        """Stops the work that the share does not name, and starts the work that it names."""
        self.version, self.release = told["version"], told.get("release", {})
        self.share = told.get("shards", self.share)
        for shard in self.shards.values():
            if self.share.get(shard.id, {}).get("owner_epoch") != shard.owner_epoch:
                shard._dropped.set()
        if self.is_leaving:
            return
        for shard_id in self.share.keys() - self.running:
            if shard_id not in self.shards:
                self.shards[shard_id] = Shard(self, shard_id, self.share[shard_id])
            shard = self.shards[shard_id]
            if shard.is_mine() and now() >= shard._rests_until:
                threading.Thread(target=self.run, args=[shard], name=shard_id, daemon=True).start()
                self.running.add(shard_id)

    def run(self, shard):
        try:
            with self.changed:
                self.tell_keeper()
            if shard.is_mine():
                self.work(shard)
        except Exception:
            log.exception("the work on %s has failed", shard.id)
        finally:
            with self.changed:
                self.running.remove(shard.id)
                self.tell_keeper()
                if now() < self.stop_at:
                    shard._rests_until = now() + REST_S
                if shard._is_finished or self.is_leaving:
                    self.hurry()

    def tell_keeper(self):
        self.keeper.kill_at(self.end if self.running else 0)
