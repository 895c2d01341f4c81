"""An ordinary Kafka consumer for demo.py. There are no records, so it commits its count of polls.

demo_consumer.py BOOTSTRAP-SERVERS CLIENT-ID
"""

import contextlib
import sys

from kafka import KafkaConsumer, OffsetAndMetadata, errors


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
            consumer.commit(dict.fromkeys(consumer.assignment(), OffsetAndMetadata(polls)))


if __name__ == "__main__":
    consume(*sys.argv[1:])
