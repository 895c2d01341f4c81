"""The register of commits. Every partition has one owner, which commits rising offsets and
reads them back. Operators read the offsets as well. A zombie of a past generation continues
committing.
"""

import asyncio

from .admin import Admin, read_for_ever, read_from_everyone
from .group_workload import GroupWorkload

GROUPS, MEMBERS, PARTITIONS = 8, 3, 6
READERS = 3
ZOMBIE_S = (4.0, 12.0)  # how long one continues
CHURN_S = (8.0, 20.0)  # time between two rebalances that this workload causes


async def run_zombie(world, place, shape, identity, owned, rng):
    """A zombie. Its commits name a past generation and must be rejected."""
    admin = Admin(world, place)
    loop = asyncio.get_running_loop()
    until = loop.time() + rng.uniform(*ZOMBIE_S)
    try:
        while loop.time() < until and not world.is_calm:
            topic, index = rng.choice(sorted(owned))
            row = (
                topic,
                index,
                world.offset(shape.group, topic, index),
                -1,
                world.recorder.op_id("z"),
            )
            await admin.commit(shape.group, [row], identity)
            await asyncio.sleep(rng.uniform(0.1, 0.5))
    finally:
        admin.close()


class Commits(GroupWorkload):
    name, topics = "commits", {"commits": PARTITIONS}

    def start(self):
        self.pace_s = GROUPS * MEMBERS / self.world.settings.commits_per_s
        for number in range(GROUPS):
            shape = self.shape(f"commits-{number}", request_s=self.rng.choice((1.0, 1.5, 3.0)))
            for i in range(MEMBERS):
                self.join(shape, number + i, pace_s=self.pace_s)
        for i in range(READERS):
            self.world.spawn(
                read_for_ever(
                    self.world,
                    self.world.place(i),
                    self.groups(),
                    self.world.rng(f"commits/reader{i}"),
                    0.05,
                )
            )
        self.world.spawn(
            read_from_everyone(
                self.world,
                self.world.place(READERS),
                self.groups(),
                self.world.rng("commits/everyone"),
                0.1,
            )
        )
        self.world.spawn(self._disturb())

    async def _disturb(self):
        """Now and then causes a rebalance, and makes a zombie of the generation before it."""
        while True:
            await asyncio.sleep(self.rng.uniform(*CHURN_S))
            member = self.rng.choice(self.members)
            if self.world.is_calm or not member.is_settled or not member.owned:
                continue
            identity, owned, shape = member.identity(), member.owned, member.shape
            if self.rng.random() < 0.5:  # it is still a member, and names a past generation
                self._ask_for_a_rebalance(shape)
            else:  # it is no member any more, and another one has its place
                await self.depart(member, gracefully=True)
                self.join(shape, pace_s=self.pace_s)
            self.world.spawn(
                run_zombie(
                    self.world,
                    member.place,
                    shape,
                    identity,
                    owned,
                    self.world.rng(self.world.name("zombie")),
                )
            )

    def _ask_for_a_rebalance(self, shape):
        """The leader's JoinGroup starts a rebalance. All members join, because we do not know which
        one leads."""
        for member in self.of(shape):
            member.rejoin()
