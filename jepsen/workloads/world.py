"""What all workloads of a run share: the nodes, the places of clients, the recorder, random
numbers, and the feeds whose positions are committed.

One thread runs one asyncio loop, and everything here belongs to it.
"""

import asyncio
import collections
import random
import socket

from . import link as links
from . import ops
from .recorder import Recorder

CONNECT_S = 1.0
BACKOFF_S = 0.1  # Kafka's retry.backoff.ms
LOOKUP_S = 0.4  # how long a client waits for one node, since there are others to ask
LOOKUP_AGE_S = 0.1  # a response that is younger than this serves all that ask


class World:
    """[nodes]: {"n1": (host, port)}, in the order of their ids. [places]: names of network
    namespaces, or [None]. [settings]: Settings. [login]: see link.Place."""

    def __init__(self, nodes, places, writer, seed, settings, login=None):
        self.nodes = {
            name: (socket.gethostbyname(host), port) for name, (host, port) in nodes.items()
        }
        self.seed, self.settings = seed, settings
        self.recorder = Recorder(writer)
        self.places = [links.Place(name, login) for name in places] or [links.Place()]
        # (group, topic, partition) -> number of offsets given out
        self.feeds = collections.Counter()
        self.members = {}  # name -> Member, for nemeses that pause or kill it
        self.is_calm = False  # no more churn, and no more zombies
        self.faults = asyncio.Event()  # set for a moment when a fault has begun or ended
        self.failures = []  # exceptions of tasks, which are errors of the test client itself
        self._lookups = {}  # place -> Lookup
        self._names = collections.Counter()

    def spawn(self, coroutine):
        """A task whose exception is kept, so that an error of ours fails the run."""
        task = asyncio.create_task(coroutine)
        task.add_done_callback(self._ended)
        return task

    def _ended(self, task):
        if not task.cancelled() and task.exception() is not None:
            self.failures.append(task.exception())

    def rng(self, name):
        """Random numbers for [name] alone. What one client draws never changes the numbers of
        another."""
        return random.Random(f"{self.seed}/{name}")

    def place(self, index):
        return self.places[index % len(self.places)]

    def offset(self, group, topic, partition):
        """The next offset to commit. It always rises, also when the owner changes."""
        self.feeds[group, topic, partition] += 1
        return self.feeds[group, topic, partition]

    def next_commit(self, group, topic, partition, prefix):
        """An ops.CommitRow with the next offset, and a new op id that begins with [prefix]."""
        offset = self.offset(group, topic, partition)
        metadata = self.recorder.op_id(prefix)
        return ops.CommitRow(topic, partition, offset, ops.NO_LEADER_EPOCH, metadata)

    def name(self, kind):
        """A new name: KIND-1, KIND-2 and so on."""
        self._names[kind] += 1
        return f"{kind}-{self._names[kind]}"

    def fault(self):
        """A fault has begun or ended. Clients that wait for this read at once."""
        self.faults.set()
        self.faults = asyncio.Event()

    async def wait_for_fault(self, seconds):
        """Waits. Returns True if a fault has come before the time was up."""
        try:
            await asyncio.wait_for(self.faults.wait(), seconds)
            return True
        except asyncio.TimeoutError:
            return False

    async def coordinator(self, place, client_id="test-client"):
        """A new link to the node that coordinates groups, as some node says. Waits until there is
        one."""
        while True:
            try:
                node = await self._lookup(place).find()
                return await links.connect(place, node, self.nodes[node], CONNECT_S, client_id)
            except links.Lost:
                await asyncio.sleep(BACKOFF_S)

    def _lookup(self, place):
        if place not in self._lookups:
            self._lookups[place] = Lookup(self, place)
        return self._lookups[place]

    def close(self):
        for place in self.places:
            place.close()


class Lookup:
    """Sends FindCoordinator from one place. Several callers share one request, since all groups
    have the same coordinator."""

    def __init__(self, world, place):
        self.world, self.place = world, place
        self.rng = world.rng(f"lookup/{place.name}")
        self.task, self.began = None, 0.0

    async def find(self):
        """Returns the node's name. Raises Lost if no node names one."""
        loop = asyncio.get_running_loop()
        is_old = loop.time() - self.began > LOOKUP_AGE_S
        if self.task is None or (self.task.done() and is_old):
            self.began = loop.time()
            self.task = loop.create_task(self._ask_all())
        # A caller that is cancelled must not cancel the request for the others.
        coordinator = await asyncio.shield(self.task)
        if coordinator is None:
            raise links.Lost("refused")
        return coordinator

    async def _ask_all(self):
        nodes = list(self.world.nodes)
        self.rng.shuffle(nodes)
        for node in nodes:
            coordinator = await find_coordinator(self.world, self.place, node, LOOKUP_S)
            if coordinator is not None:
                return coordinator
        return None


async def find_coordinator(world, place, node, timeout_s):
    """The coordinator's name as [node] tells it, or None."""
    try:
        link = await links.connect(place, node, world.nodes[node], timeout_s)
    except links.Lost:
        return None
    try:
        error, number, _, _ = await link.call("find_coordinator", "g", timeout_s=timeout_s)
        coordinator = f"n{number}"
        return coordinator if error == 0 and coordinator in world.nodes else None
    except links.Lost:
        return None
    finally:
        link.drop()
