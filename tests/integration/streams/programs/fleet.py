"""Simulates processes that each read one shard: fleet.py STREAM END_S START_S...

Each has its own reader, client and clock, and runs from its START_S until END_S. Only its sleeps
advance its clock, which it sends with each request. It lists the shards at its start and at each
multiple of the sync interval, so that all listings coincide. It prints each record's sequence
number and the time at which it was processed.

Go has the same program, in rpc/clients/go/kinesis/internal/fleet.
"""

import sys

import boto3
from roster import kinesis
from roster.testing import FakeShard


class Process(FakeShard):
    def __init__(self, number, start_s):
        self.clock_s = start_s
        client = boto3.client("kinesis")
        client.meta.events.register("before-send", self.add_clock)
        self.reader = kinesis.Reader(stream, kinesis_client=client)
        name = self.reader.list_shards()[number].name
        super().__init__(f"{self.reader.topic}/{name}")

    def add_clock(self, request, **_):
        request.headers["Simulated-Time"] = str(self.clock_s)

    def sleep(self, seconds):
        previous_round = self.clock_s // kinesis.SYNC_INTERVAL_S
        self.clock_s += seconds
        if self.clock_s // kinesis.SYNC_INTERVAL_S > previous_round:
            self.reader.list_shards()
        if self.clock_s >= float(end_s):
            self.revoke()
        return super().sleep(seconds)

    def print_record(self, record):
        print(record.sequence_number, self.clock_s)


stream, end_s, *starts_s = sys.argv[1:]
for number, start_s in enumerate(starts_s):
    process = Process(number, float(start_s))
    process.reader.read(process, process.print_record)
