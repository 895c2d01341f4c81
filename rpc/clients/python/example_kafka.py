"""Takes a Kafka topic's partitions as shards, and reads them directly from the brokers.

python3 example_kafka.py NODES BROKERS GROUP TOPIC [earliest|latest]
"""

import os
import queue
import sys
import threading
import traceback

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, TopicPartition

import roster

POLL_S = 0.02
MAX_BUFFERED = 2000  # records per partition


def process(shard: roster.Shard, record: Message) -> None:
    print(f"{shard.id} offset {record.offset()} epoch {shard.owner_epoch}\n", end="", flush=True)


class Buffer:
    """The records fetched for one call of work(). The next call has a new buffer."""

    def __init__(self, shard: roster.Shard) -> None:
        self.partition = TopicPartition(shard.topic, int(shard.name), shard.offset)
        self.records: queue.SimpleQueue[Message] = queue.SimpleQueue()


class Fetcher(threading.Thread):
    """The only thread that uses the consumer. It fills the buffers in `wanted`."""

    def __init__(self, brokers: str, group: str) -> None:
        super().__init__()
        self.consumer = Consumer(
            {
                "bootstrap.servers": brokers,
                "group.id": group,  # required, but assign() does not join it
                "enable.auto.commit": False,
                "auto.offset.reset": "earliest",
                "isolation.level": "read_committed",
                "enable.partition.eof": True,
                "fetch.wait.max.ms": 100,
            }
        )
        self.wanted: dict[str, Buffer] = {}
        self.assigned: dict[str, Buffer] = {}
        self.paused: set[Buffer] = set()
        self.stopping = threading.Event()

    def run(self) -> None:
        try:
            while not self.stopping.is_set():
                self.update_assignment()
                self.poll()
            self.consumer.close()
        except Exception:
            traceback.print_exc()
            os._exit(1)  # The watchdog frees the shards.

    def update_assignment(self) -> None:
        wanted = self.wanted.copy()
        if wanted != self.assigned:
            old, new = set(self.assigned.values()), set(wanted.values())
            self.resume(self.paused - new)  # A pause would outlast the assignment.
            self.consumer.incremental_unassign([buffer.partition for buffer in old - new])
            self.consumer.incremental_assign([buffer.partition for buffer in new - old])
            self.assigned = wanted
        self.resume({each for each in self.paused if each.records.qsize() < MAX_BUFFERED / 2})

    def resume(self, buffers: set[Buffer]) -> None:
        for buffer in buffers:
            self.consumer.resume([buffer.partition])
            self.paused.remove(buffer)

    def poll(self) -> None:
        if (record := self.consumer.poll(POLL_S)) is None:
            return
        if buffer := self.assigned.get(f"{record.topic()}/{record.partition()}"):
            buffer.records.put(record)
            if buffer.records.qsize() >= MAX_BUFFERED:
                self.consumer.pause([buffer.partition])
                self.paused.add(buffer)
        elif error := record.error():
            raise KafkaException(error)


def work(shard: roster.Shard) -> None:
    buffer = fetcher.wanted[shard.id] = Buffer(shard)
    try:
        while shard.is_mine():
            try:
                record = buffer.records.get(timeout=POLL_S)
            except queue.Empty:
                continue
            error, offset = record.error(), record.offset() or 0
            if error and error.code() != KafkaError._PARTITION_EOF:
                raise KafkaException(error)
            if error:
                shard.save(offset)  # past any transaction markers
            elif shard.is_mine():
                process(shard, record)
                shard.save(offset + 1)
            else:
                return
    finally:
        del fetcher.wanted[shard.id]  # discards the buffered records before the release


nodes, brokers, group, topic, *start = sys.argv[1:]
client = roster.Client(nodes)
fetcher = Fetcher(brokers, group)
fetcher.start()
try:
    roster.Worker(
        client, group, [topic], work, start_from="latest" if start == ["latest"] else "earliest"
    ).run()
finally:
    fetcher.stopping.set()
