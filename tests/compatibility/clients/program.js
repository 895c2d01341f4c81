// What the JavaScript client programs share: it reads arguments and commands, and writes events
// (README.md).
'use strict';
const fs = require('fs');
const readline = require('readline');

const args = Object.fromEntries(
  process.argv
    .slice(2)
    .map((word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)]),
);
// The arguments set.NAME=VALUE as { NAME: VALUE }.
const properties = Object.fromEntries(
  Object.entries(args)
    .filter(([key]) => key.startsWith('set.'))
    .map(([key, value]) => [key.slice('set.'.length), value]),
);
// The options for Node's TLS and for SASL, each undefined if the arguments do not ask for it.
const own = args.certificate && fs.readFileSync(args.certificate);
const tls = args.ca && { ca: [fs.readFileSync(args.ca)], ...(own && { key: own, cert: own }) };
const sasl = args.mechanism && {
  mechanism: args.mechanism,
  username: args.user,
  password: args.password,
};

const emit = (event, fields = {}) =>
  process.stdout.write(JSON.stringify({ event, wall_ms: Date.now(), ...fields }) + '\n');

// "topic:partition" and back.
const name = ({ topic, partition }) => `${topic}:${partition}`;
const place = (word) => {
  const colon = word.lastIndexOf(':');
  return { topic: word.slice(0, colon), partition: Number(word.slice(colon + 1)) };
};

const reportRecord = (record) =>
  emit('read', {
    partition: name(record),
    offset: Number(record.offset),
    value: String(record.value),
  });

// An error as it is reported: Kafka's code, if the library tells it, and the text.
const failure = (error) => ({
  code: typeof error.code === 'number' ? error.code : null,
  text: `${error.name}: ${error.message}`,
});

const responses = { commit: 'committed', fetch: 'fetched', status: 'status' };

// member: { commit([{topic, partition, offset}]), fetch([{topic, partition}]) -> [{topic, partition,
// offset}], identity(), status(), leave(), failure? }
async function execute(member, line) {
  const [command, id, ...words] = line.trim().split(' ');
  if (command === 'leave') {
    await member.leave();
    emit('left');
    process.exit(0);
  }
  const result = { id: Number(id) };
  try {
    if (command === 'commit') {
      result.offsets = Object.fromEntries(
        words.map((word) => word.split('=')).map(([p, o]) => [p, Number(o)]),
      );
      await member.commit(
        Object.entries(result.offsets).map(([where, offset]) => ({ ...place(where), offset })),
      );
    } else if (command === 'fetch') {
      const found = await member.fetch(words.map(place));
      result.offsets = Object.fromEntries(found.map((one) => [name(one), Number(one.offset)]));
    } else {
      Object.assign(result, member.status());
    }
    Object.assign(result, member.identity());
  } catch (error) {
    result.error = (member.failure || failure)(error);
  }
  emit(responses[command], result);
}

// Reports the library's name and release, and carries out commands until the program is instructed to
// leave.
function run(member, library) {
  emit('ready', { library });
  readline
    .createInterface({ input: process.stdin })
    .on('line', (line) => execute(member, line))
    .on('close', () => process.exit(0));
}

module.exports = { args, properties, tls, sasl, emit, name, reportRecord, failure, run };
