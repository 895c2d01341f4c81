"""Fetches pages of records, so that a backlog in many shards exhausts neither memory nor the GIL.

The reader in Go chooses the size of a page in the same way.
"""

import math
import threading
from typing import Any, NamedTuple

from . import _forks
from ._transport import Json

POLL_INTERVAL_S = 1
# Kinesis sends up to 10 MiB at once, but only 2 MiB a second. Two pages a second are as fast.
PAGE_BYTES = 1024 * 1024
BACKLOG_INTERVAL_S = 0.5
# An old cursor can be many empty pages from the next record. This leaves one of the shard's five
# reads a second to other consumers.
GAP_INTERVAL_S = 0.25
MAX_GROWTH = 16  # A few records say little about the size of the next thousand.
PAGE_RECORDS = 5000
MAX_SCALE = 10  # GetRecords sends at most 10 MiB,
MAX_LIMIT = 10_000  # and this many records.
SMALL_RESPONSE_BYTES = 16 * 1024  # It is parsed in a few milliseconds.


class StoredRecord(NamedTuple):
    """A record of Kinesis, which may be an aggregate. boto3's form needs far more memory."""

    sequence_number: str
    arrival_timestamp: float
    partition_key: str
    data: bytes

    @staticmethod
    def of(entry: Json) -> StoredRecord:
        arrival_timestamp = entry["ApproximateArrivalTimestamp"].timestamp()
        key = entry.get("PartitionKey", "")
        return StoredRecord(entry["SequenceNumber"], arrival_timestamp, key, entry["Data"])


class Page(NamedTuple):
    records: list[StoredRecord]
    behind_s: float
    next_iterator: str | None
    names_children: bool
    has_backlog: bool

    def next_interval(self) -> float:
        """Returns the seconds from the read of this page to the next read, by default."""
        if not self.has_backlog:
            return POLL_INTERVAL_S
        return BACKLOG_INTERVAL_S if self.records else GAP_INTERVAL_S


class Pager:
    """Fetches the pages of one shard. Kinesis limits them only by their number of records."""

    def __init__(self, api: Any, poll_interval: float | None) -> None:
        self.api = api
        # Fewer reads need larger pages, or the reader would never catch up.
        self.scale = min(max(math.ceil((poll_interval or 0) / BACKLOG_INTERVAL_S), 1), MAX_SCALE)
        self.limit = self.scale  # The size of the records is unknown, and each may have a megabyte.

    def fetch(self, iterator: str) -> Page:
        response = parser_lock.get_records(self.api, ShardIterator=iterator, Limit=self.limit)
        records = [StoredRecord.of(entry) for entry in response["Records"]]
        behind_s = response["MillisBehindLatest"] / 1000
        # Kinesis may send fewer records than the limit, or none, although it has more.
        has_backlog = behind_s > 0 or len(records) >= self.limit
        if records:
            size = max(sum(len(record.data) for record in records), 1)
            fitting = max(round(self.scale * PAGE_BYTES * len(records) / size), 1)
            self.limit = min(fitting, MAX_GROWTH * self.limit, self.scale * PAGE_RECORDS, MAX_LIMIT)
        return Page(
            records,
            behind_s=behind_s,
            next_iterator=response.get("NextShardIterator") or None,
            names_children=bool(response.get("ChildShards")),
            has_backlog=has_backlog,
        )


class ParserLock:
    """Lets one thread at a time parse a large response.

    botocore parses in Python, and never yields to the heartbeat as `is_mine` does. The lock is
    taken in botocore's events, so that a request that hangs or is retried delays no other shard.
    """

    def __init__(self) -> None:
        self.reset()
        _forks.reset_in_forks(self, ParserLock.reset)

    def reset(self) -> None:
        self.lock = threading.Lock()
        self.thread = threading.local()

    def install(self, api: Any) -> None:
        if not hasattr(api, "meta"):
            return  # It is a test's stand-in for boto3.
        handlers = {"before-parse": self.acquire, "response-received": self.release}
        for event, handler in handlers.items():
            api.meta.events.register(f"{event}.kinesis.GetRecords", handler, f"roster-{event}")

    def get_records(self, api: Any, **request: object) -> Any:
        self.thread.is_reader = True  # The application may use the same client.
        try:
            return api.get_records(**request)
        finally:
            self.thread.is_reader = False
            self.release()  # No event follows an error of the parser.

    def acquire(self, response_dict: Json, **_: object) -> None:
        is_large = len(response_dict["body"]) > SMALL_RESPONSE_BYTES
        if is_large and getattr(self.thread, "is_reader", False):
            self.thread.has_lock = self.lock.acquire()

    def release(self, **_: object) -> None:
        if getattr(self.thread, "has_lock", False):
            self.thread.has_lock = False
            self.lock.release()


parser_lock = ParserLock()
