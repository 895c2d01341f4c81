"""What must hold when a group has settled: all that should run does, as the controls say."""

from tests.compatibility.clients.controls.history import HEARTBEATS, covers, topic_of
from tests.compatibility.clients.controls.safety import Violation, resumed

# An idle kafka-go sends a Fetch every 10 s. The other clients send them more often.
FETCHED_WITHIN_MS = 12_000
HEARTBEAT_WITHIN_MS = 5_000


class Settled:
    """The members, and the controls that are in effect, at a "settled" event."""

    def __init__(self, history, event):
        self.history, self.time = history, event["wall_ms"]
        self.members = {
            name: consumer
            for name, consumer in history.consumers.items()
            if consumer.is_running(self.time)
        }
        self.pins, self.drained, self.max_shards = {}, set(), None
        if event["group_type"] is not None:  # Kafka knows none of these
            for control in history.controls("pin", "unpin", "drain", "undrain", "configure"):
                if control.began < self.time:
                    self._apply(control)

    def _apply(self, control):
        name, member = control["name"], control["target"]
        # These controls name a member id, and a process that has joined anew has another one.
        consumer = self.members.get(member)
        is_present = consumer is not None and consumer.member_id(self.time) == control["member_id"]
        if name in ("pin", "unpin"):
            self.pins[control["partition"]] = member if is_present else None
        elif name == "drain" and is_present:
            # A drain ends with its member, also if the process joins again under the same id.
            if not consumer.was_unknown(control.began, self.time):
                self.drained.add(member)
        elif name == "undrain":
            self.drained.discard(member)
        elif control["setting"] == "max_shards":
            self.max_shards = control["value"]

    def subscribers(self, partition):
        topic = topic_of(partition)
        return {name for name, one in self.members.items() if topic in one.topics(self.time)}

    def is_paused(self, partition):
        return any(
            pause.began < self.time < resumed(self.history, pause, partition)
            for pause in self.history.controls("pause")
            if covers(pause["scope"], partition)
        )

    def pinned_to(self, partition):
        """A pin has no effect on a member that drains, or that does not subscribe."""
        member = self.pins.get(partition)
        return member if member in self.subscribers(partition) - self.drained else None

    def count(self, member):
        """The member's partitions that count towards `max_shards`."""
        held = self.history.held_by(member, self.time)
        return sum(self.pinned_to(one.partition) != member for one in held)

    def takers(self, partition):
        """The members that have room for the partition, and are not drained."""
        subscribers = self.subscribers(partition)
        if self.max_shards is None:
            return subscribers - self.drained
        return {name for name in subscribers - self.drained if self.count(name) < self.max_shards}

    def partition_problems(self, partition):
        """Yields (rule, text, member)."""
        owners = self.history.owners(partition, self.time)
        pinned_to = self.pinned_to(partition)
        should_run = bool(self.subscribers(partition)) and not self.is_paused(partition)
        has_taker = pinned_to is not None or bool(self.takers(partition))
        if should_run and has_taker and not owners:
            yield "unowned", f"{partition} has no owner", None
        for owner in owners:
            member = owner.member
            if not should_run or member not in self.subscribers(partition):
                yield "surplus", f"{member} has {partition}, and should not", member
            if not any(0 <= self.time - time < FETCHED_WITHIN_MS for time, _ in owner.uses):
                yield "unfetched", f"{member} has {partition}, but does not fetch it", member
            if pinned_to not in (None, member):
                yield "pinned", f"{member} has {partition}, which is pinned to {pinned_to}", member
            if member in self.drained and self.takers(partition):
                yield "drained", f"{member} is drained, and has {partition}", member

    def member_problems(self, member):
        """Yields (rule, text)."""
        consumer = self.members[member]
        heartbeats = [c for c in consumer.calls if c["api"] in HEARTBEATS and c.ended <= self.time]
        if not heartbeats or not 0 <= self.time - heartbeats[-1].succeeded < HEARTBEAT_WITHIN_MS:
            yield "stable", f"{member} is no stable member"
        if any(began <= self.time < ended for _, began, ended in consumer.slow_calls):
            yield "stable", f"{member} is still in a slow call"
        if self.max_shards is not None and self.count(member) > self.max_shards:
            yield "limit", f"{member} has more than {self.max_shards} partitions"

    def separated(self):
        """Yields each partition whose owner does not have the same partition of the other topic,
        if the members rely on that. Pins and the limit override it."""
        subscriptions = {tuple(one.topics(self.time)) for one in self.members.values()}
        use_range = all(one.variant.uses_range for one in self.history.consumers.values())
        is_overridden = any(self.pins.values()) or self.max_shards is not None
        if not use_range or is_overridden or len(subscriptions) != 1:
            return
        first_owners = {}
        for partition in self.history.created:
            for owner in self.history.owners(partition, self.time):
                number = partition.split(":")[1]
                if first_owners.setdefault(number, owner.member) != owner.member:
                    yield partition


def violations(history, event):
    """Yields what is amiss at this "settled" event."""
    settled = Settled(history, event)
    time = settled.time
    for partition, (created, _) in history.created.items():
        if created < time:
            for rule, text, member in settled.partition_problems(partition):
                yield Violation(rule, time, text, member, partition)
    for member in settled.members:
        for rule, text in settled.member_problems(member):
            yield Violation(rule, time, text, member)
    for partition in settled.separated():
        yield Violation("range", time, f"{partition} is not co-partitioned", None, partition)
