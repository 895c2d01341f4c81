"""A transactional producer by aiokafka."""

import asyncio
import itertools
import logging

from aiokafka import AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError

from tests.compatibility.clients.program import arguments, emit, failure, security


async def main(args):
    name, topic = args["transactional_id"], args["topic"]
    producer = AIOKafkaProducer(
        bootstrap_servers=args["bootstrap"],
        transactional_id=name,
        request_timeout_ms=int(args.get("request_ms", 40_000)),
        **security(args),
    )
    await producer.start()
    for number in itertools.count():
        await producer.begin_transaction()
        try:
            for partition in range(int(args["partitions"])):
                await producer.send(topic, str(number).encode(), name.encode(), partition)
            await producer.send_offsets_to_transaction({TopicPartition(topic, 0): number}, name)
            await producer.commit_transaction()
            emit("transacted", number=number)
        except KafkaError as error:
            emit("error", **failure(error))
            await producer.abort_transaction()
        await asyncio.sleep(1)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    asyncio.run(main(arguments()))
