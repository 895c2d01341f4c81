"""What needs no boto3. The reader's other tests are in tests/integration/streams."""

import datetime
import sys
from unittest import mock

import pytest

from roster import Client, ShardLostError, kinesis
from roster.testing import FakeShard

CREATED = datetime.datetime.fromtimestamp(7)


class EndedStream:
    """A client of Kinesis, whose only shard has one record."""

    def describe_stream_summary(self, **_):
        summary = {"StreamARN": "arn:aws:kinesis:r:1:stream/s", "StreamCreationTimestamp": CREATED}
        return {"StreamDescriptionSummary": summary}

    def list_shards(self, **_):
        numbers = {"StartingSequenceNumber": "1"}
        return {"Shards": [{"ShardId": "a", "SequenceNumberRange": numbers}]}

    def get_shard_iterator(self, **_):
        return {"ShardIterator": "i"}

    def get_records(self, **_):
        record = {
            "SequenceNumber": "2",
            "ApproximateArrivalTimestamp": CREATED,
            "PartitionKey": "k",
            "Data": b"d",
        }
        return {"Records": [record], "MillisBehindLatest": 0, "ChildShards": [{"ShardId": "b"}]}


def test_a_fake_shard_can_be_read():
    shard = FakeShard("s.r.1/7.a")
    records = []
    kinesis.Reader("s", kinesis_client=EndedStream()).read(shard, records.append)
    assert records == [kinesis.Record(b"d", "k", "2", 0, 7.0, "s", shard)]
    assert (shard.cursor, shard.is_finished) == ("2", True)


def test_a_record_may_lack_a_partition_key():
    class KeylessStream(EndedStream):
        def get_records(self, **request):
            page = super().get_records(**request)
            del page["Records"][0]["PartitionKey"]
            return page

    records = []
    kinesis.Reader("s", kinesis_client=KeylessStream()).read(FakeShard("s.r.1/7.a"), records.append)
    assert [(record.partition_key, record.data) for record in records] == [("", b"d")]


@pytest.mark.parametrize(
    ("options", "pauses", "limits"),
    [
        ({}, [0.25, *[0.5] * 4], [1, 1, 16, 256, 1024, 1024]),
        ({"poll_interval": 1}, [1] * 5, [2, 2, 32, 512, 2048, 2048]),
        ({"poll_interval": 60}, [60] * 5, [10, 10, 160, 2560, 10_000, 10_000]),
    ],
)
def test_the_pace_in_a_backlog(options, pauses, limits, monkeypatch):
    class StreamWithBacklog(EndedStream):
        def get_records(self, **request):
            requested.append(request["Limit"])
            page = super().get_records(**request)
            if len(requested) == len(limits):
                return page
            records = [{**page["Records"][0], "Data": bytes(1024)}] if len(requested) > 1 else []
            return {"Records": records, "MillisBehindLatest": 1000, "NextShardIterator": "i"}

    requested = []
    shard = FakeShard("s.r.1/7.a")
    monkeypatch.setattr(kinesis, "now", lambda: 0)
    with mock.patch.object(shard, "sleep") as sleep:
        kinesis.Reader("s", kinesis_client=StreamWithBacklog(), **options).read(shard, id)
    assert [call.args[0] for call in sleep.call_args_list] == pauses
    assert requested == limits


def test_a_record_that_is_given_up_is_not_saved():
    def process(record):
        record.shard.revoke()
        raise ShardLostError("not processed")

    shard = FakeShard("s.r.1/7.a")
    with pytest.raises(ShardLostError):
        kinesis.Reader("s", kinesis_client=EndedStream()).read(shard, process)
    assert (shard.saves, shard.is_finished) == ([], False)


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_a_coroutine_does_not_count_as_processed():
    async def process(record):
        pass

    shard = FakeShard("s.r.1/7.a")
    with pytest.raises(TypeError, match="asynchronous"):
        kinesis.Reader("s", kinesis_client=EndedStream()).read(shard, process)
    assert shard.saves == []


def test_a_worker_needs_a_reader():
    with pytest.raises(ValueError, match="at least one reader"):
        kinesis.worker(Client("localhost:9095"), "g", [], print)


def test_the_error_without_boto3_names_the_extra(monkeypatch):
    monkeypatch.setitem(sys.modules, "boto3", None)
    with pytest.raises(ImportError, match="pip install boto3"):
        kinesis.Reader("s")
