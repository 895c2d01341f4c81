"""Churn, idle groups, many groups and static members. These test which members a group
has, and what they own.
"""

import asyncio

from . import ops
from .admin import Admin
from .group_workload import GroupWorkload


class Churn(GroupWorkload):
    """3 to 12 members. Every 2 to 5 s one of them comes, leaves or dies. One in ten new members
    joins and sends nothing more."""

    name, topics = "churn", {"churn-a": 8, "churn-b": 8}
    GROUPS, FEWEST, MOST = 2, 3, 12
    EVERY_S, PACE_S, MUTE = (2.0, 5.0), 0.3, 0.1

    def start(self):
        for shape in [self.shape(f"churn-{i}") for i in range(self.GROUPS)]:
            for _ in range(self.FEWEST + 1):
                self.join(shape, pace_s=self.PACE_S)
            self.world.spawn(self._churn(shape))

    async def _churn(self, shape):
        while True:
            await asyncio.sleep(self.rng.uniform(*self.EVERY_S))
            if self.world.is_calm:
                continue
            if self.rng.random() < self.MUTE:
                await self._mute(shape)
            else:
                await self.churn(shape)

    async def _mute(self, shape):
        """Joins and sends nothing more. The SyncGroups of the others wait for it, but not for
        ever."""
        admin = Admin(
            self.world, self.world.place(self.rng.randrange(8)), shape.rebalance_ms / 1000 + 2
        )
        member = ""
        for _ in range(2):
            found = await admin.ask(self._join, shape, member)
            member = found.value.get("member", "")
        if found.type == "ok":
            self.world.recorder.life("test-client", "kill", [member], group=shape.group)
        admin.close()

    async def _join(self, process, link, shape, member, timeout_s):
        return await ops.join(
            process,
            link,
            shape.group,
            member,
            None,
            topics=sorted(shape.topics),
            session_ms=shape.session_ms,
            rebalance_ms=shape.rebalance_ms,
            timeout_s=timeout_s,
        )

    async def churn(self, shape=None):
        shape = shape or self.rng.choice(self.shapes)
        present = self.of(shape)
        grow = len(present) <= self.FEWEST or len(present) < self.MOST and self.rng.random() < 0.5
        if grow:
            self.join(shape, pace_s=self.PACE_S)
        else:
            await self.depart(self.rng.choice(present), self.rng.random() < 0.7)


class Idle(GroupWorkload):
    """Groups whose members only send heartbeats. These groups change only if a member dies."""

    name, topics = "idle", {"idle": 4}
    GROUPS, MEMBERS = 3, 3

    def start(self):
        for i in range(self.GROUPS):
            shape = self.shape(
                f"idle-{i}", heartbeat_s=self.rng.uniform(0.5, 1.5), request_s=1.0 + i / 2
            )
            for place in range(self.MEMBERS):
                self.join(shape, place)


class Many(GroupWorkload):
    """200 groups of two."""

    name, topics = "many_groups", {"many_groups": 2}
    GROUPS, MEMBERS = 200, 2
    STARTS_PER_S, HEARTBEAT_S, PACE_S = 25, 2.0, 8.0

    def start(self):
        for i in range(self.GROUPS):
            self.shape(f"many_groups-{i}", heartbeat_s=self.HEARTBEAT_S)
        self.world.spawn(self._arrive())

    async def _arrive(self):
        for number, shape in enumerate(self.shapes):
            for i in range(self.MEMBERS):
                self.join(shape, number + i, pace_s=self.PACE_S)
            await asyncio.sleep(1 / self.STARTS_PER_S)


class Static(GroupWorkload):
    """Members with instance ids. They are replaced within their session. Sometimes two have the
    same instance id, and the later one must win."""

    name, topics = "static", {"static": 8}
    GROUPS, MEMBERS = 2, 4
    EVERY_S, PACE_S = (3.0, 6.0), 0.3

    def start(self):
        for shape in [self.shape(f"static-{i}") for i in range(self.GROUPS)]:
            for i in range(self.MEMBERS):
                self.join(shape, i, f"{shape.group}-instance-{i}", self.PACE_S)
            self.world.spawn(self._swap(shape))

    async def _swap(self, shape):
        while True:
            await asyncio.sleep(self.rng.uniform(*self.EVERY_S))
            self._replace_the_fenced(shape)
            if not self.world.is_calm:
                await self.churn(shape)

    def _replace_the_fenced(self, shape):
        """Every instance id has at least one member."""
        for member in self.of(shape):
            if member.task.done():
                self.members.remove(member)
                self.world.spawn(member.kill())
        present = {member.instance for member in self.of(shape)}
        for i in range(self.MEMBERS):
            instance = f"{shape.group}-instance-{i}"
            if instance not in present:
                self.join(shape, i, instance, self.PACE_S)

    async def churn(self, shape=None):
        shape = shape or self.rng.choice(self.shapes)
        member = self.rng.choice(self.of(shape))
        # the member was killed, and its successor comes a little later
        if self.rng.random() < 0.5:
            await self.depart(member, gracefully=False)
            await asyncio.sleep(self.rng.uniform(0.0, 1.0))
        self.join(shape, instance=member.instance, pace_s=self.PACE_S)
