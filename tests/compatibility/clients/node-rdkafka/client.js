// A member of a group by librdkafka in Node.js: node-rdkafka, or Confluent's library, which has
// kept the same programming interface. LIBRARY names the package.
'use strict';
const library = require(process.env.LIBRARY);
const { version } = require(`${process.env.LIBRARY}/package.json`);
const { args, properties, emit, name, reportRecord, failure, run } = require('../program.js');

const CALL_TIMEOUT_MS = 10000;
const POLL_MS = 100;
const { ERR__ASSIGN_PARTITIONS, ERR__REVOKE_PARTITIONS, ERR__AUTHENTICATION, ERR__SSL } =
  library.CODES.ERRORS;

const consumer = new library.KafkaConsumer(
  {
    'bootstrap.servers': args.bootstrap,
    'group.id': args.group,
    'client.id': args.client,
    'enable.auto.commit': false,
    ...(args.protocol === 'consumer'
      ? { 'group.protocol': 'consumer' }
      : {
          'session.timeout.ms': Number(args.session_ms),
          'heartbeat.interval.ms': Number(args.heartbeat_ms),
        }),
    ...(args.instance && { 'group.instance.id': args.instance }),
    ...(args.metadata_ms && { 'topic.metadata.refresh.interval.ms': Number(args.metadata_ms) }),
    ...properties,
    // the library itself takes and gives up partitions, and "rebalance" tells which
    rebalance_cb: true,
  },
  { 'auto.offset.reset': 'earliest' },
);
let polls = 0;
let records = 0;
let isLeaving = false;

const names = (partitions) => partitions.map(name).sort();

consumer.on('rebalance', (error, partitions) => {
  if (error.code === ERR__ASSIGN_PARTITIONS) {
    emit('assigned', { partitions: names(partitions) });
  } else if (error.code === ERR__REVOKE_PARTITIONS) {
    emit('revoked', { partitions: names(partitions) });
  } else {
    emit('error', failure(error));
  }
});
consumer.on('rebalance.error', (error) => emit('error', failure(error)));
// librdkafka reports lost connections only for information, and connects again.
consumer.on('event.error', (error) =>
  error.code > 0 || error.isFatal || [ERR__AUTHENTICATION, ERR__SSL].includes(error.code)
    ? emit('error', failure(error))
    : console.error(error.message),
);
consumer.on('event.log', (event) => console.error(event.message));

// consume() with a number returns the records that are there within the time set below.
function poll() {
  if (isLeaving) {
    return;
  }
  consumer.consume(100, (error, messages) => {
    polls += 1;
    if (error && error.code > 0) {
      emit('error', failure(error));
    }
    records += messages ? messages.length : 0;
    messages?.forEach(reportRecord);
    setTimeout(poll, POLL_MS);
  });
}

const member = {
  async commit(offsets) {
    consumer.commitSync(offsets);
  },
  fetch: (wanted) =>
    new Promise((resolve, reject) =>
      consumer.committed(wanted, CALL_TIMEOUT_MS, (error, found) =>
        error ? reject(error) : resolve(found.map((one) => ({ ...one, offset: one.offset ?? -1 }))),
      ),
    ),
  status: () => ({ polls, records, owned: names(consumer.assignments()) }),
  identity: () => ({}),
  leave: () =>
    new Promise((resolve) => {
      isLeaving = true;
      consumer.disconnect(() => resolve());
    }),
};

consumer.setDefaultConsumeTimeout(POLL_MS);
consumer.on('ready', () => {
  consumer.subscribe(args.pattern ? [new RegExp(args.pattern)] : args.topics.split(','));
  run(member, `${process.env.LIBRARY} ${version}, librdkafka ${library.librdkafkaVersion}`);
  poll();
});
consumer.connect({}, (error) => {
  if (error) {
    emit('error', failure(error));
    process.exit(1);
  }
});
