"""A transactional producer by confluent-kafka (librdkafka)."""

import itertools
import os
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from tests.compatibility.clients.program import arguments, emit, failure, properties


def with_retries(call, *args):
    """Repeats a call for as long as the library says that it may be repeated."""
    while True:
        try:
            return call(*args)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def main(args):
    name, topic = args["transactional_id"], args["topic"]
    consumer = Consumer({"group.id": name})
    group = consumer.consumer_group_metadata()
    consumer.close()

    producer = Producer(
        {"bootstrap.servers": args["bootstrap"], "transactional.id": name, **properties(args)}
    )
    with_retries(producer.init_transactions)
    for number in itertools.count():
        try:
            producer.begin_transaction()
            for partition in range(int(args["partitions"])):
                producer.produce(topic, key=name, value=str(number), partition=partition)
            offsets = [TopicPartition(topic, 0, number)]
            with_retries(producer.send_offsets_to_transaction, offsets, group)
            with_retries(producer.commit_transaction)
            emit("transacted", number=number)
        except KafkaException as error:
            emit("error", **failure(error))
            if error.args[0].fatal():
                os._exit(1)  # an abort and an ordinary exit can hang after such an error
            with_retries(producer.abort_transaction)
        time.sleep(int(args.get("idle_s", 1)))


if __name__ == "__main__":
    main(arguments())
