"""Finds and corrupts the segment files of a node's Raft log."""

import struct

# A segment begins with the number of its format, and batches follow. A batch has a header, a header
# for each entry, and then the entries.
FORMAT_BYTES = 8
BATCH_HEADER = struct.Struct("<8xQ")  # two checksums, which are skipped, and the number of entries
ENTRY_HEADER = struct.Struct("<12xI")  # term and type, which are skipped, and the entry's length


def raft_files(data):
    """The files that libraft keeps in the data directory [data]."""
    return sorted((data / "raft" / "raft").iterdir())


def open_segment(data):
    """The segment that is being written. Empty segments follow it."""
    for path in raft_files(data):
        if path.name.startswith("open-"):
            has_batches = path.read_bytes()[FORMAT_BYTES:].strip(b"\0")
            if has_batches:
                return path
    raise LookupError(f"{data} has no open segment with entries")


def flip(path, at):
    """Inverts one bit of the byte at the offset [at]."""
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
    """Returns the offsets at which the last batch of an open segment begins and ends."""
    start, end = None, FORMAT_BYTES
    while True:
        (count,) = BATCH_HEADER.unpack_from(content, end)
        if count == 0:  # the unused rest of the file is zeros
            return start, end
        start = end
        headers_at = start + BATCH_HEADER.size
        entries_at = headers_at + count * ENTRY_HEADER.size
        headers = ENTRY_HEADER.iter_unpack(content[headers_at:entries_at])
        end = entries_at + sum(length for (length,) in headers)
