"""Prints a line of JSON for each record: consumer.py NODES GROUP STREAM earliest|latest

The environment may have:

    RECORD_MS   how long each record takes
    FAIL_AT     the data of a record that fails
    RAW         turns deaggregation off

Go has the same program, in rpc/clients/go/kinesis/internal/consumer.
"""

import json
import os
import sys
import time

import roster
from roster import kinesis


def process(record):
    if record.data == os.environb.get(b"FAIL_AT"):
        raise RuntimeError("this record fails")
    time.sleep(int(os.environ.get("RECORD_MS", 0)) / 1000)
    line = {
        "shard": record.shard.name,
        "key": record.partition_key,
        "data": record.data.hex(),
        "sequence_number": record.sequence_number,
        "index": record.sub_sequence_number,
    }
    os.write(sys.stdout.fileno(), f"{json.dumps(line)}\n".encode())


nodes, group, stream, start_from = sys.argv[1:]
reader = kinesis.Reader(stream, deaggregate="RAW" not in os.environ)
reader.worker(roster.Client(nodes), group, process, start_from=start_from).run()
