"""The `abuse` workload abuses the protocol beside a group that works. Rejected requests must change
nothing. If a request is rejected in part, the response must say in which part.
"""

import asyncio

from . import link as links
from . import ops
from .admin import Admin, read_for_ever
from .group_workload import GroupWorkload

METADATA_BYTES_MAX = 4096  # offset.metadata.max.bytes
EVERY_S = (0.05, 0.3)


class Abuse(GroupWorkload):
    name, topics = "abuse", {"abuse": 4}
    MEMBERS, PACE_S = 2, 0.1

    def start(self):
        self.shape("abuse-0")
        for place in range(self.MEMBERS):
            self.join(self.shapes[0], place, pace_s=self.PACE_S)
        self.world.spawn(self._abuse())
        self.world.spawn(self._throw())
        self.world.spawn(
            read_for_ever(
                self.world, self.world.place(2), self.groups(), self.world.rng("abuse/reader"), 0.2
            )
        )

    async def _abuse(self):
        admin, shape = Admin(self.world, self.world.place(0)), self.shapes[0]
        invalid_requests = [
            self._false_generation,
            self._no_member,
            self._no_generation,
            self._long_text,
            self._no_such_partition,
            self._invalid_heartbeat,
            self._false_sync,
            self._false_leave,
            self._bad_join,
            self._delete_the_living,
        ]
        while True:
            await asyncio.sleep(self.rng.uniform(*EVERY_S))
            if self.world.is_calm:
                continue
            settled = [member for member in self.of(shape) if member.is_settled and member.owned]
            if settled:
                await self.rng.choice(invalid_requests)(admin, self.rng.choice(settled))

    def _row(self, op="a", partition=None):
        partition = self.rng.randrange(4) if partition is None else partition
        return (
            "abuse",
            partition,
            self.world.offset("abuse-0", "abuse", partition),
            -1,
            self.world.recorder.op_id(op),
        )

    async def _false_generation(self, admin, member):
        wrong = member.generation + self.rng.choice((-1, 1, 1000))
        await admin.commit("abuse-0", [self._row()], (wrong, member.id, None))

    async def _no_member(self, admin, member):
        await admin.commit("abuse-0", [self._row()], (member.generation, "nobody", None))

    async def _no_generation(self, admin, _):
        """A commit without a generation, to a group that has members."""
        await admin.commit("abuse-0", [self._row()])

    async def _long_text(self, admin, member):
        """Metadata with the longest length, and with one byte more. Only the response says which
        commit was rejected, so each has a partition of its own."""
        length = METADATA_BYTES_MAX + self.rng.choice((0, 1))
        row = self._row(partition=self.rng.choice(sorted(member.owned))[1])
        long = row[:4] + (row[4].ljust(length, "."),)
        rows = [long]
        if length > METADATA_BYTES_MAX and len(member.owned) > 1:
            other = self.rng.choice([p for _, p in member.owned if p != row[1]])
            rows.append(self._row("c", other))
        await admin.commit("abuse-0", rows, member.identity())

    async def _no_such_partition(self, admin, member):
        good = self._row("c", self.rng.choice(sorted(member.owned))[1])
        bad = self.rng.choice((("abuse", 99), ("no-such-topic", 0)))
        await admin.commit(
            "abuse-0", [good, (*bad, 1, -1, self.world.recorder.op_id("a"))], member.identity()
        )

    async def _invalid_heartbeat(self, admin, member):
        wrong = self.rng.choice(
            (
                (member.generation + 7, member.id, None),
                (member.generation, "nobody", None),
                (member.generation, "nobody", "no-such-instance"),
            )
        )
        await admin.ask(ops.heartbeat, "abuse-0", wrong)

    async def _false_sync(self, admin, member):
        await admin.ask(
            ops.sync,
            "abuse-0",
            (member.generation + 3, member.id, None),
            {member.id: self.shapes[0].partitions()},
        )

    async def _false_leave(self, admin, _):
        await admin.ask(ops.leave, "abuse-0", "nobody", None)

    async def _bad_join(self, admin, _):
        """A session timeout out of range, a protocol that no other member has, and an id that
        nobody has given."""
        session_ms, protocol, who = self.rng.choice(
            (
                (1, "range", ""),
                (self.world.settings.session_ms, "no-such-protocol", ""),
                (self.world.settings.session_ms, "range", "nobody"),
            )
        )

        async def join(process, link, timeout_s):
            return await ops.join(
                process,
                link,
                "abuse-0",
                who,
                None,
                topics=["abuse"],
                session_ms=session_ms,
                rebalance_ms=5000,
                timeout_s=timeout_s,
                protocol=protocol,
            )

        await admin.ask(join)

    async def _delete_the_living(self, admin, _):
        await admin.ask(ops.delete_group, "abuse-0")

    async def _throw(self):
        """Sends bytes that are no request, on connections of their own, which a node may close."""
        while True:
            await asyncio.sleep(self.rng.uniform(0.5, 2.0))
            node = self.rng.choice(sorted(self.world.nodes))
            try:
                link = await links.connect(self.world.place(0), node, self.world.nodes[node], 1.0)
            except links.Lost:
                continue
            link.throw(
                self.rng.choice(
                    (
                        b"GET / HTTP/1.1\r\n\r\n",
                        self.rng.randbytes(64),
                        b"\xff" * 8,
                        b"\0\0\0\x0a" + self.rng.randbytes(10),
                    )
                )
            )
            await asyncio.sleep(0.2)
            link.drop()
