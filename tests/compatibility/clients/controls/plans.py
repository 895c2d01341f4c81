"""Draws the steps of a group from a seed.

A play has rounds of overlapping steps, and the group settles after each. Then all controls are
reversed, and it settles once more. The steps depend only on the seed, and not on what happens.
"""

import itertools
import random

from tests.compatibility.clients.controls.stage import FIRST_RECORDS, PARTITIONS, Play
from tests.compatibility.clients.controls.variants import KIP_848, VARIANTS

STEPS_PER_ROUND = 9
MAX_MEMBERS = 3
GAPS_S = (0, 0, 0.1, 0.3, 1, 2, 3)  # between two steps
SLOW_S = (3, 8)  # the range of a slow call
SLOW_WAIT_S = 4  # for a slow call that may never come
DELAYS_MS = ((0, 100), (0, 100), (0, 20), (20, 20), (0, 0))
SITES = ("standalone", "standalone", "standalone", "roster", "kafka")
FIRST_PARTITIONS = [f"{topic}:{number}" for topic in "ab" for number in range(PARTITIONS)]
SETTINGS = {
    "max_shards": (2, 3, 5),
    "rebalance_delay_ms": (2000, 5000),
    "heartbeat_interval_ms": (1500,),
    "session_timeout_ms": (20_000,),
}
# The choices of Planner, and how often each is drawn.
WEIGHTS = {
    "join": 4,
    "close": 2,
    "crash": 1,
    "grow": 1,
    "subscribe": 2,
    "slow": 3,
    "slow_rebalance": 8,
    "cut_idle": 2,
    "lose_response": 3,
    "change_leader": 3,
    "pause": 3,
    "seek": 4,
    "pin": 2,
    "drain": 2,
    "remove": 1,
    "configure": 2,
    "reverse": 4,
    "move": 3,
}


