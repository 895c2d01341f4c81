"""CPU starvation of nodes."""

from jepsen.lab import cgroup, sandbox
from jepsen.nemesis.base import CPU, Fault


class Starve(Fault):
    """Limits its targets to a small share of one CPU."""

    claims = frozenset({CPU})

    @staticmethod
    def missing():
        if cgroup.can_throttle(sandbox.name()):
            return None
        return "a writable cgroup hierarchy with the cpu controller"

    def choose_targets(self):
        raise NotImplementedError

    def begin(self):
        self.target_ids = self.choose_targets()
        share = self.rng.choice((0.05, 0.1, 0.2))
        for i in self.target_ids:
            self.lab.health.impair(i, self.name)
            self.lab.cgroups[i].limit(share)
        return {"targets": self.names(self.target_ids), "share": share}

    def end(self):
        for i in self.target_ids:
            self.lab.cgroups[i].limit(None)
            self.lab.health.relieve(i, self.name)


class StarveOne(Starve):
    name = "starve-one"

    def choose_targets(self):
        return [self.victim()]


class StarveAll(Starve):
    name = "starve-all"

    def choose_targets(self):
        return self.lab.ids[:]


FAULTS = [StarveOne, StarveAll]
