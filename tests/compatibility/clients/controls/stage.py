"""Plays the steps of one group. Each public coroutine of Stage is a step; none asserts anything.

A step returns as soon as it has begun, so the next ones overlap it. `settle` waits for them all.
Steps call the topics "a" and "b", and a partition "a:0".
"""

import asyncio
import dataclasses
import itertools
import math
import random
import signal
import time

from tests.compatibility.clients.controls import admin, judge, sites
from tests.compatibility.clients.controls.network import Network
from tests.compatibility.clients.controls.variants import VARIANTS
from tests.compatibility.clients.member import Member, Record, until

PARTITIONS = 4  # of each topic, at first
FIRST_OFFSET = 20  # committed before a member joins, so that a reset of the position shows
FIRST_RECORDS = 40
FEED_S = 1.0
START_S = 120  # of a program, on a busy machine
STEADY_S = 2.0
DOWNTIME_S = 2.0
IDLE_WAIT_S = 3.0


@dataclasses.dataclass(frozen=True)
class Play:
    """All that one group does."""

    name: str
    variants: list  # the names of those that take part
    steps: list  # (the name of a step, its arguments...)
    site: str = "standalone"  # or the gateway, with the first coordinator: "roster" or "kafka"
    delay_ms: tuple = (0, 100)  # the range of a request's delay
    args: dict = dataclasses.field(default_factory=dict)  # further arguments of all programs
    is_scene: bool = False  # Its steps are fixed, so each control must take effect.


class Unsettled(Exception):
    """The group has not settled, so its further steps would prove nothing."""


