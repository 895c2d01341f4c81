"""A node's file raft/state_hash, in the format of raftlog/disk/hash_file.h."""

INDEX_AT, HASH_AT, CHECKSUM_BYTES = 4, 12, 4


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def saved_index(path):
    """0 if nothing is saved."""
    return int.from_bytes(path.read_bytes()[INDEX_AT:HASH_AT], "big")


def change_hash(path):
    """Leaves an intact file that has another hash."""
    content = bytearray(path.read_bytes()[:-CHECKSUM_BYTES])
    content[HASH_AT] ^= 1
    path.write_bytes(content + crc32c(content).to_bytes(CHECKSUM_BYTES, "big"))
