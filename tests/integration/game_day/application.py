"""A worker, a stream's reader or a Kafka consumer: application.py FUNCTION ARGUMENTS-AS-JSON.

It appends each processed record to the file `journal`. A file named after a fault enables that
fault for the records that match its content, a pattern for "TOPIC/SHARD OFFSET". The
patterns of `retry`, `source_restart` and `finish` are for "TOPIC/SHARD", and that of `slow_worker`
is for the name of a worker.
"""

import contextlib
import fnmatch
import json
import os
import pathlib
import signal
import sys
import threading
import time

FETCH_WAIT_MS = 2000
# With a shorter backoff than a Fetch, librdkafka can stop committing after a change of leader, and
# the doctor rightly reports a stall: see "Losing a node" in docs/reference/gateway.md.
RETRY_BACKOFF_MS = FETCH_WAIT_MS + 1000


def has_fault(fault, record):
    try:
        return fnmatch.fnmatch(record, pathlib.Path(fault).read_text())
    except FileNotFoundError:
        return False


def process(record):
    while has_fault("hang", record):
        time.sleep(1)
    if has_fault("deadlock", record):  # only a restart ends it
        os.unlink("deadlock")
        time.sleep(86400)
    if has_fault("error", record):
        raise RuntimeError("token expired")
    if has_fault("disconnect", record):  # the retry succeeds
        os.unlink("disconnect")
        raise ConnectionResetError()
    if has_fault("crash", record):
        os.kill(os.getpid(), signal.SIGKILL)
    if has_fault("slow", record):
        time.sleep(4)
    if has_fault("slow_batch", record):
        time.sleep(10)
    with open("journal", "a") as journal:
        journal.write(f"{record}\n")


def worker(group, started, batch_s=0, sleep_s=1, reports_lag=False, **options):
    """Each shard gets a record per second, unless it is named as idle."""
    import roster

    def work(shard):
        while shard.is_mine():
            end = 0 if shard.name.startswith("idle") else int(time.monotonic() - started)
            time.sleep(batch_s)
            while has_fault("retry", shard.id) and shard.is_mine():
                shard.sleep(1)
            while has_fault("source_restart", shard.id) and shard.is_mine():
                shard.save(0)
                shard.sleep(1)
            while shard.offset < end and shard.is_mine():
                process(f"{shard.id} {shard.offset}")
                if has_fault("slow_worker", options.get("name", "")):
                    time.sleep(4)
                shard.save(shard.offset + 1)
                if reports_lag:
                    shard.report_lag(int(time.monotonic() - started) - shard.offset)
            shard.sleep(sleep_s)

    client = roster.Client(os.environ["ROSTER_WORKERS"].split(","))
    roster.Worker(client, group, [group], work, **options).run()


def reader(group, started):
    """Reads a stream that gets a record per second. The file `stream` lists its shards, each with
    its parents and its first record. A shard ends where its child begins."""
    import roster

    def read_listing():
        return json.loads(pathlib.Path("stream").read_text())

    def list_shards():
        return [roster.StreamShard(one["name"], one["parents"]) for one in read_listing()]

    def work(shard):
        while shard.is_mine():
            if has_fault("empty_pages", shard.id):
                shard.sleep(1)
                continue
            arrived = int(time.monotonic() - started)
            listing = read_listing()
            [first] = [one["first"] for one in listing if one["name"] == shard.name]
            end = next((one["first"] for one in listing if shard.name in one["parents"]), None)
            position = int(shard.cursor) + 1 if shard.cursor else first
            for record in range(position, arrived if end is None else end):
                process(f"{group}/stream {record}")
                shard.save_cursor(str(record))
            shard.report_time_lag(0)
            if end is not None or has_fault("finish", shard.id):
                shard.finish()
                return
            shard.sleep(1)

    client = roster.Client(os.environ["ROSTER_WORKERS"].split(","))
    listings = {group: list_shards}
    roster.Worker(client, group, [group], work, sync_shards=listings, sync_interval=3).run()


def consumer(topics, changelog=None, **settings):
    import confluent_kafka

    if settings.get("group_protocol") == "consumer":
        settings["retry_backoff_max_ms"] = RETRY_BACKOFF_MS  # the older client has no such cap
    else:
        settings["heartbeat_interval_ms"] = 1000  # with KIP-848, the server sets it
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    client = confluent_kafka.Consumer(
        {
            "auto.offset.reset": "earliest",
            "enable.auto.offset.store": False,
            "auto.commit.interval.ms": 1000,
            "fetch.wait.max.ms": FETCH_WAIT_MS,
            "retry.backoff.ms": RETRY_BACKOFF_MS,
            "reconnect.backoff.max.ms": 1000,
            **{name.replace("_", "."): value for name, value in settings.items()},
        }
    )
    client.subscribe(topics)
    while not stop.is_set():
        record = client.poll(1)
        if record is not None and not record.error():
            process(f"{record.topic()}/{record.partition()} {record.offset()}")
            if record.topic() != changelog and not os.path.exists("no_commit"):
                with contextlib.suppress(confluent_kafka.KafkaException):  # the partition is lost
                    client.store_offsets(record)
    client.close()


if __name__ == "__main__":
    globals()[sys.argv[1]](**json.loads(sys.argv[2]))
