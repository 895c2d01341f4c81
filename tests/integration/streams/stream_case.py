"""StreamCase runs consumers with the Kinesis readers of Python and Go, and checks their records.

A record is "KEY NUMBER", and each key's numbers count from 0. All consumers append to one file,
which therefore has the order of processing.
"""

import collections
import contextlib
import fcntl
import functools
import json
import os
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.harness import pins, worker_api
from tests.harness.metrics import Metrics
from tests.harness.programs import ROOT, rosterctl
from tests.harness.timing import wait_until
from tests.integration.streams.emulator import DIE_WITH_PARENT, STREAM, Emulator, shard_id

GO_MODULE = ROOT / "rpc/clients/go/kinesis"
PYTHON_PROGRAMS = ROOT / "tests/integration/streams/programs"
TOOLS = ROOT / ".build/kinesis"
PYTHON = [TOOLS / "venv/bin/python", PYTHON_PROGRAMS / "consumer.py"]
GO = [TOOLS / "bin/consumer"]
GROUP = "billing"
TOPIC = f"{STREAM}.us-east-1.000000000000"
KEYS = [f"key{i}" for i in range(24)]
TIMEOUT_S = 60

Record = collections.namedtuple("Record", "shard key number")


@functools.cache
def install():
    TOOLS.mkdir(parents=True, exist_ok=True)
    with open(TOOLS / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Tests may run in several processes.
        pins.install_python("kinesis", TOOLS / "venv")
        pins.install_node("kinesis", TOOLS)
        build = ["go", "build", "-buildvcs=false", "-o", f"{TOOLS}/bin/", "./..."]
        subprocess.run(build, cwd=GO_MODULE, check=True)


def environment(url, region="us-east-1"):
    return {
        "PYTHONPATH": ROOT / "rpc/clients/python",
        "PATH": os.environ["PATH"],
        "AWS_ENDPOINT_URL": url,
        "AWS_DEFAULT_REGION": region,
        "AWS_ACCESS_KEY_ID": "test",
        "AWS_SECRET_ACCESS_KEY": "test",
        "AWS_MAX_ATTEMPTS": "1",  # Each injected error must reach the reader.
    }


def aggregate(records):
    """Packs the Records with Amazon's own encoder."""
    command = [TOOLS / "venv/bin/python", PYTHON_PROGRAMS / "aggregate.py"]
    texts = [f"{record.key} {record.number}" for record in records]
    return subprocess.check_output([*command, *texts])


class StreamCase(worker_api.Case):
    def begin_stream(self, shards, nodes=1):
        install()
        self.cluster = self.start(nodes, {"offsets.retention.check.interval.ms": 1000})
        self.kinesis = self.enterContext(Emulator(TOOLS))
        self.kinesis.create(shards)
        self.output = self.cluster.directory / "records"
        self.log = self.cluster.directory / "consumers.log"
        self.log.touch()
        self.consumers = []
        self.rounds = 0
        self.written = {}  # the sequence number of each Record
        self.former_shards = set()  # the names of the shards of a stream that was deleted

    def tearDown(self):
        for consumer in self.consumers:
            consumer.kill()
            consumer.wait()
        print(self.log.read_text())
        super().tearDown()

    def consume(self, program, start="earliest", kinesis=None, streams=(STREAM,), **variables):
        """programs/consumer.py describes the [variables]."""
        kinesis = kinesis or self.kinesis
        nodes = ",".join(map(self.cluster.workers, self.cluster.ids))
        command = [*DIE_WITH_PARENT, *program, nodes, GROUP, ",".join(streams), start]
        variables = environment(kinesis.url, kinesis.region) | variables
        with open(self.output, "a") as output, open(self.log, "a") as log:
            consumer = subprocess.Popen(command, env=variables, stdout=output, stderr=log)
        self.consumers.append(consumer)
        return consumer

    def stop(self, consumer):
        consumer.terminate()
        self.assertEqual(consumer.wait(), 0)

    def until(self, probe, expected=True):
        """Waits until probe() returns [expected]."""
        wait_until(
            probe,
            TIMEOUT_S,
            f"the result is not {expected!r}",
            accept=lambda found: found == expected,
            interval_s=0.2,
        )

    # Roster

    def name(self, shard_id):
        return f"{self.kinesis.created}.{shard_id}"

    def ctl(self, *arguments):
        nodes = ",".join(f"127.0.0.1:{port}" for port in self.cluster.admin_ports.values())
        result = rosterctl(*arguments, ROSTER_BOOTSTRAP=nodes)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def metric(self, name):
        return Metrics(self.cluster, 1)(name)

    def time_lags(self):
        return Metrics(self.cluster, 1).by("roster_partition_time_lag_seconds", "shard")

    def shards(self):
        """The topic's live shards, by name."""
        response = worker_api.call(self.cluster, "GET", f"/v1/topics/{TOPIC}/shards")
        return {s["name"]: s for s in response.json.get("shards", []) if s["phase"] == "live"}

    def seek(self, shard_number, cursor):
        shard = f"{TOPIC}/{self.name(shard_id(shard_number))}"
        self.ctl("group", "seek", GROUP, "--cursor", cursor, shard, "--execute")

    def cursors(self):
        """The committed cursors, in the order of the shards."""
        export = json.loads(self.ctl("group", "export", GROUP, "-o", "json"))
        return [row["metadata"] for row in export["offsets"] if row.get("metadata")]

    def owners(self):
        response = worker_api.call(self.cluster, "GET", f"/v1/groups/{GROUP}/owners")
        return response.json.get("owners", {})

    def await_shares(self, *counts):
        """Waits until exactly the open shards are owned, and the workers have this many each."""

        def shares():
            owners = self.owners()
            by_member = collections.Counter(owner["member_id"] for owner in owners.values())
            return sorted(owners), sorted(by_member.values())

        ids = [f"{TOPIC}/{self.name(each)}" for each in self.kinesis.open_shards()]
        self.until(shares, (ids, sorted(counts)))

    # Records

    def write(self):
        """Writes the next record of each key, and returns these records."""
        with self.kinesis.lock:
            results = self.kinesis.put({key: f"{key} {self.rounds}" for key in KEYS})
            records = {
                Record(self.name(result["ShardId"]), key, self.rounds): result["SequenceNumber"]
                for key, result in results.items()
            }
            self.written = self.written | records
            self.rounds += 1
        return list(records)

    def write_aggregate(self, shard_number, keys, number):
        """Returns the records, and their sequence number."""
        records = [Record(self.name(shard_id(shard_number)), key, number) for key in keys]
        data = aggregate(records)
        with self.kinesis.lock:
            sequence_number = self.kinesis.put_bytes(shard_number, data)
            self.written = self.written | dict.fromkeys(records, sequence_number)
        return records, sequence_number

    @contextlib.contextmanager
    def writing(self):
        def write_repeatedly():
            while not has_ended.wait(0.5):
                self.write()

        has_ended = threading.Event()
        with ThreadPoolExecutor() as pool:
            writer = pool.submit(write_repeatedly)
            try:
                yield
            finally:
                has_ended.set()
            writer.result()

    def lines(self):
        return [json.loads(line) for line in self.output.read_text().split("\n")[:-1]]

    def processed(self):
        records = []
        for line in self.lines():
            key, number = bytes.fromhex(line["data"]).decode().split()
            self.assertEqual(line["key"], key)
            record = Record(line["shard"], key, int(number))
            # Until its next listing, a reader may repeat a recreated stream under the old names.
            is_repeated = record.shard in self.former_shards and record not in self.written
            if not is_repeated:
                records.append(record)
        return records

    def await_processed(self, records):
        """Also checks that each record was processed under the name of its own shard."""

        def missing():
            processed = set(self.processed())
            with self.kinesis.lock:
                self.assertEqual(processed - self.written.keys(), set())
            return set(records) - processed

        self.until(missing, set())

    def check_order(self):
        """A key skips no number. It may repeat some after a crash, but not in an earlier shard."""
        self.await_processed(self.written)
        last = {key: Record("", key, -1) for key in KEYS}
        for record in self.processed():
            previous = last[record.key]
            if record.shard == previous.shard:
                self.assertLessEqual(record.number, previous.number + 1, (previous, record))
            else:
                self.assertEqual(record.number, previous.number + 1, (previous, record))
            last[record.key] = record

    def check_exactly(self, records):
        self.await_processed(records)
        self.assertCountEqual(self.processed(), list(records))
