"""The Kinesis readers of Python and Go, with real nodes and an emulator of Kinesis."""

import collections
import datetime
import hashlib
import json
import os
import re
import shutil
import subprocess
import time

import pytest

from tests.harness import pages, pins
from tests.harness.programs import ROOT
from tests.harness.timing import wait_until
from tests.integration.streams.emulator import (
    NOT_FOUND,
    STREAM,
    THROTTLING_ERRORS,
    Emulator,
    shard_id,
)
from tests.integration.streams.stream_case import (
    GO,
    GO_MODULE,
    GROUP,
    KEYS,
    PYTHON,
    TOOLS,
    TOPIC,
    Record,
    StreamCase,
    aggregate,
    environment,
    install,
)

pytestmark = pytest.mark.slow

GUIDE = "docs/guides/streams.md"


def test_guide(tmp_path):
    install()
    for folder in TOOLS / "venv", TOOLS / "node_modules":
        (tmp_path / folder.name).symlink_to(folder)
    with pages.Shell(tmp_path, {"SOURCE": ROOT}) as shell:
        shell.follow(GUIDE)


def test_the_extra_installs_boto3(tmp_path):
    install()
    library = shutil.copytree(ROOT / "rpc/clients/python", tmp_path / "library")
    pip = f"PIP_CONSTRAINT={pins.requirements('kinesis')} {TOOLS}/venv/bin/pip install"
    command = f"{pip} --dry-run --ignore-installed '{library}[kinesis]'"
    output = subprocess.check_output(command, shell=True, text=True)
    assert re.search("Would install.* boto3-", output)


def test_the_example_in_go_builds_as_the_guide_says(tmp_path):
    commands = re.findall("^    (go mod .*)", (ROOT / GUIDE).read_text(), re.M)
    shutil.copy(GO_MODULE / "example/main.go", tmp_path)
    # `go mod tidy` would take the newest release of this import, and with it of the whole SDK.
    [config] = re.findall(r"\S+/config v\S+", (GO_MODULE / "go.mod").read_text())
    pin = f"go mod edit -require {config.replace(' ', '@')}"
    script = "\n".join(["go mod init billing", pin, *commands, "go build -buildvcs=false"])
    variables = {**os.environ, "SOURCE": ROOT}
    subprocess.run(["bash", "-ec", script], cwd=tmp_path, env=variables, check=True)


def test_go_vet():
    subprocess.run(["go", "vet", "./..."], cwd=GO_MODULE, check=True)


def test_go_unit():
    subprocess.run(["go", "test", "./..."], cwd=GO_MODULE, check=True)


def malformed_aggregates(records):
    """All but the first two have a right checksum, and begin with the intact [records]."""
    intact = aggregate(records)
    magic, body = intact[:4], intact[4:-16]

    def with_checksum(message):
        return magic + message + hashlib.md5(message).digest()

    return {
        "too short for a checksum": magic + b"\x0a",
        "a wrong checksum": intact[:-1] + bytes([intact[-1] ^ 1]),
        "a truncated field": with_checksum(body + b"\x1a\x09\x08"),
        "an unknown wire type": with_checksum(body + b"\x1f"),
        "a key index beyond the table": with_checksum(body + b"\x1a\x05\x08\x63\x1a\x01x"),
        "a record without a key": with_checksum(body + b"\x1a\x03\x1a\x01x"),
        "a record without data": with_checksum(body + b"\x1a\x02\x08\x00"),
        "no records": with_checksum(b""),
    }


def next_second():
    """Waits for the next whole second, and returns it. An SDK may round a start time down."""
    second = int(time.time()) + 1
    wait_until(lambda: time.time() > second, 10, "the clock does not advance")
    return second


