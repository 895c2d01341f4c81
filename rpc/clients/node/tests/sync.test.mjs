import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinByHand, newWorker, start, startProxy, until, whileRunning } from './helpers.mjs';

test('sync does not apply a stale list', async (t) => {
  const { client } = await start(t);
  const lists = [['bob'], ['alice', 'bob', 'eve']];
  const result = await client.syncShards('bots', async () => {
    await client.createShards('bots', ['eve']); // Another process overtakes the first call.
    return lists.shift();
  });
  assert.deepEqual(result.unlisted, []);
  assert.deepEqual(await client.listShards('bots'), ['alice', 'bob', 'eve']);
});

test('sync gives up after five conflicts', async (t) => {
  const { client } = await start(t);
  let calls = 0;
  const syncing = client.syncShards('bots', async () => {
    calls++;
    await client.createShards('bots', [`s${calls}`]);
    return ['bob'];
  });
  await assert.rejects(syncing, { name: 'SyncConflictError' });
  assert.equal(calls, 5);
});

test('sync changes nothing for a bad list', async (t) => {
  const { client } = await start(t);
  const syncTo = (names) => client.syncShards('bots', () => names);
  await assert.rejects(
    client.syncShards('bots', () => assert.fail('no database')),
    /no database/,
  );
  await assert.rejects(syncTo([]), { status: 400, message: /empty/ });
  await assert.rejects(syncTo(['in/valid']), { status: 400 });
  for (const names of [undefined, 'bob', [1]]) {
    await assert.rejects(syncTo(names), TypeError);
  }
  assert.deepEqual(await client.listShards('bots'), ['alice', 'bob']);
});

test('sync defers a shard that is being deleted', async (t) => {
  const { client } = await start(t);
  await joinByHand(client);
  await client.deleteShards('bots', ['alice']);
  const result = await client.syncShards('bots', () => ['alice', 'eve']);
  assert.deepEqual(result.deferred, ['alice']);
});

test('a worker syncs again after an error, and stops although its list hangs', async (t) => {
  const { client } = await start(t);
  const lists = [[], ['eve'], new Promise(() => {})];
  const worker = newWorker(client, {
    topics: ['new'],
    syncShards: [{ topic: 'new', list: () => lists.shift(), intervalMs: 10 }],
  });
  await whileRunning(worker, () =>
    until(() => worker.shards().includes('new/eve') && lists.length === 0),
  );
});

test('sync reports and logs its changes', async (t) => {
  const { client, log } = await startProxy(t);
  await client.syncShards('bots', () => ['bob']);
  assert.deepEqual(await client.syncShards('bots', () => ['alice', 'eve', 'no name']), {
    created: ['eve'],
    relisted: ['alice'],
    unlisted: ['bob'],
    deferred: [],
    invalid: ['no name'],
  });
  assert.deepEqual(await client.listShards('bots'), ['alice', 'eve']);
  assert.deepEqual(log.slice(1), [
    'created shards of bots: eve',
    'relisted shards of bots: alice',
    'unlisted shards of bots: bob',
    'skipped invalid shard names for bots: "no name"',
  ]);
});

test('a name that is null or not Unicode is only invalid', async (t) => {
  const { client } = await startProxy(t);
  const { created, invalid } = await client.syncShards('bots', () => ['eve', 'a\udce9', null]);
  assert.deepEqual([created, invalid], [['eve'], ['a\ufffd', '']]);
});

test('a worker does not warn before its first sync', async (t) => {
  const { client, log } = await startProxy(t);
  const list = async () => {
    await until(() => log.length > 0);
    return ['eve'];
  };
  const worker = newWorker(client, { topics: ['new'], syncShards: [{ topic: 'new', list }] });
  await whileRunning(worker, () => until(() => worker.shards().includes('new/eve')));
  assert.doesNotMatch(log.join(), /rejected/);
});

test('a failed sync is retried before the interval', async (t) => {
  const { client } = await start(t);
  const lists = [[], ['eve']];
  const worker = newWorker(client, {
    topics: ['new'],
    syncShards: [{ topic: 'new', list: () => lists.shift(), intervalMs: 86400000 }],
  });
  await whileRunning(worker, () => until(() => worker.shards().includes('new/eve')));
});
