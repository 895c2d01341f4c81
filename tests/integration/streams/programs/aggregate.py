"""Prints an aggregate of its arguments. The first word of each is its partition key."""

import sys

from aws_kinesis_agg.aggregator import AggRecord

aggregate = AggRecord()
for text in sys.argv[1:]:
    assert aggregate.add_user_record(text.split()[0], text, explicit_hash_key="1")
_, _, data = aggregate.get_contents()
sys.stdout.buffer.write(data)
