"""Groups of members, which most workloads need, and what an owner of partitions does."""

from .member import GroupSpec, Member

READBACK = 3  # an owner reads its offsets back after this many commits


def owner_work(world, rng, pace_s):
    """What an owner does while it is settled: it commits some or all of its partitions at a
    time."""

    async def work(member):
        count = 0
        while member.is_settled:
            owned = sorted(member.owned)
            if not owned:
                await member.rest(1.0)
                continue
            partitions = sorted(rng.sample(owned, rng.randint(1, len(owned))))
            outcome = await member.commit(member.rows(partitions, "c", rng))
            count += 1
            if outcome.type != "ok":
                await member.rest(0.1)
                continue
            if count % READBACK == 0 and member.is_settled:
                await member.fetch(partitions)
            await member.rest(pace_s * rng.uniform(0.5, 1.5))

    return work


class GroupWorkload:
    """A workload with members that are started, replaced and stopped. `members` are those that
    should be there."""

    name = ""
    topics = {}

    def __init__(self, world):
        self.world = world
        self.rng = world.rng(self.name)
        self.members, self.specs = [], []

    def add_group(self, group, **more):
        """Returns the GroupSpec of a new group, which has no members yet."""
        spec = GroupSpec(
            group,
            self.topics,
            session_ms=self.world.settings.session_ms,
            rebalance_ms=self.world.settings.session_ms,
            **more,
        )
        self.specs.append(spec)
        return spec

    def groups(self):
        """Returns {group: [(topic, partition)...]}."""
        return {spec.group: spec.partitions() for spec in self.specs}

    def join(self, spec, place=None, instance=None, pace_s=None):
        """Starts a member. [place]: the index of its place, by default a random one. [instance]:
        its id as a static member. [pace_s]: the time between its commits; None: it makes none."""
        name = self.world.name(spec.group)
        work = owner_work(self.world, self.world.rng(name), pace_s) if pace_s else None
        if place is None:
            place = self.rng.randrange(8)
        member = Member(self.world, name, spec, self.world.place(place), instance, work)
        member.pace_s = pace_s
        member.start()
        self.members.append(member)
        return member

    def members_of(self, spec):
        return [member for member in self.members if member.spec is spec]

    async def depart(self, member, gracefully):
        self.members.remove(member)
        if gracefully:
            await member.leave()
        else:
            await member.kill()

    def replace(self, member):
        """A fault has killed [member], and another one takes its slot."""
        self.members.remove(member)
        self.join(member.spec, instance=member.instance, pace_s=member.pace_s)
