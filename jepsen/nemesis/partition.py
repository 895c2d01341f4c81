"""Network partitions: packets between some machines are dropped, and connections stay open."""

from jepsen.nemesis.base import NET, Fault


class Partition(Fault):
    claims = frozenset({NET})

    def cut(self, side, others, **details):
        """Separates two lists of node ids. Returns the parameters for the history."""
        self.lab.net.both(self.names(side), self.names(others), drop=1)
        return {"targets": self.names(side), "others": self.names(others), **details}

    def end(self):
        self.lab.net.clear()

    def all_except(self, side):
        return [i for i in self.lab.ids if i not in side]


class Halves(Partition):
    """Cuts off a minority, which has the leader in half of the cases. Clients still reach these
    nodes."""

    name = "partition-halves"

    def begin(self):
        side = self.victims(max(1, self.minority_size()))
        return self.cut(side, self.all_except(side))


class MajorityRing(Partition):
    """Each node sees a majority, and no two nodes see the same one."""

    name = "partition-ring"

    def prepare(self):
        return len(self.lab.ids) >= 5

    def begin(self):
        ring = self.lab.ids[:]
        self.rng.shuffle(ring)
        farthest = len(ring) // 2
        reach = farthest // 2  # a node keeps this many neighbours in each direction
        for position, node in enumerate(ring):
            for distance in range(reach + 1, farthest + 1):
                other = ring[(position + distance) % len(ring)]
                self.cut([node], [other])
        return {"targets": self.names(ring), "ring": self.names(ring)}


class IsolateOne(Partition):
    """One node loses its peers and, in half of the cases, its clients."""

    name = "isolate-one"

    def choose_target(self):
        return self.rng.choice(self.lab.ids)

    def begin(self):
        node = self.choose_target()
        takes_clients = self.rng.random() < 0.5
        if takes_clients:
            self.lab.net.both(self.names([node]), self.lab.client_places, drop=1)
        return self.cut([node], self.all_except([node]), clients=takes_clients)


class IsolateLeader(IsolateOne):
    name = "isolate-leader"

    def prepare(self):
        return self.leader() is not None

    def choose_target(self):
        return self.leader() or self.victim()


class OneWay(Partition):
    """One direction fails: packets from one node to its peers are lost, or packets from the peers
    to the node."""

    name = "partition-one-way"

    def begin(self):
        node = self.victim()
        loses_sent = self.rng.random() < 0.5
        side, others = self.names([node]), self.names(self.all_except([node]))
        if loses_sent:
            self.lab.net.set(side, others, drop=1)
        else:
            self.lab.net.set(others, side, drop=1)
        return {"targets": side, "others": others, "lost": "sent" if loses_sent else "received"}


class Bridge(Partition):
    """Two sides that are connected through a single node."""

    name = "partition-bridge"

    def begin(self):
        ids = self.victims(len(self.lab.ids))
        middle, sides = ids[-1], ids[:-1]
        half = len(sides) // 2
        return self.cut(sides[:half], sides[half:], bridge=self.lab.names[middle])


class WithClients(Partition):
    """The leader and some clients are on one side, the other nodes and clients on the other."""

    name = "partition-with-clients"

    def prepare(self):
        return self.leader() is not None and len(self.lab.client_places) > 1

    def begin(self):
        side = [self.leader() or self.victim()]
        rest = self.all_except(side)
        places = self.lab.client_places[:]
        self.rng.shuffle(places)
        near = places[: len(places) // 2]
        far = places[len(places) // 2 :]
        self.lab.net.both(self.names(side), far, drop=1)
        self.lab.net.both(self.names(rest), near, drop=1)
        return self.cut(side, rest, clients=near)


class Random(Partition):
    """Each direction between two nodes is cut with a chance of one third."""

    name = "partition-random"

    def begin(self):
        lost = [
            (a, b)
            for a in self.lab.nodes
            for b in self.lab.nodes
            if a != b and self.rng.random() < 1 / 3
        ]
        for a, b in lost:
            self.lab.net.set([a], [b], drop=1)
        return {"targets": sorted({name for pair in lost for name in pair}), "lost": lost}


FAULTS = [Halves, MajorityRing, IsolateOne, IsolateLeader, OneWay, Bridge, WithClients, Random]
