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

    name = "churn"
    topics = {"churn-a": 8, "churn-b": 8}
    GROUPS = 2
    MEMBERS_MIN, MEMBERS_MAX = 3, 12
    EVERY_S = (2.0, 5.0)  # between two changes of a group
    PACE_S = 0.3  # between two commits of a member
    SILENT_JOIN_CHANCE = 0.1

    def start(self):
        for number in range(self.GROUPS):
            spec = self.add_group(f"churn-{number}")
            for _ in range(self.MEMBERS_MIN + 1):
                self.join(spec, pace_s=self.PACE_S)
            self.world.spawn(self._keep_churning(spec))

    async def _keep_churning(self, spec):
        while True:
            await asyncio.sleep(self.rng.uniform(*self.EVERY_S))
            if self.world.is_calm:
                continue
            if self.rng.random() < self.SILENT_JOIN_CHANCE:
                await self._join_silently(spec)
            else:
                await self.churn(spec)

    async def _join_silently(self, spec):
        """Joins and sends nothing more. The SyncGroups of the others wait for it, but not for
        ever."""
        admin = Admin(
            self.world, self.world.place(self.rng.randrange(8)), spec.rebalance_ms / 1000 + 2
        )
        member = ""
        # The first JoinGroup only obtains a member id.
        for _ in range(2):
            outcome = await admin.ask(self._join, spec, member)
            member = outcome.value.get("member", "")
        if outcome.type == "ok":
            self.world.recorder.life("test-client", "kill", [member], group=spec.group)
        admin.close()

    async def _join(self, process, link, spec, member, timeout_s):
        return await ops.join(
            process,
            link,
            spec.group,
            member,
            None,
            topics=sorted(spec.topics),
            session_ms=spec.session_ms,
            rebalance_ms=spec.rebalance_ms,
            timeout_s=timeout_s,
        )

    async def churn(self, spec=None):
        """One member joins, leaves or dies."""
        spec = spec or self.rng.choice(self.specs)
        present = self.members_of(spec)
        if self._should_grow(len(present)):
            self.join(spec, pace_s=self.PACE_S)
        else:
            await self.depart(self.rng.choice(present), gracefully=self.rng.random() < 0.7)

    def _should_grow(self, size):
        if size <= self.MEMBERS_MIN:
            return True
        if size >= self.MEMBERS_MAX:
            return False
        return self.rng.random() < 0.5


class Idle(GroupWorkload):
    """Groups whose members only send heartbeats. These groups change only if a member dies."""

    name = "idle"
    topics = {"idle": 4}
    GROUPS, MEMBERS = 3, 3

    def start(self):
        for i in range(self.GROUPS):
            spec = self.add_group(
                f"idle-{i}", heartbeat_s=self.rng.uniform(0.5, 1.5), request_s=1.0 + i / 2
            )
            for place in range(self.MEMBERS):
                self.join(spec, place)


class Many(GroupWorkload):
    """200 groups of two."""

    name = "many_groups"
    topics = {"many_groups": 2}
    GROUPS, MEMBERS = 200, 2
    STARTS_PER_S = 25
    HEARTBEAT_S = 2.0
    PACE_S = 8.0

    def start(self):
        for i in range(self.GROUPS):
            self.add_group(f"many_groups-{i}", heartbeat_s=self.HEARTBEAT_S)
        self.world.spawn(self._start_members())

    async def _start_members(self):
        for number, spec in enumerate(self.specs):
            for i in range(self.MEMBERS):
                self.join(spec, number + i, pace_s=self.PACE_S)
            await asyncio.sleep(1 / self.STARTS_PER_S)


class Static(GroupWorkload):
    """Members with instance ids. They are replaced within their session. Sometimes two have the
    same instance id, and the later one must win."""

    name = "static"
    topics = {"static": 8}
    GROUPS, MEMBERS = 2, 4
    EVERY_S = (3.0, 6.0)
    PACE_S = 0.3

    def start(self):
        for number in range(self.GROUPS):
            spec = self.add_group(f"static-{number}")
            for i in range(self.MEMBERS):
                self.join(spec, i, f"{spec.group}-instance-{i}", self.PACE_S)
            self.world.spawn(self._keep_replacing(spec))

    async def _keep_replacing(self, spec):
        while True:
            await asyncio.sleep(self.rng.uniform(*self.EVERY_S))
            self._replace_the_fenced(spec)
            if not self.world.is_calm:
                await self.churn(spec)

    def _replace_the_fenced(self, spec):
        """Every instance id has at least one member."""
        for member in self.members_of(spec):
            if member.task.done():
                self.members.remove(member)
                self.world.spawn(member.kill())
        present = {member.instance for member in self.members_of(spec)}
        for i in range(self.MEMBERS):
            instance = f"{spec.group}-instance-{i}"
            if instance not in present:
                self.join(spec, i, instance, self.PACE_S)

    async def churn(self, spec=None):
        spec = spec or self.rng.choice(self.specs)
        member = self.rng.choice(self.members_of(spec))
        # Either it dies shortly before its successor joins, or the successor must fence it.
        if self.rng.random() < 0.5:
            await self.depart(member, gracefully=False)
            await asyncio.sleep(self.rng.uniform(0.0, 1.0))
        self.join(spec, instance=member.instance, pace_s=self.PACE_S)
