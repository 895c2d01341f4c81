// A transactional producer by kafkajs.
'use strict';
const { setTimeout: sleep } = require('timers/promises');
const { Kafka } = require('kafkajs');
const { args, tls, sasl, emit, failure } = require('../program.js');

const { topic, transactional_id: name } = args;
const log =
  () =>
  ({ log: { timestamp, message } }) =>
    console.error(timestamp, message);

async function main() {
  const kafka = new Kafka({
    brokers: args.bootstrap.split(','),
    ssl: tls,
    sasl,
    ...(tls && { connectionTimeout: 10000 }), // as in client.js
    requestTimeout: Number(args.request_ms ?? 30000),
    logCreator: log,
  });
  const producer = kafka.producer({
    transactionalId: name,
    idempotent: true,
    maxInFlightRequests: 1,
    ...(args.metadata_ms && { metadataMaxAge: Number(args.metadata_ms) }),
  });
  const partitions = [...Array(Number(args.partitions)).keys()];
  await producer.connect();
  for (let number = 0; ; number++) {
    const value = String(number);
    const transaction = await producer.transaction();
    try {
      await transaction.send({
        topic,
        messages: partitions.map((partition) => ({ partition, key: name, value })),
      });
      await transaction.sendOffsets({
        consumerGroupId: name,
        topics: [{ topic, partitions: [{ partition: 0, offset: value }] }],
      });
      await transaction.commit();
      emit('transacted', { number });
    } catch (error) {
      emit('error', failure(error));
      await transaction.abort();
    }
    await sleep(1000);
  }
}

main();
