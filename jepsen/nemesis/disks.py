"""Disks that are slow, fail, fill up or lie, each on a minority of the nodes."""

from jepsen.nemesis.base import DISK, NODES, Restarting

MIB = 1 << 20


class DiskFault(Restarting):
    claims = frozenset({DISK, NODES})
    explains = [r"fatal message=", r"cannot_start reason="]

    def choose_targets(self):
        return [self.victim()]

    def damage(self, disk):
        """Returns parameters for the history."""
        raise NotImplementedError

    def begin(self):
        self.target_ids = self.choose_targets()
        details = {}
        for i in self.target_ids:
            self.lab.health.impair(i, self.name)
            details = self.damage(self.lab.disks[i])
        return {"targets": self.names(self.target_ids), "explains": self.explains, **details}

    def end(self):
        for i in self.target_ids:
            self.lab.disks[i].heal()
            self.lab.health.relieve(i, self.name)


class SlowDisk(DiskFault):
    name = "disk-slow"

    def damage(self, disk):
        us = self.rng.choice((5_000, 50_000, 200_000))
        disk.delay(us)
        return {"delay_us": us}


class SlowDisks(SlowDisk):
    """The disks of all nodes are slow."""

    name = "disk-slow-all"

    def choose_targets(self):
        return self.lab.ids[:]


class WriteError(DiskFault):
    """One write or sync fails, or all from now on."""

    name = "disk-write-error"

    def damage(self, disk):
        operation = self.rng.choice(("write", "write", "sync", "name"))
        times = self.rng.choice((1, 1, "always"))
        disk.fail(operation, times)
        return {"operation": operation, "times": times}


class Full(DiskFault):
    """The disk is full at once, or after some more bytes. In half of the cases the node can see it
    coming."""

    name = "disk-full"

    def damage(self, disk):
        size_bytes = self.rng.choice((0, 4096, MIB, 8 * MIB))
        is_hard = self.rng.random() < 0.5
        disk.limit_space(size_bytes, is_hard)
        return {"bytes": size_bytes, "hard": is_hard}


class AtStart(DiskFault):
    """The node is started on a disk that is full, or cannot read or write."""

    name = "disk-bad-at-start"

    def damage(self, disk):
        what = self.rng.choice(("full", "read", "write", "sync"))
        (node,) = self.target_ids
        self.lab.kill(node)
        if what == "full":
            disk.limit_space(0, hard=True)
        else:
            disk.fail(what)
        self.lab.run(node)
        return {"what": what}


class LyingDisk(DiskFault):
    """Syncs do nothing. At the end this one node loses power."""

    name = "disk-lies"

    def damage(self, disk):
        disk.lose_syncs()
        return {}

    def end(self):
        lost = {}
        for i in self.target_ids:
            lost.update(self.lab.power_off([i]))
        super().end()
        for i in self.target_ids:
            self.lab.run(i)
        return {"lost": lost}


FAULTS = [SlowDisk, SlowDisks, WriteError, Full, AtStart, LyingDisk]
