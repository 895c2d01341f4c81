"""Reads streams of Amazon Kinesis. Install the extra `kinesis`, which adds boto3.

This module is experimental: any release may change or remove it.

```python
import roster
from roster import kinesis

def process(record: kinesis.Record) -> None:
    print(record.partition_key, record.data)

client = roster.Client("localhost:9095")
kinesis.worker(client, "billing", [kinesis.Reader("orders")], process).run()
```
"""

import contextlib
import dataclasses
import inspect
import random
import time
from collections.abc import Callable, Iterable
from concurrent import futures
from typing import Any

from . import _aggregates, _kinesis_cursor
from ._client import Client
from ._errors import RosterError
from ._kinesis_pages import POLL_INTERVAL_S, Page, Pager, StoredRecord, parser_lock
from ._runtime import log, now, spawn, to_ms
from ._shard import Shard
from ._topics import StreamShard
from ._transport import Json
from ._worker import Worker

__all__ = ["worker", "Reader", "Record", "MalformedAggregateError"]

SYNC_INTERVAL_S = 10
MAX_CONNECTIONS = 100  # Each shard needs one. boto3 keeps only ten by default.
OWNERSHIP_CHECK_S = 0.1

THROTTLING_CODES = {
    "ProvisionedThroughputExceededException",
    "LimitExceededException",
    "KMSThrottlingException",
    "ThrottlingException",
}
MIN_BACKOFF_S = 1.0
MAX_BACKOFF_S = 4.0
FIRST_WARNING_S = 10
WARNING_INTERVAL_S = 60


@dataclasses.dataclass(frozen=True)
class Record:
    """A record as its producer wrote it. An aggregate yields one for each record in it."""

    data: bytes
    """The payload."""
    partition_key: str
    """The producer's key. It is empty if the producer gave none."""
    sequence_number: str
    """The position in the shard. All records of an aggregate have the same one."""
    sub_sequence_number: int
    """The index within an aggregate, or else 0."""
    arrival_timestamp: float
    """When Kinesis stored the record, in seconds since the Unix epoch."""
    stream: str
    """The name of its stream."""
    shard: Shard
    """Its shard, for `owner_epoch`, `is_mine` and `sleep`. Only the reader may save or finish."""


class MalformedAggregateError(RosterError):
    """A record begins like an aggregate, but cannot be unpacked. None of it was processed."""


def worker(
    client: Client,
    group: str,
    readers: Iterable[Reader],
    process: Callable[[Record], object],
    **options: Any,
) -> Worker:
    """Returns a worker that syncs the shards of the streams, and reads those that it owns.

    Give all streams to one worker. Roster balances the shards between workers, so several workers
    in each process would leave the processes with uneven shares.

    Args:
        client: The cluster to join.
        group: The workers of one group share the shards and their cursors.
        readers: One for each stream.
        process: As for `Reader.read`. `Record.stream` tells the streams apart.
        **options: Further arguments of `roster.Worker`. `sync_interval` is 10 by default.

    Raises:
        ValueError: There is no reader, or two have the same stream.
    """
    by_topic: dict[str, Reader] = {}
    for reader in readers:
        if reader.topic in by_topic:
            raise ValueError(f"two readers have the stream {reader.topic}")
        by_topic[reader.topic] = reader
    if not by_topic:
        raise ValueError("a worker needs at least one reader")

    def work(shard: Shard) -> None:
        by_topic[shard.topic].read(shard, process)

    options.setdefault("sync_interval", SYNC_INTERVAL_S)
    listings = {topic: reader.list_shards for topic, reader in by_topic.items()}
    return Worker(client, group, list(by_topic), work, sync_shards=listings, **options)


