"""One node is alive but impaired, for longer than a session. The others are healthy, so no client
should notice more than a failover. Each fault exists for the leader and for a follower, as in
`leader-disk-stall` and `follower-disk-stall`. Their parameters are fixed, so that runs can be
compared.
"""

import resource

from jepsen.nemesis.base import CLOCK, CPU, DISK, NET, NODES, Restarting
from jepsen.nemesis.connections import Resetting
from jepsen.nemesis.cpu import Starve
from jepsen.nemesis.disks import DiskFault

SESSION_S = 10  # of all clients; the default of workers
ROLES = ("leader", "follower")


class Impairment(Restarting):
    """A subclass defines `kind` and harm(), which may use `node` (its id), `target` (a list of its
    name) and `peers` (the names of the other nodes)."""

    kind = role = ""
    claims = frozenset({NET, NODES, DISK, CPU, CLOCK})  # no second fault at the same time
    seconds = (SESSION_S + 5, SESSION_S + 5)
    explains = ()  # what the node may log if the fault makes it exit

    def harm(self):
        raise NotImplementedError

    def prepare(self):
        """Waits out the effects of the fault before, so that they do not count for this one."""
        self.lab.recovery.wait_whole()
        if self.running is not None:
            self.running.wait_steady()
            self.lab.observe(None, "steady")
            # A worker never returns to a node that it has left. After a few faults, none would be
            # left on a follower to meet the next one.
            self.running.spread_workers()
            self.running.wait_steady()
        return self.leader() is not None

    def begin(self):
        leader = self.leader()
        followers = [i for i in self.lab.ids if i != leader]
        self.node = leader if self.role == "leader" else self.rng.choice(followers)
        self.target_ids = [self.node]
        self.target = self.names([self.node])
        self.peers = self.names(i for i in self.lab.ids if i != self.node)
        self.lab.health.impair(self.node, self.name)
        self.harm()
        return {"targets": self.target, "explains": list(self.explains)}

    def end(self):
        self.lab.net.clear()
        self.lab.disks[self.node].heal()
        self.lab.cgroups[self.node].heal()
        self.lab.clocks[self.node].set(0)
        self.lab.health.relieve(self.node, self.name)

    def set_all_links(self, **rule):
        self.lab.net.both(self.target, self.peers + self.lab.client_places, **rule)


class DiskStall(Impairment):
    """It lasts beyond the 30 s after which the node exits."""

    kind = "disk-stall"
    seconds = (40, 40)
    explains = DiskFault.explains

    def harm(self):
        self.lab.disks[self.node].stall()


class DiskSlow(Impairment):
    kind = "disk-slow"

    def harm(self):
        self.lab.disks[self.node].delay(2_000_000)


class DiskLow(Impairment):
    """Less than disk.free.min.bytes is free, and writes still succeed."""

    kind = "disk-low"
    explains = DiskFault.explains

    def harm(self):
        self.lab.disks[self.node].limit_space(self.lab.settings["disk.free.min.bytes"] * 3 // 4)


class DiskFull(Impairment):
    kind = "disk-full"
    explains = DiskFault.explains

    def harm(self):
        self.lab.disks[self.node].limit_space(0, hard=True)


class DiskFailing(Impairment):
    kind = "disk-failing"
    explains = DiskFault.explains

    def harm(self):
        for operation in ("write", "sync"):
            self.lab.disks[self.node].fail(operation)


class CpuThrottle(Impairment):
    kind = "cpu-throttle"
    missing = staticmethod(Starve.missing)

    def harm(self):
        self.lab.cgroups[self.node].limit(0.01)


class Delay(Impairment):
    kind = "delay"

    def harm(self):
        self.set_all_links(delay_us=500_000)


class Loss(Impairment):
    kind = "loss"

    def harm(self):
        self.set_all_links(loss=200_000)


class LossOutbound(Impairment):
    """Its peers hear nothing from it."""

    kind = "loss-outbound"

    def harm(self):
        self.lab.net.set(self.target, self.peers, drop=1)


class LossInbound(Impairment):
    """It hears nothing from its peers."""

    kind = "loss-inbound"

    def harm(self):
        self.lab.net.set(self.peers, self.target, drop=1)


class CutOnePeer(Impairment):
    """The peer is a follower, so the two roles cut different kinds of link."""

    kind = "cut-one-peer"

    def harm(self):
        followers = [name for name in self.peers if name != self.lab.names[self.leader()]]
        self.lab.net.both(self.target, [self.rng.choice(followers)], drop=1)


class CutPeers(Impairment):
    kind = "cut-peers"

    def harm(self):
        self.lab.net.both(self.target, self.peers, drop=1)


class CutClients(Impairment):
    kind = "cut-clients"

    def harm(self):
        self.lab.net.both(self.target, self.lab.client_places, drop=1)


class CutAll(Impairment):
    """The node vanishes silently, as a lost machine does."""

    kind = "cut-all"

    def harm(self):
        self.set_all_links(drop=1)


class NoDescriptors(Impairment):
    """The process can open nothing more. Its clients' connections break once, because a client that
    never has to connect would not meet the fault."""

    kind = "no-descriptors"
    missing = staticmethod(Resetting.missing)
    explains = (r"fatal message=.*[Tt]oo many open files",)

    def harm(self):
        self.process = self.lab.processes[self.node]
        self.limits = resource.prlimit(self.process.pid, resource.RLIMIT_NOFILE)
        standard_streams = 3
        _, hard_limit = self.limits
        resource.prlimit(self.process.pid, resource.RLIMIT_NOFILE, (standard_streams, hard_limit))
        for place in self.lab.client_places:
            self.lab.net.reset_connections(place, peer=self.target[0])

    def end(self):
        with self.lab.lock:
            if self.process.poll() is None:
                resource.prlimit(self.process.pid, resource.RLIMIT_NOFILE, self.limits)
        super().end()


class ClockJump(Impairment):
    """The wall clock jumps a day ahead, and at the end back."""

    kind = "clock-jump"

    def harm(self):
        self.lab.clocks[self.node].set(24 * 3600)


def for_role(impairment, role):
    """A subclass of [impairment] that hits a node in this role."""
    attributes = {"name": f"{role}-{impairment.kind}", "role": role}
    return type(impairment.__name__, (impairment,), attributes)


FAULTS = [
    for_role(impairment, role) for impairment in Impairment.__subclasses__() for role in ROLES
]
