"""Reads the record of one group into what the rules and the excuses ask about.

A record is a list of events. Each has "event", and "wall_ms" by the clock of whoever has seen it.
Besides those of the programs (../README.md) and of member.py, it has these:

    step                      the next step of the play
    topic                     it has `count` partitions now; new ones begin at `offset`
    joining, subscribed       a member's variant and topics; its new topics
    closing                   the member was told to close
    request, response         between a member and a coordinator; `call` pairs them
    fetching                  the offsets of a Fetch, if the topics have no records to read
    disconnected              the proxy has closed a connection, and `lost` a response of this API
    leader-changing, leader-changed
    control, accepted, outcome    of the admin API; `call` pairs them
    settled                   all steps have ended, and the group has had time to follow them
"""

import collections
import dataclasses
import math

from tests.compatibility.clients.controls.variants import VARIANTS, Variant

NEVER = math.inf
UNKNOWN_MEMBER_ID = 25
HEARTBEATS = ("Heartbeat", "ConsumerGroupHeartbeat")


@dataclasses.dataclass(eq=False)
class Ownership:
    """One application has one partition, from the start of on_assign to the end of on_revoke."""

    member: str
    partition: str
    began: float
    ended: float = NEVER
    uses: list = dataclasses.field(default_factory=list)  # (time, offset) of its Fetches or reads

    def includes(self, time):
        return self.began <= time < self.ended


@dataclasses.dataclass(eq=False)
class Call:
    """A request to the coordinator, or a control. [request] and [response] are events."""

    request: dict
    response: dict = dataclasses.field(default_factory=dict)  # empty if there was none
    accepted: float = NEVER  # of a control

    def __getitem__(self, field):
        return self.request.get(field)

    @property
    def began(self):
        return self.request["wall_ms"]

    @property
    def ended(self):
        return self.response.get("wall_ms", NEVER)

    @property
    def succeeded(self):
        """The time of the response, if it has reported success."""
        is_good = self.response.get("error") == 0 or self.response.get("status") == "done"
        return self.ended if is_good else NEVER


@dataclasses.dataclass
class Consumer:
    """One process."""

    variant: Variant
    instance: str
    began: float
    subscriptions: list  # (time, topics)
    closing: float = NEVER
    ended: float = NEVER
    calls: list = dataclasses.field(default_factory=list)
    slow_calls: list = dataclasses.field(default_factory=list)  # [place, began, ended]

    def is_running(self, time):
        return self.began <= time < min(self.closing, self.ended)

    def topics(self, time):
        return [topics for since, topics in self.subscriptions if since <= time][-1]

    def was_unknown(self, since, until):
        """Whether a coordinator has told it in this time that it is no member."""
        calls = [call for call in self.calls if since <= call.ended < until]
        return any(call.response["error"] == UNKNOWN_MEMBER_ID for call in calls)

    def member_id(self, time):
        ids = [call["member_id"] for call in self.calls if call.began <= time and call["member_id"]]
        return ids[-1] if ids else None


def covers(scope, partition):
    """Whether the scope of a pause or resume includes this partition, topic or other scope."""
    return scope is None or (partition is not None and scope in (partition, topic_of(partition)))


def topic_of(partition):
    return partition.split(":")[0]