class Reader:
    """A Kinesis stream, whose shards become those of a topic. Threads may share it.

    The constructor looks the stream up, and waits while Kinesis throttles that. It raises boto3's
    error if the stream does not exist.

    Args:
        stream: The stream's name.
        kinesis_client: A client of boto3. The default one is configured by the environment.
        poll_interval: The seconds from one read of a shard to the next. By default it is 1,
            but 0.5 with a backlog, and 0.25 after an empty page that is behind. Kinesis allows a
            shard five reads a second, for all its consumers together.
        deaggregate: Whether to unpack aggregates. Turn it off if the records are arbitrary bytes,
            which can begin like an aggregate by chance.
    """

    topic: str
    """The topic: `STREAM.REGION.ACCOUNT`. A worker in the wrong region thus gets another one."""

    def __init__(
        self,
        stream: str,
        *,
        kinesis_client: Any = None,
        poll_interval: float | None = None,
        deaggregate: bool = True,
    ) -> None:
        if poll_interval is not None and to_ms("poll_interval", poll_interval) == 0:
            raise ValueError("poll_interval must be positive")
        self._stream = stream
        self._api = kinesis_client or _default_client()
        parser_lock.install(self._api)
        self._poll_interval = poll_interval
        self._deaggregate = deaggregate

        throttling = _Throttling(stream)
        while True:
            try:
                self._incarnation = self._identify(self._fetch_listing())
                break
            except Exception as error:
                if _error_code(error) not in THROTTLING_CODES:
                    raise
                time.sleep(throttling.next_delay(error))
        region, account = self._incarnation.arn.split(":")[3:5]
        self.topic = f"{stream}.{region}.{account}"

    def list_shards(self) -> list[StreamShard]:
        """Returns the stream's shards and their parents, for `roster.Client.sync_shards`.

        A name is `CREATION_TIME.SHARD_ID`, since a recreated stream reuses the ids.

        Raises:
            RosterError: The stream has no shards yet, or was recreated during the call.
        """
        incarnation, listing = self._identified_listing()
        shards = []
        for entry in listing:
            parent_ids = entry.get("ParentShardId"), entry.get("AdjacentParentShardId")
            parents = [incarnation.name_of(each) for each in parent_ids if each]
            shards.append(StreamShard(incarnation.name_of(entry["ShardId"]), parents))
        return shards

    def read(self, shard: Shard, process: Callable[[Record], object]) -> None:
        """Reads a shard until it ends or is revoked. This is the work of `kinesis.worker`.

        Args:
            shard: A shard of `topic`.
            process: Is called for each record, in order, in the shard's thread. When it returns,
                the record counts as processed. If it raises an exception, the work fails, and
                later resumes at that record, also inside an aggregate. To give a record up because
                the work must stop, raise `roster.ShardLostError`. Returning would skip the record.

        Raises:
            MalformedAggregateError: The cursor stays before that aggregate.
            RosterError: A seek or an import has set a cursor of the wrong form.
            TypeError: `process` is asynchronous.
        """
        with contextlib.suppress(_MustStopError):
            _ShardReader(self, shard, process).run()

    def _identified_listing(self) -> tuple[_Incarnation, list[Json]]:
        listing = self._fetch_listing()
        incarnation = self._incarnation
        if not incarnation.matches(listing):
            incarnation = self._identify(listing)
            # If a later listing matches too, the creation time in between is that of its stream.
            listing = self._fetch_listing()
            if not incarnation.matches(listing):
                raise RosterError(f"the stream {self._stream} is being created")
        self._incarnation = dataclasses.replace(incarnation, first_numbers=_first_numbers(listing))
        return incarnation, listing

    def _fetch_listing(self) -> list[Json]:
        # Kinesis rejects a token together with the stream's name, which boto3's paginator sends.
        page = self._api.list_shards(StreamName=self._stream)
        listing = list(page["Shards"])
        while token := page.get("NextToken"):
            page = self._api.list_shards(NextToken=token)
            listing += page["Shards"]
        return listing

    def _identify(self, listing: list[Json]) -> _Incarnation:
        """A whole account may send only 20 of these requests a second."""
        response = self._api.describe_stream_summary(StreamName=self._stream)
        summary = response["StreamDescriptionSummary"]
        created_at = int(summary["StreamCreationTimestamp"].timestamp())
        return _Incarnation(summary["StreamARN"], created_at, _first_numbers(listing))


@dataclasses.dataclass(frozen=True)
class _Incarnation:
    """One of the streams that have had a name.

    A listing lacks the creation time. But a shard's starting sequence number is specific to its
    stream, so two listings that share one are of the same stream.
    """

    arn: str
    created_at: int
    first_numbers: frozenset[str]

    def matches(self, listing: list[Json]) -> bool:
        return not self.first_numbers.isdisjoint(_first_numbers(listing))

    def name_of(self, shard_id: str) -> str:
        return f"{self.created_at}.{shard_id}"


class _MustStopError(Exception):
    """Ends the work at the point where it finds that the shard is no longer its own."""


