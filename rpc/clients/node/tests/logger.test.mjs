import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from 'roster-client';
import {
  GROUP,
  consoleInto,
  internal,
  newWorker,
  runScripted,
  serve,
  start,
  until,
  whileRunning,
} from './helpers.mjs';

const error = new Error('a timeout');

function fieldsInto(log) {
  const record = (fields, message) => log.set(message, fields);
  return { info: record, warn: record };
}

// The first heartbeat is rejected, and then the work fails.
async function runFailing(t, logger) {
  const responses = [{ status: 429, body: { message: 'too many members' } }];
  const url = await serve(t, (request, response) => {
    const shards = { 'bots/alice': { owner_epoch: 1 } };
    const granted = { status: 200, body: { version: 1, valid_ms: 300000, shards } };
    const { status, body } = responses.shift() ?? granted;
    response.writeHead(request.method === 'DELETE' ? 204 : status).end(JSON.stringify(body));
  });
  const worker = newWorker(new Client({ nodes: [url], logger }), {
    work() {
      worker.stop();
      throw error;
    },
  });
  await worker.run();
}

test('a logger gets the error and the shard as fields', async (t) => {
  const log = new Map();
  await runFailing(t, fieldsInto(log));
  const failure = log.get('the work on bots/alice failed');
  assert.deepEqual(failure, { group: GROUP, shard: 'bots/alice', err: error });
  assert.equal(log.get('a heartbeat was rejected').err.status, 429);
});

test('a console gets the message first, and the stack of the work', async (t) => {
  const log = [];
  await runFailing(t, consoleInto(log));
  assert.ok(log.includes(`group ${GROUP}: the work on bots/alice failed: ${error.stack}`));
  assert.ok(log.includes(`group ${GROUP}: a heartbeat was rejected: 429: too many members`));
});

test('a message about many shards has only the first as fields', async (t) => {
  const log = new Map();
  await runScripted(t, { count: 30, logger: fieldsInto(log) }, (_, worker) => worker.stop());
  const [, fields] = [...log].find(([message]) => message.startsWith('assigned'));
  assert.equal(fields.shards.length, 10);
  assert.equal(fields.shardCount, 30);
});

test('the errors of a warm-up and of a sync are fields', async (t) => {
  const log = new Map();
  function fail() {
    throw error;
  }
  const body = { version: 1, valid_ms: 300000, prepare: { 'bots/alice': {} } };
  const url = await serve(t, (request, response) => {
    response.writeHead(request.method === 'DELETE' ? 204 : 200).end(JSON.stringify(body));
  });
  const logger = fieldsInto(log);
  const preparing = newWorker(new Client({ nodes: [url], logger }), { prepare: fail });
  await whileRunning(preparing, () => until(() => log.has('prepare of bots/alice failed')));
  assert.deepEqual(log.get('prepare of bots/alice failed'), {
    group: GROUP,
    shard: 'bots/alice',
    err: error,
  });

  const node = await start(t);
  const syncShards = [{ topic: 'bots', list: fail }];
  const syncing = newWorker(new Client({ nodes: [node.workers], logger }), { syncShards });
  const message = 'could not sync the shards of bots';
  await whileRunning(syncing, () => until(() => log.has(message)));
  assert.deepEqual(log.get(message), { group: GROUP, topic: 'bots', err: error });
});

test('a blocked log drops and counts what exceeds its queue', async () => {
  const { LogQueue, MAX_QUEUED_LINES } = internal('log-queue.js');
  const lines = (length) => Array.from({ length }, (_, i) => `line ${i}`);
  for (const excess of [0, 1]) {
    const written = [];
    let isBlocked = true;
    const queue = new LogQueue(({ message }) => !isBlocked && written.push(message) > 0);
    for (const line of lines(MAX_QUEUED_LINES + excess)) {
      queue.info({}, line);
    }
    await queue.flush(); // It gives up.
    isBlocked = false;
    await until(() => written.length > 0);
    const notice = excess ? ['dropped 1 lines while the log was blocked'] : [];
    assert.deepEqual(written, [...lines(MAX_QUEUED_LINES), ...notice]);
  }
});

test('without a logger, a listener gets the warnings about the membership', async (t) => {
  const messages = [];
  const listener = ({ name, message }) => messages.push(`${name}: ${message}`);
  process.on('warning', listener);
  t.after(() => process.off('warning', listener));
  await runFailing(t, undefined);
  assert.match(messages.join(), /Roster: group night crew: a heartbeat was rejected/);
});
