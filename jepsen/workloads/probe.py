"""The probe, which measures how long no request succeeds. In every place and for each node there
is a simple consumer. It reads from this node repeatedly, whether the node leads or not, and
commits to it while reads succeed. So the first response of the cluster ends an outage. The
other workloads wait like real clients, and see a longer outage. The probe also shows whether a
node still serves reads after another one has begun to lead.
"""

import asyncio

from . import link as links
from . import ops

MAX_WAIT_S = 0.2  # for a connection, which is then given up; the next attempt has another one
EVERY_S = 0.06  # for each node and place; the places take turns


class Probe:
    topics = {"probe": 1}

    def __init__(self, world):
        self.world = world

    def groups(self):
        return {f"probe-{i}": [("probe", 0)] for i in range(len(self.world.places))}

    def start(self):
        places = len(self.world.places)
        for i in range(places):
            for node in sorted(self.world.nodes):
                probe = NodeProbe(self.world, self.world.place(i), f"probe-{i}", node)
                self.world.spawn(probe.read(EVERY_S * i / places))
                self.world.spawn(probe.commit())


class NodeProbe:
    """Probes one node from one place, forever."""

    def __init__(self, world, place, group, node):
        self.world = world
        self.place = place
        self.group = group
        self.node = node
        self.is_serving = asyncio.Event()  # set while the node serves reads

    async def read(self, delay_s):
        """Reads every EVERY_S, beginning after [delay_s]. If it is late, it leaves out a round."""
        process = self.world.recorder.process()
        loop = asyncio.get_running_loop()
        link = None
        await asyncio.sleep(delay_s)
        due = loop.time()
        while True:
            link = await self._link(link)
            has_read = False
            if link is not None:
                outcome = await ops.fetch(process, link, self.group, [("probe", 0)], MAX_WAIT_S)
                has_read = outcome.type == "ok"
            if has_read:
                self.is_serving.set()
            else:
                self.is_serving.clear()
            due = max(due + EVERY_S, loop.time())
            await asyncio.sleep(due - loop.time())

    async def commit(self):
        process = self.world.recorder.process()
        link = None
        while True:
            await self.is_serving.wait()
            link = await self._link(link)
            if link is not None:
                row = self.world.next_commit(self.group, "probe", 0, "p")
                await ops.commit(process, link, self.group, ops.NO_MEMBER, [row], MAX_WAIT_S)
            await asyncio.sleep(EVERY_S)

    async def _link(self, link):
        """Returns [link], or another one if it is lost, or None."""
        if link is not None and not link.is_lost:
            return link
        try:
            return await links.connect(
                self.place, self.node, self.world.nodes[self.node], MAX_WAIT_S
            )
        except links.Lost:
            return None
