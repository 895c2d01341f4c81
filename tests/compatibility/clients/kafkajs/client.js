// A member of a group by kafkajs.
//
// kafkajs has no rebalance listener, but its instrumentation events tell the same. GROUP_JOIN names
// all partitions of the member ("full": true). REBALANCING says that the member gives them up to
// join again. CRASH says that it stops; after an error that may pass it starts again.
'use strict';
const { existsSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Kafka, PartitionAssigners, logLevel } = require('kafkajs');
const { version } = require('kafkajs/package.json');
const {
  args,
  properties,
  tls,
  sasl,
  emit,
  name,
  reportRecord,
  failure,
  run,
} = require('../program.js');

const names = (byTopic) =>
  Object.entries(byTopic)
    .flatMap(([topic, list]) => list.map((partition) => name({ topic, partition })))
    .sort();
const log =
  () =>
  ({ level, namespace, log: { message, error } }) =>
    console.error(new Date().toISOString(), level, namespace, message, error || '');

const kafka = new Kafka({
  clientId: args.client,
  brokers: args.bootstrap.split(','),
  ssl: tls,
  sasl,
  // By default it gives up a connection after a second, which its side of TLS may take on a busy machine.
  ...(tls && { connectionTimeout: 10000 }),
  requestTimeout: Number(args.request_ms ?? 30000),
  logLevel: logLevel.INFO,
  logCreator: log,
});
// The default assigner, which also tells of each join. A member that was removed from its group
// stops reading and joins again without any event.
const reportingAssigner = (context) => {
  const assigner = PartitionAssigners.roundRobin(context);
  const protocol = (subscription) => {
    if (owned.length > 0) giveUp('revoked');
    return assigner.protocol(subscription);
  };
  return { ...assigner, protocol };
};
const consumer = kafka.consumer({
  ...(args.report_joins && { partitionAssigners: [reportingAssigner] }),
  groupId: args.group,
  sessionTimeout: Number(args.session_ms),
  heartbeatInterval: Number(args.heartbeat_ms),
  ...(args.rebalance_ms && { rebalanceTimeout: Number(args.rebalance_ms) }),
  ...(args.metadata_ms && { metadataMaxAge: Number(args.metadata_ms) }),
  ...(args.fetch_wait_ms && { maxWaitTimeInMs: Number(args.fetch_wait_ms) }),
  ...(args.max_retry_ms && { retry: { maxRetryTime: Number(args.max_retry_ms) } }),
});
const admin = kafka.admin(); // the consumer itself has no call that reads committed offsets
let owned = [];
let memberId = null;
let polls = 0;
let records = 0;

consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
  owned = names(payload.memberAssignment);
  memberId = payload.memberId;
  emit('assigned', { partitions: owned, full: true, member_id: memberId });
});
const giveUp = (event) => {
  emit(event, { partitions: owned });
  owned = [];
};
consumer.on(consumer.events.REBALANCING, () => giveUp('revoked'));
consumer.on(consumer.events.CRASH, ({ payload }) => {
  emit('error', failure(payload.error));
  giveUp('lost');
});
consumer.on(consumer.events.FETCH, () => {
  polls += 1;
});

const member = {
  commit: (offsets) =>
    consumer.commitOffsets(offsets.map((one) => ({ ...one, offset: String(one.offset) }))),
  async fetch(wanted) {
    const topics = [...new Set(wanted.map(({ topic }) => topic))];
    const found = await admin.fetchOffsets({ groupId: args.group, topics });
    const all = found.flatMap(({ topic, partitions }) =>
      partitions.map((one) => ({ topic, ...one })),
    );
    const requested = new Set(wanted.map(name));
    return all.filter((one) => requested.has(name(one)));
  },
  status: () => ({ polls, records, owned }),
  identity: () => ({ member_id: memberId }),
  leave: () => consumer.disconnect(),
};

async function main() {
  await consumer.connect();
  await admin.connect();
  await consumer.subscribe({
    topics: args.pattern ? [new RegExp(args.pattern)] : args.topics.split(','),
    fromBeginning: properties['auto.offset.reset'] === 'earliest',
  });
  run(member, `kafkajs ${version}`);
  await consumer.run({
    autoCommit: args.auto_commit === 'true',
    async eachMessage({ topic, partition, message, heartbeat }) {
      records += 1;
      reportRecord({ topic, partition, ...message });
      const isBusy = () => existsSync(args.busy_file ?? '');
      if (!isBusy()) return;
      emit('busy', { partition: name({ topic, partition }) });
      const timer = args.busy_heartbeats && setInterval(() => heartbeat().catch(() => {}), 1000);
      while (isBusy()) await sleep(100);
      clearInterval(timer);
    },
  });
}

main().catch((error) => {
  emit('error', failure(error));
  process.exit(1);
});
