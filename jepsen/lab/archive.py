"""Finds the parts of a node's log that snapshots have replaced. The node's disk keeps the segments
and snapshots that the node removes (lossfs: keep).

A piece is a copy of a data directory whose segments follow each other. If they do not begin with
the first entry, it has a snapshot. If several removed segments end with the same entry, the one
that was removed last counts, because a segment that is truncated is removed and written again. A
piece may still have entries that were never committed, so its user has to compare states
(dumps.py).
"""

import collections
import dataclasses
import pathlib
import re
import shutil

SEGMENT = re.compile(r"(\d{16})-(\d{16})$")
SNAPSHOT = re.compile(r"snapshot-\d+-(\d+)-\d+$")
LOG = pathlib.Path("raft/raft")  # in a data directory

Segment = collections.namedtuple("Segment", "first last path")  # with the indexes of its entries
Snapshot = collections.namedtuple("Snapshot", "index paths")


@dataclasses.dataclass
class Piece:
    data: pathlib.Path  # the directory from which the other files of a piece are taken
    start: int  # the entry before the first one that is applied
    end: int
    paths: list  # segments and a snapshot

    def until(self, index):
        """The same piece without the segments after the entry [index]."""
        later = {path for first, _, path in segments(self.paths) if first > index}
        return Piece(self.data, self.start, index, [p for p in self.paths if p not in later])

    def assemble(self, target):
        """Makes the directory [target]."""
        shutil.copytree(
            self.data,
            target,
            ignore=shutil.ignore_patterns(
                "lock", "installing-*", "snapshot-*", "open-*", "????????????????-????????????????"
            ),
        )
        for path in self.paths:
            shutil.copyfile(path, target / LOG / original_name(path))


def original_name(path):
    """The name that the node gave to the file. A removed file is kept as NUMBER.NAME."""
    if path.parent.name != "kept":
        return path.name
    _, name = path.name.split(".", 1)
    return name


def removal_number(path):
    """The number of its removal. Files that still exist count as removed last."""
    if path.parent.name != "kept":
        return float("inf")
    number, _ = path.name.split(".", 1)
    return int(number)


def segments(paths):
    """The closed Segments among [paths], in the order of their removal."""
    found = []
    for path in paths:
        if match := SEGMENT.search(path.name):
            first, last = map(int, match.groups())
            found.append(Segment(first, last, path))
    return sorted(found, key=lambda segment: (removal_number(segment.path), segment.last))


def complete_snapshots(paths):
    """The Snapshots that have both of their files among [paths], the oldest first."""
    metas = {original_name(path): path for path in paths if original_name(path).endswith(".meta")}
    found = []
    for path in paths:
        match = SNAPSHOT.search(original_name(path))
        meta = metas.get(original_name(path) + ".meta")
        if match and meta is not None:
            found.append(Snapshot(int(match[1]), [path, meta]))
    return sorted(found, key=lambda snapshot: snapshot.index)


def chains(paths):
    """Yields (first entry, last entry, paths). Each chain begins with the newest segment that is
    in no chain yet, and goes back as far as it can."""
    closed = segments(paths)
    by_last_entry = {segment.last: segment for segment in closed}
    taken = set()
    for newest in reversed(closed):
        chain = []
        segment = newest
        while segment is not None and segment not in taken:
            chain.append(segment)
            taken.add(segment)
            segment = by_last_entry.get(segment.first - 1)
        if chain:
            yield chain[-1].first, newest.last, [segment.path for segment in chain]


def pieces(data, kept):
    """The pieces of one node. [kept]: the folder for removed files on its disk."""
    paths = [*(data / LOG).iterdir(), *kept.iterdir()]
    snapshots = complete_snapshots(paths)
    found = []
    for first, last, segment_paths in chains(paths):
        if first == 1:
            found.append(Piece(data, 0, last, segment_paths))
            continue
        fitting = [snapshot for snapshot in snapshots if first - 1 <= snapshot.index < last]
        if fitting:
            oldest = fitting[0]
            found.append(Piece(data, oldest.index, last, segment_paths + oldest.paths))
    return found


def before(candidates, index):
    """Returns those [candidates] that lead to the entry [index] from an earlier one, the longest
    first. They end there, because a fault may have damaged a later segment."""
    fitting = [piece.until(index) for piece in candidates if piece.start < index <= piece.end]
    return sorted(fitting, key=lambda piece: piece.start)
