"""The `abuse` workload abuses the protocol beside a group that works. Rejected requests must change
nothing. If a request is rejected in part, the response must say in which part.
"""

import asyncio

from . import link as links
from . import ops
from .admin import Admin, read_forever
from .group_workload import GroupWorkload

GROUP = "abuse-0"
METADATA_BYTES_MAX = 4096  # offset.metadata.max.bytes
EVERY_S = (0.05, 0.3)


class Abuse(GroupWorkload):
    name = "abuse"
    topics = {"abuse": 4}
    MEMBERS = 2
    PACE_S = 0.1

    def start(self):
        self.add_group(GROUP)
        for place in range(self.MEMBERS):
            self.join(self.specs[0], place, pace_s=self.PACE_S)
        self.world.spawn(self._abuse())
        self.world.spawn(self._send_garbage())
        rng = self.world.rng("abuse/reader")
        self.world.spawn(
            read_forever(self.world, self.world.place(2), self.groups(), rng, every_s=0.2)
        )

    async def _abuse(self):
        admin = Admin(self.world, self.world.place(0))
        spec = self.specs[0]
        invalid_requests = [
            self._wrong_generation,
            self._unknown_member,
            self._no_generation,
            self._long_metadata,
            self._no_such_partition,
            self._invalid_heartbeat,
            self._invalid_sync,
            self._invalid_leave,
            self._invalid_join,
            self._delete_active_group,
        ]
        while True:
            await asyncio.sleep(self.rng.uniform(*EVERY_S))
            if self.world.is_calm:
                continue
            settled = [
                member for member in self.members_of(spec) if member.is_settled and member.owned
            ]
            if settled:
                send_invalid_request = self.rng.choice(invalid_requests)
                await send_invalid_request(admin, self.rng.choice(settled))

    def _row(self, prefix="a", partition=None):
        """The next commit for [partition], by default for a random one."""
        if partition is None:
            partition = self.rng.randrange(self.topics["abuse"])
        return self.world.next_commit(GROUP, "abuse", partition, prefix)

    async def _wrong_generation(self, admin, member):
        wrong = member.generation + self.rng.choice((-1, 1, 1000))
        await admin.commit(GROUP, [self._row()], (wrong, member.id, None))

    async def _unknown_member(self, admin, member):
        await admin.commit(GROUP, [self._row()], (member.generation, "nobody", None))

    async def _no_generation(self, admin, _):
        """A commit without a generation, to a group that has members."""
        await admin.commit(GROUP, [self._row()])

    async def _long_metadata(self, admin, member):
        """Metadata with the longest length, and with one byte more. Only the response says which
        commit was rejected, so each has a partition of its own."""
        length = METADATA_BYTES_MAX + self.rng.choice((0, 1))
        _, partition = self.rng.choice(sorted(member.owned))
        row = self._row(partition=partition)
        rows = [row._replace(metadata=row.metadata.ljust(length, "."))]
        if length > METADATA_BYTES_MAX and len(member.owned) > 1:
            other = self.rng.choice([index for _, index in member.owned if index != partition])
            rows.append(self._row("c", other))
        await admin.commit(GROUP, rows, member.identity())

    async def _no_such_partition(self, admin, member):
        """One request with a valid partition and an unknown one."""
        _, owned_partition = self.rng.choice(sorted(member.owned))
        valid = self._row("c", owned_partition)
        topic, partition = self.rng.choice((("abuse", 99), ("no-such-topic", 0)))
        metadata = self.world.recorder.op_id("a")
        invalid = ops.CommitRow(topic, partition, 1, ops.NO_LEADER_EPOCH, metadata)
        await admin.commit(GROUP, [valid, invalid], member.identity())

    async def _invalid_heartbeat(self, admin, member):
        wrong = self.rng.choice(
            (
                (member.generation + 7, member.id, None),
                (member.generation, "nobody", None),
                (member.generation, "nobody", "no-such-instance"),
            )
        )
        await admin.ask(ops.heartbeat, GROUP, wrong)

    async def _invalid_sync(self, admin, member):
        await admin.ask(
            ops.sync,
            GROUP,
            (member.generation + 3, member.id, None),
            {member.id: self.specs[0].partitions()},
        )

    async def _invalid_leave(self, admin, _):
        await admin.ask(ops.leave, GROUP, "nobody", None)

    async def _invalid_join(self, admin, _):
        """A session timeout out of range, a protocol that no other member has, and an id that
        nobody has given."""
        session_ms, protocol, member_id = self.rng.choice(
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
                GROUP,
                member_id,
                None,
                topics=["abuse"],
                session_ms=session_ms,
                rebalance_ms=5000,
                timeout_s=timeout_s,
                protocol=protocol,
            )

        await admin.ask(join)

    async def _delete_active_group(self, admin, _):
        await admin.ask(ops.delete_group, GROUP)

    async def _send_garbage(self):
        """Sends bytes that are no request, on connections of their own, which a node may close."""
        while True:
            await asyncio.sleep(self.rng.uniform(0.5, 2.0))
            node = self.rng.choice(sorted(self.world.nodes))
            try:
                link = await links.connect(self.world.place(0), node, self.world.nodes[node], 1.0)
            except links.Lost:
                continue
            garbage = (
                b"GET / HTTP/1.1\r\n\r\n",
                self.rng.randbytes(64),
                b"\xff" * 8,  # a negative length
                b"\0\0\0\x0a" + self.rng.randbytes(10),  # a complete frame
            )
            link.send_raw(self.rng.choice(garbage))
            await asyncio.sleep(0.2)
            link.drop()
