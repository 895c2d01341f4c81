"""Readers that belong to no group. They fetch offsets and describe groups."""

import asyncio

from . import link as links
from . import ops
from .member_state import ACTIONS, Next
from .world import BACKOFF_S

REQUEST_S = 2.0


class Admin:
    """One reader with a link of its own to the coordinator. It can also commit without a
    generation."""

    def __init__(self, world, place, request_s=REQUEST_S):
        self.world, self.place, self.request_s = world, place, request_s
        self.process = world.recorder.process()
        self.link = None

    async def ask(self, operation, *args):
        """Calls [operation](process, link, *args, timeout) of ops once. Waits for a coordinator."""
        if self.link is None or self.link.is_lost:
            self.link = await self.world.coordinator(self.place)
        found = await operation(self.process, self.link, *args, self.request_s)
        if found.error in ACTIONS and ACTIONS[found.error] in (Next.FIND, Next.RETRY):
            if ACTIONS[found.error] is Next.FIND:
                self.link.drop()
            await asyncio.sleep(BACKOFF_S)
        return found

    async def commit(self, group, rows, identity=(-1, "", None)):
        return await self.ask(ops.commit, group, identity, rows)

    async def fetch(self, group, partitions=None):
        return await self.ask(ops.fetch, group, partitions)

    def close(self):
        if self.link is not None:
            self.link.drop()


async def read_for_ever(world, place, groups, rng, every_s):
    """An operator who looks at one group after the other, at all its offsets or some of them. When
    a fault begins or ends he looks at all groups at once. [groups]: {group: [(topic,
    partition)...]}"""
    admin, names = Admin(world, place), sorted(groups)
    try:
        while True:
            if await world.fault_or(every_s * rng.uniform(0.5, 1.5)):
                for group in names:
                    await admin.fetch(group)
                continue
            group = rng.choice(names)
            some = (
                None
                if rng.random() < 0.5
                else sorted(rng.sample(groups[group], min(2, len(groups[group]))))
            )
            await admin.fetch(group, some)
            if rng.random() < 0.05:
                await admin.ask(ops.describe, group)
    finally:
        admin.close()


async def read_from_everyone(world, place, groups, rng, every_s):
    """An operator who asks each node in turn, whether it leads or not. A node that was replaced as
    leader and does not know it must not respond from its old state."""
    process, kept = world.recorder.process(), {}
    try:
        while True:
            for node in sorted(world.nodes):
                await asyncio.sleep(every_s)
                if node not in kept or kept[node].is_lost:
                    try:
                        kept[node] = await links.connect(place, node, world.nodes[node], 0.5)
                    except links.Lost:
                        continue
                await ops.fetch(process, kept[node], rng.choice(sorted(groups)), None, REQUEST_S)
    finally:
        for link in kept.values():
            link.drop()