class History:
    def __init__(self, record):
        self.events = collections.defaultdict(list)  # by kind
        self.consumers = {}
        self.ownerships = collections.defaultdict(list)  # by partition, in the order of beginning
        self.created = {}  # partition -> (time, its first offset)
        self._held, self._calls, self._controls = {}, {}, {}
        self.began = record[0]["wall_ms"]
        for event in sorted(record, key=lambda event: event["wall_ms"]):
            self.events[event["event"]].append(event)
            if see := getattr(self, "_see_" + event["event"].replace("-", "_"), None):
                see(event)

    def controls(self, *names):
        """Those that the server has not rejected, in order."""
        return [c for c in self._controls.values() if c["name"] in names and c.accepted < NEVER]

    def all_controls(self):
        return list(self._controls.values())

    def owners(self, partition, time):
        return [one for one in self.ownerships[partition] if one.includes(time)]

    def held_by(self, member, time):
        owners = [one for partition in self.created for one in self.owners(partition, time)]
        return [one for one in owners if one.member == member]

    def leader_changes(self):
        """Returns [(how, began, ended)]."""
        ends = [event["wall_ms"] for event in self.events["leader-changed"]]
        return [
            (event["how"], event["wall_ms"], ended)
            for event, ended in zip(self.events["leader-changing"], [*ends, NEVER])
        ]

    def clock(self, time):
        """A time as the record's field "t" shows it."""
        return f"{(time - self.began) / 1000:.1f} s"

    def _see_topic(self, event):
        for number in range(event["count"]):
            partition = f"{event['topic']}:{number}"
            self.created.setdefault(partition, (event["wall_ms"], event["offset"]))

    def _see_joining(self, event):
        time, variant = event["wall_ms"], VARIANTS[event["variant"]]
        subscriptions = [(time, event["topics"])]
        self.consumers[event["member"]] = Consumer(variant, event["instance"], time, subscriptions)

    def _see_subscribed(self, event):
        self.consumers[event["member"]].subscriptions.append((event["wall_ms"], event["topics"]))

    def _see_closing(self, event):
        self.consumers[event["member"]].closing = event["wall_ms"]

    def _holdings(self, member):
        return [one for one in self._held.values() if one.member == member]

    def _release(self, ownership, time):
        ownership.ended = time
        del self._held[ownership.member, ownership.partition]

    def _see_left(self, event):
        """Some libraries close without a call of on_revoke, and leave before the program can tell.
        Their ownerships end with the command to close, or with what the application did last."""
        consumer = self.consumers[event["member"]]
        consumer.ended = event["wall_ms"]
        for ownership in self._holdings(event["member"]):
            self._release(ownership, max(consumer.closing, ownership.began))

    def _see_killed(self, event):
        consumer = self.consumers[event["member"]]
        consumer.ended = min(consumer.ended, event["wall_ms"])
        for ownership in self._holdings(event["member"]):
            self._release(ownership, event["wall_ms"])

    _see_exited = _see_killed

    def _see_assigned(self, event):
        member, time = event["member"], event["wall_ms"]
        if event.get("full"):
            for ownership in self._holdings(member):
                self._release(ownership, time)
        for partition in event["partitions"]:
            if (member, partition) not in self._held:
                self._held[member, partition] = Ownership(member, partition, time)
                self.ownerships[partition].append(self._held[member, partition])

    def _see_revoked(self, event):
        for ownership in self._holdings(event["member"]):
            if ownership.partition in event["partitions"]:
                self._release(ownership, event["wall_ms"])

    _see_lost = _see_revoked

    def _use(self, event, partition, offset):
        if ownership := self._held.get((event["member"], partition)):
            ownership.uses.append((event["wall_ms"], offset))

    def _see_fetching(self, event):
        for partition, offset in event["offsets"].items():
            self._use(event, partition, offset)

    def _see_read(self, event):
        self._use(event, event["partition"], event["offset"])

    def _see_slow(self, event):
        self.consumers[event["member"]].slow_calls.append([event["place"], event["wall_ms"], NEVER])

    def _see_slow_over(self, event):
        for call in self.consumers[event["member"]].slow_calls:
            if call[0] == event["place"] and call[2] == NEVER:
                call[2] = event["wall_ms"]

    def _see_request(self, event):
        self._calls[event["call"]] = Call(event)
        self.consumers[event["member"]].calls.append(self._calls[event["call"]])

    def _see_response(self, event):
        self._calls[event["call"]].response = event

    def _see_control(self, event):
        self._controls[event["call"]] = Call(event)

    def _see_accepted(self, event):
        self._controls[event["call"]].accepted = event["wall_ms"]

    def _see_outcome(self, event):
        self._controls[event["call"]].response = event