class BothConsumers(StreamCase):
    def test_order_through_splits_merges_crashes_and_a_new_stream(self):
        self.begin_stream(shards=4, nodes=3)
        kinesis = self.kinesis
        workers = [self.consume(program) for program in (PYTHON, GO, PYTHON, GO)]
        with self.writing():
            self.await_shares(1, 1, 1, 1)
            self.await_processed(self.write())

            # Each parent has a backlog while its descendants get newer records of the same keys.
            kinesis.held = {shard_id(number) for number in range(3)}
            self.write()
            kinesis.split(0)  # into 4 and 5
            kinesis.merge(1, 2)  # into 6
            self.write()
            kinesis.merge(5, 6)  # into 7
            self.write()
            kinesis.split(7)  # into 8 and 9
            self.until(lambda: len(self.shards()), 10)
            workers[0].kill()

            # The child of the merge must go on waiting for its second parent, also in a failover.
            kinesis.held = {shard_id(2)}
            self.until(lambda: f"{TOPIC}/{self.name(shard_id(4))}" in self.owners())
            leader = self.cluster.wait_leader()
            self.cluster.kill(leader)
            workers[1].kill()
            self.cluster.wait_leader(other_than=leader)
            self.cluster.restart(leader)
            self.await_processed([r for r in self.write() if r.shard == self.name(shard_id(4))])
            kinesis.held = set()
            self.await_shares(2, 2)
        self.check_order()

        self.former_shards = set(self.shards())
        kinesis.delete()
        self.until(lambda: kinesis.failed["ListShards"] > 0)
        kinesis.create(6)
        with self.writing():
            self.consume(GO)
            self.await_shares(2, 2, 2)
        self.check_order()
        self.until(lambda: sorted(self.shards()), [self.name(shard_id(i)) for i in range(6)])

    def test_the_example_in_the_documentation_of_datahub(self):
        self.begin_stream(shards=10)
        workers = [self.consume(program) for program in (PYTHON, GO, PYTHON)]
        with self.writing():
            self.await_shares(4, 3, 3)
            self.kinesis.split(3)
            self.await_shares(4, 4, 3)
            self.stop(workers[0])
            self.await_shares(6, 5)
        self.check_order()
        self.check_exactly(self.written)

    def test_processes_share_the_shards_of_several_streams(self):
        self.begin_stream(shards=1)
        others = {"refunds": 1, "returns": 1, "invoices": 2, "payments": 2, "parcels": 2}
        for stream, shards in others.items():
            self.kinesis.create_other(stream, shards)
        streams = [STREAM, *others]
        written = []

        def shares():
            members = collections.Counter(owner["member_id"] for owner in self.owners().values())
            return list(members.values())

        def processed():
            lines = self.lines()
            return sorted((line["stream"], bytes.fromhex(line["data"]).decode()) for line in lines)

        def check_reading(number):
            for stream in streams:
                texts = {key: f"{stream} {key} {number}" for key in KEYS}
                self.kinesis.put(texts, stream)
                written.extend((stream, text) for text in texts.values())
            self.until(processed, sorted(written))

        options = {"streams": streams, "AWS_ENDPOINT_URL": self.kinesis.direct_url}
        self.consume(PYTHON, **options)
        self.until(shares, [9])
        check_reading(0)
        self.consume(GO, **options)
        self.consume(GO, **options)
        self.until(shares, [3, 3, 3])
        check_reading(1)


