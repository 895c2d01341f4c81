"""Unpacks the aggregated records of Amazon's Kinesis Producer Library.

An aggregate is four magic bytes, a message in Protocol Buffers, and the message's MD5 digest.
The decoder of aws-kinesis-agg is not used, because it drops the records of a malformed aggregate.
"""

import hashlib
from collections import defaultdict

MAGIC = b"\xf3\x89\x9a\xc2"
DIGEST_BYTES = 16

# The wire types of Protocol Buffers.
VARINT = 0
FIXED_64 = 1
LENGTH_DELIMITED = 2
FIXED_32 = 5
MAX_VARINT_BYTES = 10

# The field numbers in the message AggregatedRecord, and in each of its records.
PARTITION_KEY_TABLE = 1
RECORDS = 3
PARTITION_KEY_INDEX = 1
DATA = 3


def is_aggregate(data: bytes) -> bool:
    return data.startswith(MAGIC)


def unpack(aggregate: bytes) -> list[tuple[str, bytes]]:
    """Returns the partition key and the data of each record, or raises ValueError."""
    body = aggregate[len(MAGIC) : -DIGEST_BYTES]
    digest = aggregate[-DIGEST_BYTES:]
    if hashlib.md5(body, usedforsecurity=False).digest() != digest:
        raise ValueError("its checksum is wrong")

    message = Message(body)
    keys = [key.decode() for key in message.strings[PARTITION_KEY_TABLE]]
    records = []
    for record in map(Message, message.strings[RECORDS]):
        key_index = record.integers.get(PARTITION_KEY_INDEX)
        if key_index is None or key_index >= len(keys):
            raise ValueError("a record has no partition key")
        if not record.strings[DATA]:
            raise ValueError("a record has no data")
        records.append((keys[key_index], record.strings[DATA][-1]))
    if not records:
        raise ValueError("it has no records")
    return records


class Message:
    """The fields of a message in Protocol Buffers, by their numbers."""

    def __init__(self, encoded: bytes) -> None:
        self.integers: dict[int, int] = {}
        self.strings: dict[int, list[bytes]] = defaultdict(list)
        self.encoded = encoded
        self.position = 0
        while self.position < len(encoded):
            self.read_field()

    def read_field(self) -> None:
        number, wire_type = divmod(self.read_varint(), 8)
        if number == 0:
            raise ValueError("a field has the number 0")
        if wire_type == VARINT:
            self.integers[number] = self.read_varint()
        elif wire_type == LENGTH_DELIMITED:
            self.strings[number].append(self.read_bytes(self.read_varint()))
        elif wire_type == FIXED_64:
            self.read_bytes(8)
        elif wire_type == FIXED_32:
            self.read_bytes(4)
        else:
            raise ValueError(f"a field has the wire type {wire_type}")

    def read_varint(self) -> int:
        value = 0
        for index in range(MAX_VARINT_BYTES):
            (byte,) = self.read_bytes(1)
            value |= (byte & 0x7F) << (7 * index)
            if byte < 0x80:
                return value
        raise ValueError("an integer is too long")

    def read_bytes(self, count: int) -> bytes:
        start = self.position
        self.position += count
        if self.position > len(self.encoded):
            raise ValueError("a field is truncated")
        return self.encoded[start : self.position]
