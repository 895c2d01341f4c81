"""TCP connections break with an RST on both sides."""

from jepsen.lab import net
from jepsen.nemesis.base import NET, TICK_S, Fault


class Resetting(Fault):
    claims = frozenset({NET})

    @staticmethod
    def missing():
        return None if net.can_reset() else "a kernel with CONFIG_INET_DIAG_DESTROY"


class Reset(Resetting):
    """All connections of one node, once."""

    name = "reset-once"
    seconds = (2, 4)

    def begin(self):
        target = self.lab.names[self.victim()]
        count = self.lab.net.reset_connections(target)
        return {"targets": [target], "connections": count}

    def end(self):
        pass


class Storm(Resetting):
    """The connections of one node or of all nodes, repeatedly."""

    name = "reset-storm"
    majority = False

    def begin(self):
        hits_all = self.rng.random() < 0.5
        self.targets = list(self.lab.nodes) if hits_all else self.names([self.victim()])
        self.period_s = self.random_between(0.2, 1.5)
        self.wait_s, self.count = 0.0, 0
        return {"targets": self.targets, "period_s": self.period_s}

    def tick(self):
        self.wait_s -= TICK_S
        if self.wait_s <= 0:
            self.wait_s = self.period_s
            for name in self.targets:
                self.count += self.lab.net.reset_connections(name)

    def end(self):
        return {"connections": self.count}


FAULTS = [Reset, Storm]