class _ShardReader:
    """One call of the work."""

    def __init__(self, reader: Reader, shard: Shard, process: Callable[[Record], object]) -> None:
        self.reader = reader
        self.shard = shard
        self.process = process
        created_at, self.shard_id = shard.name.split(".")
        self.created_at = int(created_at)
        self.pager = Pager(reader._api, reader._poll_interval)
        self.iterator: str | None = None
        self.iterator_start: _kinesis_cursor.Cursor | None = None  # the cursor that it was made for
        self.read_until = now()  # Records that have arrived since then may be unread.
        self.seems_ended = False  # A response has lacked an iterator, and the shard is closed.

    def run(self) -> None:
        while not self.is_of_deleted_stream():
            next_read_at = self.read_page()
            if next_read_at is None:
                break
            self.sleep(next_read_at - now())
        self.shard.finish()

    def read_page(self) -> float | None:
        """Returns when to read the next page, or None at the shard's end."""
        page = self.call_patiently(self.fetch_unless_gone)
        if page is None:
            return None
        read_at = now()
        self.read_until = read_at - page.behind_s
        for stored in page.records:
            self.process_stored(stored)
        self.shard.report_time_lag(page.behind_s)

        self.iterator = page.next_iterator
        if self.iterator is None and self.confirm_end(page):
            return None
        return read_at + (self.reader._poll_interval or page.next_interval())

    def confirm_end(self, page: Page) -> bool:
        """Whether a page without an iterator is the shard's end, rather than a faulty response.

        Emulators name no children. A closed shard may still have unread records, so without
        children the end counts only if a new iterator finds it again.
        """
        if page.names_children or self.seems_ended:
            return True
        entry = self.call_patiently(self.find_in_listing)
        self.seems_ended = bool(entry and entry["SequenceNumberRange"].get("EndingSequenceNumber"))
        if not self.seems_ended:
            log.warning(
                "Kinesis has sent no iterator for %s, which is not listed as closed; "
                "the reader gets a new one",
                self.shard.id,
            )
        return False

    def is_of_deleted_stream(self) -> bool:
        return self.created_at < self.reader._incarnation.created_at

    def process_stored(self, stored: StoredRecord) -> None:
        sequence_number = stored.sequence_number
        arrival_timestamp = stored.arrival_timestamp
        self.shard.report_time_lag(time.time() - arrival_timestamp)
        stream = self.reader._stream
        unpacked = self.unpack(stored)
        for index in range(self.first_unprocessed(stored), len(unpacked)):
            self.check_ownership()
            key, data = unpacked[index]
            record = Record(
                data, key, sequence_number, index, arrival_timestamp, stream, self.shard
            )
            if inspect.isawaitable(self.process(record)):
                raise TypeError("process must not be asynchronous: nothing would await it")
            self.shard.save_cursor(_kinesis_cursor.after(sequence_number, index, len(unpacked)))
            self.seems_ended = False  # Not for each page: a new iterator may repeat an aggregate.
            self.shard.report_time_lag(time.time() - arrival_timestamp)

    def first_unprocessed(self, stored: StoredRecord) -> int:
        """Returns a sub-sequence number. An iterator can only start at a whole aggregate."""
        start = self.iterator_start
        if start is None or start.next_index is None:
            return 0
        # Even the first record can be another one, if that of the cursor has expired.
        if stored.sequence_number != start.sequence_number:
            return 0
        # An aggregate that stays packed is repeated as a whole. Skipping it would lose its rest.
        if not self.reader._deaggregate and _aggregates.is_aggregate(stored.data):
            return 0
        return start.next_index

    def unpack(self, stored: StoredRecord) -> list[tuple[str, bytes]]:
        data = stored.data
        if not self.reader._deaggregate or not _aggregates.is_aggregate(data):
            return [(stored.partition_key, data)]
        try:
            return _aggregates.unpack(data)
        except ValueError as error:
            message = f"the aggregate {stored.sequence_number} is malformed: {error}"
            raise MalformedAggregateError(message) from None

    def call_patiently[T](self, request: Callable[[], T]) -> T:
        """Waits while Kinesis throttles. A failure would move the shard, which cannot help."""
        throttling = _Throttling(self.shard.id)
        while True:
            try:
                return self.call_interruptibly(request)
            except Exception as error:
                if _error_code(error) not in THROTTLING_CODES:
                    raise
                self.shard.report_time_lag(now() - self.read_until)
                self.sleep(throttling.next_delay(error))

    def fetch_unless_gone(self) -> Page | None:
        """Returns None if the shard no longer exists."""
        try:
            return self.fetch()
        except Exception as error:
            if _error_code(error) == "ResourceNotFoundException" and not self.find_in_listing():
                return None
            raise

    def find_in_listing(self) -> Json | None:
        """It raises an error if the whole stream is missing, which proves nothing."""
        incarnation, listing = self.reader._identified_listing()
        by_name = {incarnation.name_of(entry["ShardId"]): entry for entry in listing}
        return by_name.get(self.shard.name)

    def fetch(self) -> Page:
        if self.iterator is not None:
            try:
                return self.pager.fetch(self.iterator)
            except Exception as error:
                if _error_code(error) != "ExpiredIteratorException":
                    raise
        self.iterator = self.new_iterator()
        return self.pager.fetch(self.iterator)

    def new_iterator(self) -> str:
        request: Json = {"StreamName": self.reader._stream, "ShardId": self.shard_id}
        if self.shard.cursor:
            start = self.iterator_start = _kinesis_cursor.parse(self.shard.cursor)
            request["StartingSequenceNumber"] = start.sequence_number
            if start.next_index is None:
                request["ShardIteratorType"] = "AFTER_SEQUENCE_NUMBER"
            else:
                request["ShardIteratorType"] = "AT_SEQUENCE_NUMBER"
        elif self.shard.start_timestamp is not None:
            request["ShardIteratorType"] = "AT_TIMESTAMP"
            request["Timestamp"] = self.shard.start_timestamp
        else:
            request["ShardIteratorType"] = "TRIM_HORIZON"
        return str(self.reader._api.get_shard_iterator(**request)["ShardIterator"])

    def call_interruptibly[T](self, request: Callable[[], T]) -> T:
        """boto3 cannot be cancelled, and may block for minutes: far longer than the lease."""
        outcome: futures.Future[T] = futures.Future()

        def call() -> None:
            try:
                outcome.set_result(request())
            except Exception as error:
                outcome.set_exception(error)

        spawn(f"kinesis-{self.shard.id}", call)
        overdue_at = now() + (self.reader._poll_interval or POLL_INTERVAL_S)
        while not futures.wait([outcome], OWNERSHIP_CHECK_S).done:
            self.check_ownership()
            if now() > overdue_at:
                self.shard.report_time_lag(now() - self.read_until)
        return outcome.result()

    def sleep(self, seconds: float) -> None:
        self.shard.sleep(max(seconds, 0))
        self.check_ownership()

    def check_ownership(self) -> None:
        if not self.shard.is_mine():
            raise _MustStopError


