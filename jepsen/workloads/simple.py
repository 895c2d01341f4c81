"""The simple consumer. It commits without a generation to groups without members, and deletes
offsets and whole groups.
"""

import asyncio

from . import ops
from .admin import Admin, read_forever

GROUPS, PARTITIONS, WRITERS = 4, 4, 2
PACE_S = 0.06


class Simple:
    topics = {"simple": PARTITIONS}

    def __init__(self, world):
        self.world = world

    def groups(self):
        pairs = [("simple", index) for index in range(PARTITIONS)]
        return {f"simple-{i}": pairs for i in range(GROUPS)}

    def start(self):
        for number, group in enumerate(sorted(self.groups())):
            for i in range(WRITERS):
                rng = self.world.rng(f"simple/{group}/{i}")
                self.world.spawn(self._consume(group, number + i, rng))
        rng = self.world.rng("simple/reader")
        self.world.spawn(
            read_forever(self.world, self.world.place(1), self.groups(), rng, every_s=0.1)
        )

    async def _consume(self, group, place, rng):
        admin = Admin(self.world, self.world.place(place))
        pairs = self.groups()[group]
        try:
            while True:
                partitions = sorted(rng.sample(pairs, rng.randint(1, 2)))
                draw = rng.random()
                if draw < 0.03 and not self.world.is_calm:
                    await admin.ask(ops.delete_group, group)
                elif draw < 0.10 and not self.world.is_calm:
                    await admin.ask(ops.delete_offsets, group, partitions)
                elif draw < 0.40:
                    await admin.fetch(group, partitions)
                else:
                    rows = [
                        self.world.next_commit(group, topic, index, "s")
                        for topic, index in partitions
                    ]
                    await admin.commit(group, rows)
                await asyncio.sleep(PACE_S * rng.uniform(0.5, 1.5))
        finally:
            admin.close()
