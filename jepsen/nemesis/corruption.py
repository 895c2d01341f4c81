"""Corrupts files while their node is down."""

import contextlib
import re

from jepsen.lab.disk import sync_file
from jepsen.nemesis.base import DISK, NODES, Restarting

HEADER_BYTES = 8  # of a segment: its format


class Damage(Restarting):
    """A file of one node is damaged, then the node is started. It must reject the directory and say
    what to do, and this is done in the end."""

    claims = frozenset({DISK, NODES})
    seconds = (3, 8)
    must_reject = True
    explains = [r"fatal message=", r"cannot_start reason="]

    def files(self, folder):
        """The files that can be damaged, the newest last."""
        raise NotImplementedError

    def damage(self, path):
        """Changes the file. Returns parameters for the history."""
        raise NotImplementedError

    def prepare(self):
        self.node = self.victim()
        return bool(self.files(self.folder()))

    def folder(self):
        return self.lab.data(self.node) / "raft/raft"

    def begin(self):
        self.target_ids = [self.node]
        self.lab.kill(self.node)
        details = {"file": None}
        # The node may have removed the files since prepare().
        found = self.files(self.folder())
        if found:
            newest = found[-1]
            damage = self.damage(newest)
            sync_file(newest)
            details = {"file": newest.name, **damage}
        self.lab.health.impair(self.node, self.name)
        self.lab.run(self.node)
        return {
            "targets": self.names(self.target_ids),
            "explains": self.explains,
            "must_reject": self.must_reject and details["file"] is not None,
            **details,
        }

    def end(self):
        self.lab.health.relieve(self.node, self.name)


def closed_segments(folder):
    return sorted(path for path in folder.glob("*") if re.fullmatch(r"\d{16}-\d{16}", path.name))


def snapshots(folder):
    """Their data files, ordered by the term and the index in their names."""
    return sorted(
        (path for path in folder.glob("snapshot-*") if path.suffix != ".meta"),
        key=lambda path: [int(n) for n in re.findall(r"\d+", path.name)],
    )


def flip(path, rng, size_bytes):
    """Flips one bit in the first [size_bytes]."""
    at, bit = rng.randrange(size_bytes), rng.randrange(8)
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ (1 << bit)]))
    return {"at": at, "bit": bit, "size": size_bytes}


class Flip(Damage):
    def damage(self, path):
        return flip(path, self.rng, path.stat().st_size)


class FlipSegment(Flip):
    name = "flip-segment"

    def files(self, folder):
        return closed_segments(folder)


class FlipSnapshot(Flip):
    name = "flip-snapshot"

    def files(self, folder):
        return snapshots(folder)


class FlipHardState(Flip):
    """Damages one of the three copies of term and vote. The others must make up for it."""

    name = "flip-hard-state"
    must_reject = False

    def files(self, folder):
        found = [
            path
            for path in (folder / "metadata1", folder / "metadata2", folder.parent / "hard_state")
            if path.exists()
        ]
        return [self.rng.choice(found)] if found else []


class TruncateSegment(Damage):
    name = "truncate-segment"

    def files(self, folder):
        return closed_segments(folder)

    def damage(self, path):
        size_bytes = path.stat().st_size
        kept = self.rng.randrange(size_bytes)
        with open(path, "r+b") as file:
            file.truncate(kept)
        return {"size": size_bytes, "kept": kept}


class TruncateSnapshot(TruncateSegment):
    name = "truncate-snapshot"

    def files(self, folder):
        return snapshots(folder)


def open_segments(folder):
    """The files that have something in them, ordered by their counters."""
    found = []
    for path in folder.glob("open-*"):
        # During prepare() the node still runs, and renames a segment when it closes it.
        with contextlib.suppress(FileNotFoundError):
            if used_bytes(path) > HEADER_BYTES:
                found.append(path)
    return sorted(found, key=lambda path: int(path.name.split("-")[1]))


def used_bytes(path):
    """The length of a segment without the zeros at its end."""
    return len(path.read_bytes().rstrip(b"\0"))


class OpenSegment(Damage):
    """The damage at the end looks like a torn write. The node may start if the loss is noticed,
    either by what follows the damage or by what the peers remember."""

    must_reject = False

    def files(self, folder):
        return open_segments(folder)


class FlipOpenSegment(OpenSegment):
    name = "flip-open-segment"

    def damage(self, path):
        return flip(path, self.rng, used_bytes(path))


class CutOpenSegment(OpenSegment):
    """Its end reads as zeros."""

    name = "cut-open-segment"

    def damage(self, path):
        used = used_bytes(path)
        kept = self.rng.randrange(HEADER_BYTES, used)
        with open(path, "r+b") as file:
            file.seek(kept)
            file.write(bytes(used - kept))
        return {"used": used, "kept": kept}


class LoseDirectory(Restarting):
    """Everything is gone. The node rejoins by itself, with the data of the others."""

    name = "lose-directory"
    claims = frozenset({DISK, NODES})
    seconds = (1, 5)

    def prepare(self):
        return len(self.lab.alive()) == len(self.lab.ids)

    def begin(self):
        self.node = self.victim()
        self.target_ids = [self.node]
        self.lab.kill(self.node)
        self.lab.disks[self.node].remove("data")
        self.log_start = self.lab.log(self.node).stat().st_size
        return {"targets": self.names(self.target_ids)}

    def end(self):
        self.lab.run(self.node)

    def recover(self):
        super().recover()
        self.lab.logs.wait_line(self.node, "raftlog_rejoined", self.log_start)


FAULTS = [
    FlipSegment,
    FlipSnapshot,
    FlipHardState,
    FlipOpenSegment,
    CutOpenSegment,
    TruncateSegment,
    TruncateSnapshot,
    LoseDirectory,
]