class Planner:
    """Each choice returns its steps, or none if it does not apply now."""

    def __init__(self, rng, variants, site):
        self.rng, self.variants, self.site = rng, variants, site
        self.coordinator = "kafka" if site == "kafka" else "roster"
        self.is_static = rng.random() < 0.3
        self.names = (f"m{number}" for number in itertools.count(1))
        self.members = {}  # name -> (variant, topics, instance)
        self.reversals = []  # the steps that end the controls in effect

    def draw(self):
        while True:
            (choice,) = self.rng.choices(list(WEIGHTS), list(WEIGHTS.values()))
            if steps := getattr(self, choice)():
                return [*steps, ("sleep", self.rng.choice(GAPS_S))]

    def _member(self):
        return self.rng.choice(list(self.members))

    def _variant(self, member):
        return VARIANTS[self.members[member][0]]

    def _slow(self, member, place):
        if place not in self._variant(member).can:
            return []
        return [("slow", member, place, self.rng.randint(*SLOW_S))]

    def _control(self, step, reversal=None):
        if self.coordinator == "kafka":
            return []
        if reversal and reversal not in self.reversals:
            self.reversals.append(reversal)
        return [step]

    def join(self, variant=None):
        if len(self.members) == MAX_MEMBERS:
            return []
        member, variant = next(self.names), variant or self.rng.choice(self.variants)
        is_static = self.is_static and "static" in VARIANTS[variant].can
        self.members[member] = variant, "ab", f"static-{member}" if is_static else None
        slow = self._slow(member, "assign") if self.rng.random() < 0.5 else []
        return [*slow, ("join", member, *self.members[member])]

    def close(self):
        member = self._member()
        is_static = self.members[member][2] is not None
        # A client that cannot stay a member when it is closed returns only after its session.
        if is_static and "static-closed" in self._variant(member).client.can:
            successor = next(self.names)
            self.members[successor] = self.members.pop(member)
            steps = [("restart", member, successor, *self.members[successor])]
            # The successor inherits a drain unless the session has ended, which is a race.
            if ("undrain", member) in self.reversals:
                self.reversals.remove(("undrain", member))
                steps.append(("undrain", successor))
            return steps
        return self._end("close", member)

    def crash(self):
        return self._end("crash", self._member())

    def _end(self, step, member):
        del self.members[member]
        return [(step, member), *([] if self.members else self.join())]

    def grow(self):
        return [("grow", self.rng.randint(1, 2))]

    def subscribe(self):
        member = self._member()
        if "subscribe" not in self._variant(member).can:
            return []
        variant, topics, instance = self.members[member]
        topics = "a" if topics == "ab" else "ab"
        self.members[member] = variant, topics, instance
        return [("subscribe", member, topics)]

    def slow(self):
        return self._slow(self._member(), self.rng.choice(["assign", "revoke", "poll"]))

    def slow_rebalance(self):
        """Causes a rebalance, and lets the next steps fall into one of its slow callbacks."""
        member = self._member()
        slow = self._slow(member, self.rng.choice(["assign", "assign", "revoke"]))
        if not slow:
            return []
        cause = self.rng.choice([self.join, self.close, self.grow, self.seek, self.reverse])
        steps = cause()
        return [*slow, *steps, ("await_slow", member, SLOW_WAIT_S)] if steps else []

    def cut_idle(self):
        return [("cut_idle", self._member())]

    def _request(self):
        """Draws a member, and an API that it uses."""
        member = self._member()
        if self._variant(member).protocol == KIP_848:
            apis = ["ConsumerGroupHeartbeat", "ConsumerGroupHeartbeat"]
        else:
            apis = ["JoinGroup", "SyncGroup", "SyncGroup", "Heartbeat"]
        return member, self.rng.choice([*apis, "OffsetFetch", "OffsetCommit"])

    def lose_response(self):
        return [("lose_response", *self._request(), self.rng.choice([0, 0, 2]))]

    def change_leader(self):
        steps = [
            ("transfer_leader",),
            ("transfer_before", *self._request()),
            ("stop_leader", "SIGTERM"),
            ("stop_leader", "SIGKILL"),
        ]
        return [self.rng.choice(steps)]

    def pause(self):
        if any(reversal[0] == "resume" for reversal in self.reversals):
            return []
        scope = self.rng.choice([*FIRST_PARTITIONS, "a", "b", "all"])
        return self._control(("pause", scope), ("resume", scope))

    def seek(self):
        partitions = self.rng.sample(FIRST_PARTITIONS, self.rng.choice([1, 2, 8]))
        steps = self._control(("seek", partitions, self.rng.randrange(1, FIRST_RECORDS)))
        if steps and self.rng.random() < 0.2:
            steps += [("sleep", self.rng.choice(GAPS_S)), ("cancel_seek",)]
        return steps

    def pin(self):
        partition = self.rng.choice(FIRST_PARTITIONS)
        return self._control(("pin", partition, self._member()), ("unpin", partition))

    def drain(self):
        member = self._member()
        return self._control(("drain", member, self.rng.random() < 0.3), ("undrain", member))

    def remove(self):
        return self._control(("remove", self._member()))

    def configure(self):
        setting = self.rng.choice(list(SETTINGS))
        value = self.rng.choice(SETTINGS[setting])
        return self._control(("configure", setting, value), ("configure", setting, None))

    def reverse(self):
        if not self.reversals:
            return []
        return [self.reversals.pop(self.rng.randrange(len(self.reversals)))]

    def reverse_all(self):
        steps, self.reversals = self.reversals, []
        return steps

    def move(self):
        if self.site == "standalone":
            return []
        other = "roster" if self.coordinator == "kafka" else "kafka"
        # Kafka has no controls, and a group with a pause cannot move.
        steps = [*self.reverse_all(), ("move", other)]
        if self.rng.random() < 0.3:
            return [*steps, ("sleep", self.rng.choice(GAPS_S)), ("move", self.coordinator)]
        self.coordinator = other
        return steps


def play(name, variants, seed, rounds):
    """[variants] are the names of those that may join. The group begins with the first one."""
    rng = random.Random(f"{name} {seed}")
    site, delay_ms = rng.choice(SITES), rng.choice(DELAYS_MS)
    # Java's on_assign may ask for its positions.
    args = {"position": rng.choice(["true", "false"])}
    planner = Planner(rng, variants, site)
    steps = [*planner.join(variants[0]), *planner.join(variants[0]), ("await_join", "m1")]
    for _ in range(rounds):
        for _ in range(STEPS_PER_ROUND):
            steps += planner.draw()
        steps.append(("settle",))
    if reversals := planner.reverse_all():
        steps += [*reversals, ("settle",)]
    return Play(f"random-{name}-{seed}", variants, steps, site, delay_ms, args)