class WallRecord(Record):
    """Gives the harness's events the time by the clock that the programs use."""

    def add(self, event, **fields):
        return super().add(event, **{"wall_ms": time.time_ns() // 1_000_000, **fields})


class Stage:
    def __init__(self, play, site, directory):
        self.play, self.site, self.directory, self.group = play, site, directory, play.name
        self.record = WallRecord(play.name, [])
        delays = random.Random(play.name)
        self.network = Network(
            self.record, lambda: delays.uniform(*play.delay_ms) / 1000, not site.has_records
        )
        self.admin = admin.Admin(self.record, site.cluster, self.group)
        self.members, self.topics = {}, {}
        self.tasks = []  # the steps that go on in the background
        self.slow_tasks = {}  # by the file that makes a member slow
        self.leader_lock = asyncio.Lock()  # one change of leader at a time keeps a majority
        self.seek_ids = itertools.count(1)

    async def run(self):
        feeding = None
        try:
            await self._prepare()
            feeding = asyncio.create_task(self._feed())
            for name, *args in self.play.steps:
                self.record.add("step", name=name, args=args)
                await getattr(self, name)(*args)
        except Unsettled:
            pass
        finally:
            self.record.add("end")
            for task in filter(None, [feeding, *self.tasks, *self.slow_tasks.values()]):
                task.cancel()
            await self._clean_up()
        if self.network.failures:
            raise self.network.failures[0]

    async def _prepare(self):
        for routes in self.site.routes().values():
            await self.network.open(routes)
        if self.site.cluster:
            await asyncio.to_thread(self.site.cluster.start)
        for topic in map(self._name, "ab"):
            topic_id = await asyncio.to_thread(self.site.create_topic, topic, PARTITIONS)
            self.network.topic_names[topic_id] = topic
            self.topics[topic] = PARTITIONS
            self.record.add("topic", topic=topic, count=PARTITIONS, offset=FIRST_OFFSET)
        if self.site.has_records:
            await asyncio.to_thread(self.site.fill, self.topics, FIRST_RECORDS)
        await asyncio.to_thread(self.site.commit, self.group, self.topics, FIRST_OFFSET)

    async def _feed(self):
        while self.site.has_records:
            await asyncio.to_thread(self.site.produce, dict(self.topics), 1)
            await asyncio.sleep(FEED_S)

    async def _clean_up(self):
        # After Ctrl-C these wait for tasks that are cancelled, and the nodes must still be stopped.
        ending = [member.kill() for member in self.members.values()]
        await asyncio.gather(*ending, self.admin.close(), return_exceptions=True)
        if self.site.cluster:
            await asyncio.to_thread(self.site.cluster.stop)
        self.network.close(self.network.servers)

    def _name(self, short):
        """The name of a topic or partition. Groups share a Kafka, so it includes the group's."""
        return f"{self.group}.{short}"

    def _shard(self, partition):
        return self._name(partition).replace(":", "/")

    def _begin(self, coroutine):
        self.tasks.append(asyncio.create_task(coroutine))

    def _latest(self, event, member, field):
        """The field's value in the member's latest such event that has it, or None."""
        for entry in reversed(self.record.events):
            if entry["event"] == event and entry["member"] == member and field in entry:
                return entry[field]
        return None

    # Waiting

    async def sleep(self, seconds):
        await asyncio.sleep(seconds)

    async def await_slow(self, member, timeout_s=admin.WAIT_S):
        """Waits until the member is in a slow call."""
        await until(lambda: self.members[member].slow_in, timeout_s)

    async def await_join(self, member):
        """Waits until the member has asked to join under an id."""
        await until(lambda: self._latest("request", member, "member_id"), admin.WAIT_S)

    async def await_loss(self, member):
        """Waits until the member has lost its first response."""
        await until(lambda: self._latest("disconnected", member, "lost"), admin.WAIT_S)

    async def settle(self):
        """Waits until all steps have ended, and the group does what it should."""
        while self.tasks:
            await self.tasks.pop()
        await self.admin.finish()
        deadline = time.monotonic() + admin.WAIT_S
        was_settled = False
        while True:
            await asyncio.sleep(STEADY_S)
            group_type = await self._group_type()
            now_ms = time.time_ns() // 1_000_000
            check = {"event": "settled", "wall_ms": now_ms, "group_type": group_type}
            is_settled = judge.is_settled([*self.record.events, check])
            if (is_settled and was_settled) or time.monotonic() > deadline:
                break
            was_settled = is_settled
        self.record.add(**check)
        if not is_settled:
            raise Unsettled
        await asyncio.sleep(admin.POLL_S)  # gives the next step a later time

    async def _group_type(self):
        """Returns "classic" or "consumer", or None if Roster does not coordinate the group."""
        if not self.site.cluster:
            return None
        group = (await self.admin.call("GET", "")).json
        return None if group.get("coordinator") == "kafka" else group.get("type")

    # Members

    async def join(self, member, variant, topics="ab", instance=None):
        variant, topics = VARIANTS[variant], list(map(self._name, topics))
        args = {
            "bootstrap": self.site.bootstrap,
            "group": self.group,
            "client": member,
            "topics": ",".join(topics),
            "protocol": variant.client.protocol,
            "session_ms": sites.SESSION_MS,
            "heartbeat_ms": sites.HEARTBEAT_MS,
            "auto_commit": "true",
            "set.auto.offset.reset": "earliest",
            "slow_files": self.directory / member,
            **({"instance": instance} if instance else {}),
            **variant.args,
            **self.play.args,
        }
        # The nodes and the proxy get the CPU first, so that a busy machine is no slow network.
        command = ["nice", *variant.client.command, *(f"{k}={v}" for k, v in args.items())]
        log = self.directory / f"{member}.log"
        process = Member(member, self.record, command, variant.client.environment, log)
        self.network.members.add(member)
        self.record.add(
            "joining", member=member, variant=variant.name, topics=topics, instance=instance
        )
        await process.start()
        self.members[member] = process
        await until(
            lambda: self._latest("request", member, "api") or process.reader.done(), START_S
        )

    async def close(self, member):
        self._begin(self._close(member))

    async def _close(self, member):
        if self.members[member].is_alive():
            self.record.add("closing", member=member)
            await self.members[member].leave(admin.WAIT_S)

    async def restart(self, member, successor, variant, topics, instance):
        """Closes a static member, and starts another process with its instance id."""
        await self._close(member)
        await self.join(successor, variant, topics, instance)
        await self.await_join(successor)

    async def crash(self, member):
        await self.members[member].kill()

    async def subscribe(self, member, topics):
        if self.members[member].is_alive():
            self.members[member].subscribe(list(map(self._name, topics)))

    async def slow(self, member, place, seconds):
        """The member's next call of "assign" or "revoke" with partitions, or its next gap after
        "poll", lasts this long."""
        path = self.directory / f"{member}.{place}"
        if path.exists():
            return

        def is_slow():
            return member in self.members and place in self.members[member].slow_in

        async def release():
            await until(is_slow, math.inf)
            await asyncio.sleep(seconds)
            path.unlink()

        path.touch()
        self.slow_tasks[path] = asyncio.create_task(release())

    async def grow(self, count):
        """Adds partitions to both topics."""
        async with self.leader_lock:
            for topic in self.topics:
                total = self.topics[topic] + count
                self.record.add("topic", topic=topic, count=total, offset=0)
                await asyncio.to_thread(self.site.grow_topic, topic, total)
                self.topics[topic] = total

    # Faults

    async def cut_idle(self, member):
        await until(lambda: self.network.cut_idle(member), IDLE_WAIT_S)

    async def lose_response(self, member, api, outage_s=0):
        """The member's next successful response of this API is lost with its connection. Its
        requests then take until the end of the outage."""
        self.network.losses[member, api] = outage_s

    async def transfer_before(self, member, api):
        """The leader changes while the member's next request of this API is on its way."""

        async def transfer():
            self._begin(self._transfer())
            await asyncio.shield(self.tasks[-1])

        self.network.stalls[member, api] = transfer

    async def transfer_leader(self):
        self._begin(self._transfer())

    async def _transfer(self):
        cluster = self.site.cluster
        async with self.leader_lock:
            leader = await asyncio.to_thread(cluster.wait_leader)
            body = {"node_id": leader % len(cluster.ids) + 1}
            self.record.add("leader-changing", how="transfer")
            while (await self.admin.call("POST", "/v1/cluster/leader", body)).status == 202:
                await asyncio.sleep(admin.POLL_S)
            self.record.add("leader-changed")

    async def stop_leader(self, signal_name):
        """Ends the leader with SIGTERM or SIGKILL, and starts it again."""
        self._begin(self._stop_leader(signal_name))

    async def _stop_leader(self, signal_name):
        cluster = self.site.cluster
        async with self.leader_lock:
            leader = await asyncio.to_thread(cluster.wait_leader)
            routes = self.site.routes()[leader]
            self.record.add("leader-changing", how=signal_name)
            # First the proxy, which would otherwise accept connections for a node that is gone.
            self.network.close(routes)
            await asyncio.to_thread(cluster.kill, leader, signal.Signals[signal_name])
            await asyncio.sleep(DOWNTIME_S)
            await asyncio.to_thread(cluster.restart, leader)
            await self.network.open(routes)
            await asyncio.to_thread(cluster.wait_agreed)
            self.record.add("leader-changed")

    # Controls

    def _scope(self, scope):
        """The record's field and the request's body for a partition, a topic or "all"."""
        if scope == "all":
            return {"scope": None}, {"all": True}
        if ":" in scope:
            return {"scope": self._name(scope)}, {"shards": [self._shard(scope)]}
        return {"scope": self._name(scope)}, {"topics": [self._name(scope)]}

    async def pause(self, scope):
        fields, body = self._scope(scope)
        await self.admin.control("pause", fields, ("POST", "pause", body), ("pause",))

    async def resume(self, scope):
        fields, body = self._scope(scope)
        await self.admin.abandon(("pause",))
        await self.admin.control("resume", fields, ("POST", "resume", body))

    async def seek(self, partitions, offset):
        if self.admin.is_waiting(("seek",)):
            return  # a group has one seek at a time

        async def poll():
            status = (await self.admin.call("GET", "seek")).json.get("status", "failed")
            return None if status == "waiting" else status

        names = list(map(self._name, partitions))
        rows = [
            {"topic": topic, "partition": int(number), "offset": offset}
            for topic, number in (name.split(":") for name in names)
        ]
        body = {"offsets": rows, "id": f"seek-{next(self.seek_ids)}"}
        fields = {"partitions": names, "offset": offset}
        await self.admin.control("seek", fields, ("POST", "seek", body), ("seek",), poll)

    async def cancel_seek(self):
        await self.admin.control("cancel_seek", {}, ("DELETE", "seek"))

    def _identify(self, member):
        """The record's fields for a control of this member. A member without an id is unknown."""
        member_id = self._latest("request", member, "member_id") or member
        return {"target": member, "member_id": member_id}

    async def pin(self, partition, member):
        fields = {"partition": self._name(partition), **self._identify(member)}
        request = "PUT", f"pins/{self._shard(partition)}", {"member": fields["member_id"]}
        await self.admin.control("pin", fields, request)

    async def unpin(self, partition):
        request = "DELETE", f"pins/{self._shard(partition)}"
        await self.admin.control("unpin", {"partition": self._name(partition)}, request)

    async def drain(self, member, waits_for_spare=False):
        fields = self._identify(member)
        body = {"member": fields["member_id"], "wait_for_spare": waits_for_spare}
        await self.admin.control("drain", fields, ("POST", "drain", body), ("drain", member))

    async def undrain(self, member):
        fields = self._identify(member)
        await self.admin.abandon(("drain", member))
        request = "POST", "undrain", {"member": fields["member_id"]}
        await self.admin.control("undrain", fields, request)

    async def remove(self, member):
        """Removes the member from the group. Its process goes on, and joins again."""
        fields = self._identify(member)
        request = "POST", "remove-member", {"member": fields["member_id"]}
        await self.admin.control("remove", fields, request, ("remove", member))

    async def configure(self, setting, value):
        """None resets the setting."""
        fields = {"setting": setting, "value": value}
        await self.admin.control("configure", fields, ("PATCH", "settings", {setting: value}))

    async def move(self, to):
        """Moves the group to "roster" or "kafka". This cancels a move in the other direction."""
        body = {"to": to, "start_from": "earliest"}
        request = "POST", f"/v1/gateway/groups/{self.group}/move", body
        await self.admin.control("move", {"to": to}, request, ("move",))