class _Throttling:
    """The back-off and the warnings for one request that Kinesis keeps throttling."""

    def __init__(self, subject: str) -> None:
        self.subject = subject
        self.began_at = now()
        self.warn_at = self.began_at + FIRST_WARNING_S
        self.backoff_s = MIN_BACKOFF_S

    def next_delay(self, error: Exception) -> float:
        if now() >= self.warn_at:
            self.warn_at = now() + WARNING_INTERVAL_S
            duration_s = now() - self.began_at
            log.warning("Kinesis has throttled %s for %d s: %s", self.subject, duration_s, error)
        # The jitter separates the consumers that compete for one limit.
        delay_s = self.backoff_s * random.uniform(0.5, 1.5)
        self.backoff_s = min(2 * self.backoff_s, MAX_BACKOFF_S)
        return delay_s


def _first_numbers(listing: list[Json]) -> frozenset[str]:
    return frozenset(each["SequenceNumberRange"]["StartingSequenceNumber"] for each in listing)


def _error_code(error: Exception) -> str | None:
    """Returns the code of botocore's ClientError, and None for other errors."""
    response = getattr(error, "response", None)
    if not isinstance(response, dict):
        return None
    code: str | None = response.get("Error", {}).get("Code")
    return code


def _default_client() -> Any:
    try:
        import boto3  # type: ignore[import, unused-ignore]
        from botocore.config import Config  # type: ignore[import, unused-ignore]
    except ImportError as error:
        raise ImportError("roster.kinesis needs boto3: pip install boto3") from error
    config = Config(connect_timeout=5, read_timeout=15, max_pool_connections=MAX_CONNECTIONS)
    # The default session is not safe for threads.
    return boto3.Session().client("kinesis", config=config)
