"""An ordinary Kafka consumer for demo.py. There are no records, so it commits its count of polls.

demo_consumer.py BOOTSTRAP-SERVERS CLIENT-ID
"""

import contextlib
import sys
import types

# Under Python 3.12, Ubuntu 24.04's kafka-python cannot import this module of its own.
if sys.version_info[:2] == (3, 12):
    sys.modules["kafka.vendor.six.moves"] = types.SimpleNamespace(range=range)

from kafka import KafkaConsumer, OffsetAndMetadata, errors


def position_at(offset):
    """Newer releases of kafka-python require a leader epoch, and older ones reject it."""
    if "leader_epoch" in OffsetAndMetadata._fields:
        return OffsetAndMetadata(offset, metadata="", leader_epoch=-1)
    return OffsetAndMetadata(offset, metadata="")


def consume(bootstrap_servers, client_id):
    consumer = KafkaConsumer(
        "jobs",
        bootstrap_servers=bootstrap_servers.split(","),
        group_id="crawlers",
        client_id=client_id,
        enable_auto_commit=False,
        session_timeout_ms=30_000,
        heartbeat_interval_ms=500,
    )
    polls = 0
    while True:
        consumer.poll(timeout_ms=200)
        polls += 1
        # A commit may fail during a rebalance or a failover. The next one replaces it.
        with contextlib.suppress(errors.KafkaError):
            consumer.commit({partition: position_at(polls) for partition in consumer.assignment()})


if __name__ == "__main__":
    consume(*sys.argv[1:])
