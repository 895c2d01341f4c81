"""Finds and corrupts the segment files of a node's Raft log."""

import struct


def raft_files(data):
    return sorted((data / "raft" / "raft").iterdir())


def open_segment(data):
    """The segment that is being written. Empty segments follow it."""
    found = [
        f
        for f in raft_files(data)
        if f.name.startswith("open-") and f.read_bytes()[8:].strip(b"\0")
    ]
    return found[0]


def flip(path, at):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 0x40]))


def flip_first_entry(path):
    """Damages the entry of the first batch, so that readable batches follow. The entry begins with
    the magic "RLB1"."""
    flip(path, path.read_bytes().index(b"RLB1") + 60)


def last_batch(content):
    """Finds where the last batch of an open segment begins and ends. The file begins with its
    format, and batches follow. Each has two checksums, a count, (term, type, length) for each
    entry, and the entries."""
    at, start = 8, None
    while (count := struct.unpack_from("<Q", content, at + 8)[0]) > 0:
        start, heads = at, at + 16
        at = heads + 16 * count
        at += sum(struct.unpack_from("<I", content, heads + 16 * n + 12)[0] for n in range(count))
    return start, at
