// Many members of kafkajs with its default time limits, each with connections and a group of its own.
// Arguments: bootstrap, topic, members, and those for TLS.
//
// It writes "ready" when all have joined. For each line of its input it then waits until all have
// sent a heartbeat, and writes what has happened since the line before.
'use strict';
const readline = require('readline');
const { Kafka, logLevel } = require('kafkajs');
const { args, tls, emit } = require('../program.js');

async function start(number) {
  const member = { timeouts: 0 };
  const logCreator =
    () =>
    ({ log }) => {
      member.timeouts += log.message === 'Connection timeout';
    };
  const kafka = new Kafka({
    brokers: args.bootstrap.split(','),
    ssl: tls,
    logLevel: logLevel.ERROR,
    logCreator,
  });
  const consumer = kafka.consumer({ groupId: `kafkajs-${number}` });
  const ids = new Set();
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => ids.add(payload.memberId));
  member.lost = () => ids.size - 1;
  member.heartbeat = () =>
    new Promise((resolve) => {
      const remove = consumer.on(consumer.events.HEARTBEAT, () => resolve(remove()));
    });
  await consumer.connect();
  await consumer.subscribe({ topics: [args.topic] });
  await consumer.run({ eachMessage: async () => {} });
  return member;
}

async function main() {
  const members = [];
  for (let i = 0; i < Number(args.members); i++) {
    members.push(await start(i));
  }
  emit('ready');
  for await (const _ of readline.createInterface({ input: process.stdin })) {
    await Promise.all(members.map((member) => member.heartbeat()));
    emit('heard', {
      most_timeouts: Math.max(...members.map((member) => member.timeouts)),
      lost: members.filter((member) => member.lost() > 0).length,
    });
    members.forEach((member) => {
      member.timeouts = 0;
    });
  }
  process.exit(0);
}

main();