class EachConsumer:
    program = None

    def begin_reading(self, shards):
        self.begin_stream(shards)
        consumer = self.consume(self.program)
        self.await_processed(self.write())
        return consumer

    def test_latest_holds_for_successors_and_children(self):
        self.begin_stream(shards=2)
        self.write()
        next_second()
        first = self.consume(self.program, "latest")
        self.await_shares(2)
        self.stop(first)

        records = self.write()
        self.kinesis.split(0)
        records += self.write()
        next_second()
        self.consume(self.program, "latest")
        self.check_exactly(records)

    def test_seeks_to_a_time_and_to_a_cursor(self):
        self.begin_reading(shards=1)
        start = datetime.datetime.fromtimestamp(next_second(), datetime.UTC)
        in_parent = self.write()
        self.kinesis.split(0)
        in_children = self.write()
        self.check_exactly(self.written)

        self.output.write_text("")
        self.ctl("group", "seek", GROUP, "--start-timestamp", f"{start:%FT%TZ}", TOPIC, "--execute")
        self.check_exactly(in_parent + in_children)
        self.assertEqual(self.processed()[: len(in_parent)], in_parent)

        # The children keep their cursors, and wait until the parent is finished again.
        self.output.write_text("")
        cursor = self.written[in_parent[9]]
        self.seek(0, cursor)
        self.await_processed(in_parent[10:])
        self.check_exactly(in_parent[10:] + self.write())

    def test_a_stream_cannot_have_two_readers_in_a_worker(self):
        self.begin_stream(shards=1)
        consumer = self.consume(self.program, streams=[STREAM, STREAM])
        self.until(consumer.poll, 1)
        self.assertIn(f"two readers have the stream {TOPIC}", self.log.read_text())

    def test_time_lag(self):
        lags = self.time_lags
        self.begin_reading(shards=2)
        behind, quiet = self.name(shard_id(0)), self.name(shard_id(1))
        self.kinesis.held = {shard_id(0)}
        self.write()
        self.until(lambda: lags().get(behind, 0) >= 3 and lags().get(quiet) == 0)
        self.kinesis.held = set()
        self.until(lags, {behind: 0, quiet: 0})

    def test_the_time_lag_grows_during_a_slow_page(self):
        self.begin_stream(shards=1)
        self.write_aggregate(0, [f"key{i}" for i in range(1000)], 0)
        consumer = self.consume(self.program, RECORD_MS="200")
        self.until(lambda: len(self.lines()) > 0)
        self.await_growing_time_lag()
        self.assertEqual(self.kinesis.calls["GetRecords"], 1)
        self.stop(consumer)

    def await_growing_time_lag(self):
        def lag():
            return self.metric("roster_group_time_lag_seconds") or 0

        self.until(lambda: lag() > 0)
        first = lag()
        self.until(lambda: lag() >= first + 4)

    def test_throttling_is_reported_and_moves_no_shard(self):
        self.begin_stream(shards=1)
        # The SDK retries as in production. The second worker could take the shard.
        self.consume(self.program, AWS_MAX_ATTEMPTS="3")
        self.await_processed(self.write())
        self.consume(self.program, AWS_MAX_ATTEMPTS="3")
        self.until(lambda: self.kinesis.calls["DescribeStreamSummary"], 2)
        owners = self.owners()

        self.kinesis.throttled = set(THROTTLING_ERRORS)
        self.write()
        self.await_growing_time_lag()
        self.until(lambda: "Kinesis has throttled" in self.log.read_text())

        # The reader now needs an iterator, which is throttled too.
        self.kinesis.expired_until = time.time()
        self.kinesis.throttled.remove("GetRecords")
        self.until(lambda: self.kinesis.failed["GetShardIterator"] > 0)
        self.kinesis.throttled = set()
        self.check_exactly(self.written)
        self.until(lambda: self.metric("roster_group_time_lag_seconds"), 0)
        self.assertEqual(self.owners(), owners)
        self.assertEqual(self.metric("roster_shard_failures_total"), 0)

    def test_a_throttled_start_waits_and_the_stream_is_described_once(self):
        self.begin_stream(shards=1)
        self.kinesis.throttled = {"DescribeStreamSummary"}
        self.consume(self.program)
        self.until(lambda: self.kinesis.failed["DescribeStreamSummary"] >= 2)
        self.kinesis.throttled = set()
        self.await_processed(self.write())
        self.kinesis.split(0)
        self.await_processed(self.write())
        described = self.kinesis.calls - self.kinesis.failed
        self.assertEqual(described["DescribeStreamSummary"], 1)

    def test_a_hanging_request_does_not_delay_a_shutdown(self):
        consumer = self.begin_reading(shards=1)
        self.kinesis.is_hanging = True
        self.until(lambda: self.kinesis.hanging > 0)
        self.stop(consumer)
        # A reader that had waited for the SDK would have logged its timeout.
        self.assertNotRegex(self.log.read_text(), "(?i)timeout|deadline")

    def test_a_failure_resumes_inside_an_aggregate(self):
        self.begin_stream(shards=1)
        first, first_number = self.write_aggregate(0, ["a", "b"], 0)
        # Lengths and indexes above 127 take two bytes.
        keys = ["a", "é" * 100, *(f"key{i}" for i in range(200)), "last"]
        second, second_number = self.write_aggregate(0, keys, 1)
        failing = self.consume(self.program, FAIL_AT="last 1")
        self.await_processed(first + second[:-1])
        self.until(lambda: self.kinesis.calls["GetShardIterator"] >= 3)  # It has tried again.
        self.stop(failing)
        self.assertEqual(self.processed(), first + second[:-1])
        self.assertEqual(self.cursors(), [f"{second_number}:{len(second) - 2}"])

        # The record that has failed is the last of its shard. The children must wait for it.
        self.kinesis.split(0)
        in_children = self.write()
        self.consume(self.program)
        self.check_exactly(first + second + in_children)
        self.assertEqual(self.processed()[: -len(in_children)], first + second)
        self.assertEqual(self.cursors()[0], second_number)

        positions = [(line["sequence_number"], line["index"]) for line in self.lines()]
        expected = [(first_number, 0), (first_number, 1)]
        expected += [(second_number, index) for index in range(len(second))]
        self.assertEqual(positions[: len(expected)], expected)

    def test_seeks_inside_an_aggregate(self):
        self.begin_stream(shards=1)
        records, number = self.write_aggregate(0, ["a", "b", "c"], 0)
        following, _ = self.write_aggregate(0, ["a", "b", "c"], 1)
        self.consume(self.program)
        self.check_exactly(records + following)

        unread_by_cursor = {
            number: [],
            f"at:{number}": records,
            f"{number}:0": records[1:],
            f"at:{number}:1": records[1:],
            f"{number}:2": [],
            f"{number}:3": [],
        }
        for cursor, unread in unread_by_cursor.items():
            self.output.write_text("")
            self.seek(0, cursor)
            self.await_processed(following)
            self.assertEqual(self.processed(), unread + following, cursor)

    def test_a_cursor_inside_an_aggregate_outlasts_empty_pages_and_its_iterator(self):
        self.begin_stream(shards=1)
        records, number = self.write_aggregate(0, ["a", "b", "c"], 0)
        self.stop_inside(records, number)
        self.kinesis.held = {shard_id(0)}
        self.consume(self.program)
        self.await_reads(2)
        self.kinesis.expired_until = time.time()
        self.await_reads(3)
        self.kinesis.held = set()
        self.check_exactly(records)

    def await_reads(self, count):
        expected = self.kinesis.calls["GetRecords"] + count
        self.until(lambda: self.kinesis.calls["GetRecords"] >= expected)

    def stop_inside(self, records, sequence_number):
        """Leaves the group after the first of an aggregate's [records]."""
        failing = self.consume(self.program, FAIL_AT=f"{records[1].key} {records[1].number}")
        self.await_processed(records[:1])
        self.stop(failing)
        self.assertEqual(self.cursors(), [f"{sequence_number}:0"])

    def test_a_cursor_inside_an_expired_aggregate_skips_nothing_of_the_next(self):
        self.begin_stream(shards=1)
        expired, number = self.write_aggregate(0, ["a", "b", "c"], 0)
        following, _ = self.write_aggregate(0, ["a", "b", "c"], 1)
        self.stop_inside(expired, number)
        self.kinesis.trimmed.add(number)
        self.consume(self.program)
        self.await_processed(following[-1:])
        self.assertEqual(self.processed(), expired[:1] + following)

    def test_without_deaggregation_a_partly_processed_aggregate_is_passed_on(self):
        self.begin_stream(shards=1)
        records, number = self.write_aggregate(0, ["a", "b", "c"], 0)
        self.stop_inside(records, number)
        self.output.write_text("")
        self.consume(self.program, RAW="1")
        self.until(self.cursors, [number])
        self.assertEqual([line["data"] for line in self.lines()], [aggregate(records).hex()])

    def test_an_invalid_cursor_fails_with_the_valid_forms(self):
        self.begin_reading(shards=1)
        cursor = f"{max(self.written.values())}:-1"
        self.seek(0, cursor)
        pattern = f"{cursor}.* is not of the form .*SUB_SEQUENCE_NUMBER"
        self.until(lambda: bool(re.search(pattern, self.log.read_text())))

    def test_a_malformed_aggregate_fails_until_a_seek_skips_it(self):
        install()
        malformed = malformed_aggregates([Record("", "lost", 0)])
        self.begin_stream(shards=len(malformed))
        numbers = [self.kinesis.put_bytes(i, data) for i, data in enumerate(malformed.values())]
        following = self.write()
        self.consume(self.program)

        def unreported():
            errors = "".join(re.findall(".*malformed.*", self.log.read_text()))
            return [kind for kind, number in zip(malformed, numbers) if number not in errors]

        self.until(unreported, [])
        self.assertEqual(self.lines(), [])

        name = self.name(shard_id(0))
        self.seek(0, numbers[0])
        records = [record for record in following if record.shard == name]
        self.assertNotEqual(records, [])
        self.check_exactly(records)

    def test_deaggregation_can_be_turned_off(self):
        self.begin_stream(shards=1)
        data = aggregate([Record("", "a", 0)])[:-1]
        self.kinesis.put_bytes(0, data)
        self.consume(self.program, RAW="1")
        self.until(lambda: [line["data"] for line in self.lines()], [data.hex()])

    def test_taking_over_from_kcl(self):
        def lease(number, checkpoint, sub_sequence_number=0):
            return {
                "leaseKey": {"S": shard_id(number)},
                "checkpoint": {"S": checkpoint},
                "checkpointSubSequenceNumber": {"N": str(sub_sequence_number)},
            }

        def write(shard_number, number):
            return self.write_aggregate(shard_number, ["a", "b", "c"], number)

        self.begin_stream(shards=7)
        write(0, 0)
        self.kinesis.split(0)  # into 7 and 8
        write(7, 0)
        self.kinesis.split(7)  # into 9 and 10
        write(9, 0)
        partly_processed, inside_aggregate = write(9, 1)
        unread = partly_processed[2:] + write(9, 2)[0] + write(8, 0)[0] + write(10, 0)[0]
        write(1, 0)
        self.kinesis.split(1)  # into 11 and 12, which have no leases yet
        unread += write(11, 0)[0]
        unread += write(2, 0)[0] + write(3, 0)[0] + write(4, 0)[0]
        plain = self.kinesis.put_bytes(5, b"a 0")
        unread += write(5, 1)[0]
        _, last_aggregate = write(6, 0)
        self.kinesis.split(6)  # into 13 and 14. KCL has not noticed the end yet.
        unread += write(13, 0)[0]
        leases = [
            lease(1, "SHARD_END"),
            lease(2, "AT_TIMESTAMP"),
            lease(3, "LATEST"),
            lease(5, plain),
            lease(6, last_aggregate, 2),
            lease(8, "TRIM_HORIZON"),
            lease(9, inside_aggregate, 1),
            lease(99, "SHARD_END"),  # has expired
        ]

        script = ROOT / "rpc/clients/python/example_from_kcl.py"
        offsets = self.cluster.directory / "offsets.json"
        offsets.write_bytes(
            subprocess.check_output(
                [TOOLS / "venv/bin/python", script, self.cluster.workers(1), STREAM],
                input=json.dumps({"Items": leases}).encode(),
                env=environment(self.kinesis.url),
            )
        )
        self.ctl("group", "import", GROUP, str(offsets), "--execute")
        self.consume(self.program, "latest")
        self.check_exactly(unread)

    def test_passing_errors_neither_finish_a_shard_nor_repeat_a_record(self):
        self.begin_reading(shards=1)
        self.kinesis.expired_until = time.time()
        self.await_processed(self.write())
        for error in "ProvisionedThroughputExceededException", "InternalFailure", NOT_FOUND:
            self.kinesis.errors.append(error)
            self.await_processed(self.write())
        self.check_exactly(self.written)

    def test_responses_without_an_iterator_do_not_finish_an_open_shard(self):
        self.begin_reading(shards=1)
        self.kinesis.false_ends = 3
        self.write()
        self.check_exactly(self.written)
        self.assertEqual(self.kinesis.false_ends, 0)
        self.assertIn("Kinesis has sent no iterator", self.log.read_text())
        self.assertEqual(self.metric("roster_shard_failures_total"), 0)

    def test_a_response_without_an_iterator_does_not_skip_the_rest_of_a_closed_shard(self):
        self.begin_stream(shards=1)
        self.write()
        self.kinesis.split(0)
        self.write()
        self.kinesis.false_ends = 1
        self.consume(self.program)
        self.check_order()
        self.check_exactly(self.written)

    def test_a_shard_ends_without_named_children_once_it_is_listed_as_closed(self):
        self.begin_reading(shards=1)
        self.kinesis.names_children = False
        self.kinesis.throttled = {"ListShards"}
        self.kinesis.split(0)
        self.write()
        self.until(lambda: self.kinesis.failed["ListShards"] >= 3)
        self.assertEqual(list(self.owners()), [f"{TOPIC}/{self.name(shard_id(0))}"])
        self.kinesis.throttled = set()
        self.check_exactly(self.written)
        self.assertEqual(self.metric("roster_shard_failures_total"), 0)

    def test_a_shard_ends_without_named_children_after_a_checkpoint_of_kcl(self):
        self.begin_stream(shards=1)
        self.kinesis.names_children = False
        records, number = self.write_aggregate(0, ["a", "b", "c"], 0)
        self.stop_inside(records, number)
        self.seek(0, f"{number}:2")
        self.kinesis.split(0)
        following, _ = self.write_aggregate(1, ["a", "b", "c"], 1)
        self.consume(self.program)
        self.await_processed(following)
        self.assertEqual(self.processed(), records[:1] + following)

    def test_an_unlisted_shard_is_read_until_it_has_expired(self):
        self.begin_reading(shards=2)
        name = self.name(shard_id(0))
        self.kinesis.unlisted.add(shard_id(0))
        self.until(lambda: self.shards()[name].get("unlisted"))
        self.await_processed(self.write())

        self.kinesis.missing.add(shard_id(0))
        self.kinesis.split(0)
        self.await_processed(self.write())
        self.until(lambda: name not in self.shards())
        self.check_exactly(self.written)

    def test_a_stream_that_is_recreated_between_two_requests(self):
        self.begin_reading(shards=1)
        self.former_shards = set(self.shards())
        next_second()
        with self.kinesis.lock:
            self.kinesis.delete()
            self.kinesis.create(1)
            # The old iterator is still accepted, and returns these records.
            self.write()
            self.write()
        self.await_shares(1)
        self.await_processed(self.written)
        self.until(lambda: list(self.shards()), [self.name(shard_id(0))])

    def test_a_worker_in_the_wrong_region_finishes_nothing(self):
        self.stop(self.begin_reading(shards=2))
        elsewhere = self.enterContext(Emulator(TOOLS, "eu-west-1"))
        self.assertEqual(self.consume(self.program, kinesis=elsewhere).wait(), 1)

        # A newer stream of the same name must not pass for a recreated one.
        next_second()
        elsewhere.create(1)
        stray = self.consume(self.program, kinesis=elsewhere)
        self.until(lambda: len(self.owners()), 1)
        self.stop(stray)

        self.write()
        self.consume(self.program)
        self.check_exactly(self.written)


class Python(EachConsumer, StreamCase):
    program = PYTHON


class Go(EachConsumer, StreamCase):
    program = GO

    def test_many_retries_of_the_sdk_do_not_turn_throttling_into_a_timeout(self):
        self.begin_stream(shards=1)
        self.kinesis.throttled = {"GetRecords"}
        self.consume(self.program, AWS_MAX_ATTEMPTS="20")
        self.until(lambda: bool(re.search("has throttled|deadline", self.log.read_text())))
        self.assertNotIn("deadline", self.log.read_text())
