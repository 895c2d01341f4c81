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
        self.world = world
        self.place = place
        self.request_s = request_s
        self.process = world.recorder.process()
        self.link = None

    async def ask(self, operation, *args):
        """Calls [operation](process, link, *args, timeout) of ops once. Waits for a coordinator."""
        if self.link is None or self.link.is_lost:
            self.link = await self.world.coordinator(self.place)
        outcome = await operation(self.process, self.link, *args, self.request_s)
        action = ACTIONS.get(outcome.error)
        if action is Next.FIND:
            self.link.drop()
        if action in (Next.FIND, Next.RETRY):
            await asyncio.sleep(BACKOFF_S)
        return outcome

    async def ask_until_known(self, operation, *args):
        """Repeats ask() while the outcome is unknown."""
        while True:
            outcome = await self.ask(operation, *args)
            if outcome.type != "info":
                return

    async def commit(self, group, rows, identity=ops.NO_MEMBER):
        return await self.ask(ops.commit, group, identity, rows)

    async def fetch(self, group, partitions=None):
        return await self.ask(ops.fetch, group, partitions)

    def close(self):
        if self.link is not None:
            self.link.drop()


async def read_forever(world, place, groups, rng, every_s):
    """An operator who looks at one group after the other, at all its offsets or some of them. When
    a fault begins or ends he looks at all groups at once. [groups]: {group: [(topic,
    partition)...]}"""
    admin = Admin(world, place)
    names = sorted(groups)
    try:
        while True:
            has_fault_changed = await world.wait_for_fault(every_s * rng.uniform(0.5, 1.5))
            if has_fault_changed:
                for group in names:
                    await admin.fetch(group)
                continue
            group = rng.choice(names)
            if rng.random() < 0.5:
                await admin.fetch(group)
            else:
                partitions = rng.sample(groups[group], min(2, len(groups[group])))
                await admin.fetch(group, sorted(partitions))
            if rng.random() < 0.05:
                await admin.ask(ops.describe, group)
    finally:
        admin.close()


async def read_from_everyone(world, place, groups, rng, every_s):
    """An operator who asks each node in turn, whether it leads or not. A node that was replaced as
    leader and does not know it must not respond from its old state."""
    process = world.recorder.process()
    link_to = {}
    try:
        while True:
            for node in sorted(world.nodes):
                await asyncio.sleep(every_s)
                if node not in link_to or link_to[node].is_lost:
                    try:
                        link_to[node] = await links.connect(place, node, world.nodes[node], 0.5)
                    except links.Lost:
                        continue
                await ops.fetch(process, link_to[node], rng.choice(sorted(groups)), None, REQUEST_S)
    finally:
        for link in link_to.values():
            link.drop()
