"""The register of commits. Every partition has one owner, which commits rising offsets and
reads them back. Operators read the offsets as well. A zombie of a past generation continues
committing.
"""

import asyncio

from .admin import Admin, read_forever, read_from_everyone
from .group_workload import GroupWorkload

GROUPS, MEMBERS, PARTITIONS = 8, 3, 6
READERS = 3
ZOMBIE_S = (4.0, 12.0)  # how long one continues
CHURN_S = (8.0, 20.0)  # time between two rebalances that this workload causes


async def run_zombie(world, place, spec, identity, owned, rng):
    """Commits for a while with the [identity] of a past generation, which must be rejected."""
    admin = Admin(world, place)
    loop = asyncio.get_running_loop()
    until = loop.time() + rng.uniform(*ZOMBIE_S)
    try:
        while loop.time() < until and not world.is_calm:
            topic, index = rng.choice(sorted(owned))
            row = world.next_commit(spec.group, topic, index, "z")
            await admin.commit(spec.group, [row], identity)
            await asyncio.sleep(rng.uniform(0.1, 0.5))
    finally:
        admin.close()


class Commits(GroupWorkload):
    name = "commits"
    topics = {"commits": PARTITIONS}

    def start(self):
        self.pace_s = GROUPS * MEMBERS / self.world.settings.commits_per_s
        for number in range(GROUPS):
            spec = self.add_group(f"commits-{number}", request_s=self.rng.choice((1.0, 1.5, 3.0)))
            for i in range(MEMBERS):
                self.join(spec, number + i, pace_s=self.pace_s)
        for i in range(READERS):
            rng = self.world.rng(f"commits/reader{i}")
            place = self.world.place(i)
            self.world.spawn(read_forever(self.world, place, self.groups(), rng, every_s=0.05))
        rng = self.world.rng("commits/everyone")
        place = self.world.place(READERS)
        self.world.spawn(read_from_everyone(self.world, place, self.groups(), rng, every_s=0.1))
        self.world.spawn(self._disturb())

    async def _disturb(self):
        """Now and then causes a rebalance, and makes a zombie of the generation before it."""
        while True:
            await asyncio.sleep(self.rng.uniform(*CHURN_S))
            member = self.rng.choice(self.members)
            is_owner = member.is_settled and bool(member.owned)
            if self.world.is_calm or not is_owner:
                continue
            identity = member.identity()
            owned = member.owned
            spec = member.spec
            if self.rng.random() < 0.5:  # it is still a member, and names a past generation
                self._ask_for_a_rebalance(spec)
            else:  # it is no member any more, and another one has its place
                await self.depart(member, gracefully=True)
                self.join(spec, pace_s=self.pace_s)
            rng = self.world.rng(self.world.name("zombie"))
            self.world.spawn(run_zombie(self.world, member.place, spec, identity, owned, rng))

    def _ask_for_a_rebalance(self, spec):
        """The leader's JoinGroup starts a rebalance. All members join, because we do not know which
        one leads."""
        for member in self.members_of(spec):
            member.rejoin()
