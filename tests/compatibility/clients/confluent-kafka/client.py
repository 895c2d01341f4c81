"""A member of a group by confluent-kafka (librdkafka); the same program for 1.7 and 2.x."""

import sys

import confluent_kafka
from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

from tests.compatibility.clients.program import (
    arguments,
    emit,
    failure,
    names,
    properties,
    report_listener,
    report_record,
    run,
)

CALL_TIMEOUT_S = 10


class Client:
    def __init__(self, args):
        config = {
            "bootstrap.servers": args["bootstrap"],
            "group.id": args["group"],
            "client.id": args["client"],
            "enable.auto.commit": args.get("auto_commit") == "true",
            "error_cb": self.report,
            **properties(args),
        }
        if args.get("protocol") == "consumer":
            config["group.protocol"] = "consumer"
        else:
            config["session.timeout.ms"] = int(args["session_ms"])
            config["heartbeat.interval.ms"] = int(args["heartbeat_ms"])
        if "instance" in args:
            config["group.instance.id"] = args["instance"]
        if "metadata_ms" in args:
            config["topic.metadata.refresh.interval.ms"] = int(args["metadata_ms"])
        self.consumer = Consumer(config)
        # librdkafka takes a topic that begins with ^ for a pattern.
        self.subscribe([args["pattern"]] if "pattern" in args else args["topics"].split(","))

    def subscribe(self, topics):
        self.consumer.subscribe(
            topics,
            on_assign=self.reporter("assigned"),
            on_revoke=self.reporter("revoked"),
            on_lost=self.reporter("lost"),
        )

    def report(self, error):
        """librdkafka reports lost connections only for information, and connects again."""
        if error.fatal() or error.code() in (KafkaError._AUTHENTICATION, KafkaError._SSL):
            emit("error", code=error.code(), text=str(error))
        else:
            print(error, file=sys.stderr)

    def reporter(self, event):
        return lambda _, partitions: report_listener(event, partitions)

    def poll(self, timeout_s):
        message = self.consumer.poll(timeout_s)
        if message is None:
            return 0
        if message.error():
            raise KafkaException(message.error())
        report_record(message.topic(), message.partition(), message.offset(), message.value())
        return 1

    def commit(self, offsets):
        wanted = [TopicPartition(t, p, offset) for (t, p), offset in offsets.items()]
        for done in self.consumer.commit(offsets=wanted, asynchronous=False):
            if done.error:
                raise KafkaException(done.error)

    def fetch(self, partitions):
        wanted = [TopicPartition(t, p) for t, p in partitions]
        found = self.consumer.committed(wanted, timeout=CALL_TIMEOUT_S)
        for partition in found:
            if partition.error:
                raise KafkaException(partition.error)
        return {f"{p.topic}:{p.partition}": max(p.offset, -1) for p in found}

    def owned(self):
        return names(self.consumer.assignment())

    def identity(self):
        """Release 1.7 does not tell the member id."""
        has_id = hasattr(self.consumer, "memberid")
        return {"member_id": self.consumer.memberid()} if has_id else {}

    def failure(self, error):
        known = isinstance(error, KafkaException) and hasattr(error.args[0], "code")
        return failure(error, error.args[0].code() if known else None)

    def close(self):
        self.consumer.close()


if __name__ == "__main__":
    client = Client(arguments())
    emit(
        "ready",
        library=f"confluent-kafka {confluent_kafka.__version__},"
        f" librdkafka {confluent_kafka.libversion()[0]}",
    )
    run(client)
