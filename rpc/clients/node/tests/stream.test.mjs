import assert from 'node:assert/strict';
import os from 'node:os';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { FakeShard } from 'roster-client/testing';
import { SILENT, idle, newWorker, runScripted, start, until, whileRunning } from './helpers.mjs';

const ASSIGNED = { 'bots/0': { owner_epoch: 1, offset: 0, text: '', timestamp_ms: 1700 } };

function streamShard(name, ...parents) {
  return { name, parents };
}

function chain(length) {
  return Array.from({ length }, (_, i) => streamShard(`s${i + 1}`, `s${i}`));
}

function accepted(fields) {
  return { status: 200, body: { version: 1, valid_ms: 300000, shards: ASSIGNED, ...fields } };
}

function checkCursors(shard) {
  assert.deepEqual([shard.cursor, shard.startTimestampMs], [undefined, 1700]);
  for (const cursor of ['', undefined, 7]) {
    assert.throws(() => shard.saveCursor(cursor), /cursor must/);
  }
  assert.throws(() => shard.saveCursor('a', 1800), /options must/);
  assert.throws(() => shard.saveCursor('x'.repeat(4097)), RangeError);

  shard.saveCursor('x'.repeat(4096));
  shard.saveCursor('b', { timestampMs: 1800 });
  assert.deepEqual([shard.offset, shard.cursor, shard.timestampMs], [2, 'b', 1800]);
  assert.equal(shard.startTimestampMs, undefined);
}

test('a cursor raises the offset and replaces the start time', async (t) => {
  checkCursors(new FakeShard({ timestampMs: 1700 }));
  await runScripted(t, { respond: () => accepted() }, (shard, worker) => {
    checkCursors(shard);
    worker.stop();
  });
});

test('a time lag is whole milliseconds, and not negative', () => {
  const shard = new FakeShard();
  shard.reportTimeLag(68000.4);
  assert.equal(shard.timeLagMs, 68000);
  shard.reportTimeLag(-1);
  assert.equal(shard.timeLagMs, 0);
  for (const ms of [undefined, null, NaN, Infinity, '1', 1n]) {
    assert.throws(() => shard.reportTimeLag(ms), /time lag must/);
  }
});

test('rejected finishes count as consecutive failures', async (t) => {
  const reports = [];
  const respond = ({ finished, failures }) => {
    reports.push(...Object.values(failures));
    return accepted({ rejected: finished['bots/0'] && { 'bots/0': 'no space' } });
  };
  const calls = [];
  await runScripted(t, { respond, logger: SILENT }, (shard, worker) => {
    calls.push(performance.now());
    return calls.length <= 2 ? shard.finish() : worker.stop();
  });
  assert.ok(calls[2] - calls[1] > 1900, 'the back-off doubles');
  const second = reports.find(({ count }) => count !== 1);
  assert.equal(second?.count, 2);
  assert.match(second.last_error, /finish of bots.0 was rejected: no space/);
});

test('the fake shard ignores a finish after the stop', (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const [early, late] = [new FakeShard(), new FakeShard()];
  early.finish();
  for (const shard of [early, late]) {
    shard.revoke();
    shard.finish();
  }
  assert.deepEqual([early.finished, late.finished], [true, false]);
  assert.equal(warn.mock.callCount(), 1);
});

test('a finish before the stop stands', async (t) => {
  let isSent = false;
  const respond = ({ finished }) => {
    isSent ||= 'bots/0' in finished;
    return accepted(isSent ? { shards: {} } : {});
  };
  await runScripted(t, { respond }, (shard, worker) => {
    shard.finish();
    worker.stop();
    shard.finish();
  });
  assert.ok(isSent);
});

test('a renewal that overtakes the timer does not undo a pause', async (t) => {
  let heartbeats = 0;
  let isSent = false;
  const respond = ({ finished, leaving }) => {
    isSent ||= 'bots/0' in finished;
    if (++heartbeats === 2) {
      // As after a suspend: the clock is past the pause, but the timer has not fired.
      const uptime = os.uptime;
      t.mock.method(os, 'uptime', () => uptime() + 250);
    }
    return accepted({
      valid_ms: heartbeats === 1 ? 300000 : 900000,
      ...(leaving && { shards: {} }),
    });
  };
  await runScripted(t, { respond, logger: SILENT }, async (shard, worker) => {
    await until(() => heartbeats > 2);
    shard.finish();
    worker.stop();
  });
  assert.ok(!isSent);
});

test('sync sends a listing without its absent parents', async (t) => {
  const { client } = await start(t);
  await client.syncShards('orders', () => [
    streamShard('both', 'a', undefined),
    streamShard('a', null, ''),
    streamShard('b'),
    streamShard('both', 'b'),
  ]);
  const { shards } = await client.call('GET', '/v1/topics/orders/shards');
  assert.equal(shards.find(({ name }) => name === 'both').parents.length, 2);
});

test('sync changes nothing for a bad listing', async (t) => {
  const { client } = await start(t);
  const syncTo = (...list) => client.syncShards('bots', () => list);
  await assert.rejects(syncTo(streamShard('a', 'b'), streamShard('b', 'a')), { status: 400 });
  await assert.rejects(syncTo('a', streamShard('b')), /only names/);
  await assert.rejects(syncTo({ name: 'a' }), /only names/);
  await assert.rejects(syncTo(streamShard('a', 0)), /must be strings/);
  assert.deepEqual(await client.listShards('bots'), ['alice', 'bob']);
});

test('a worker reads a chain in order, and keeps no finished shard', async (t) => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc');
  const { client } = await start(t);
  const { created } = await client.syncShards('orders', () => chain(10));
  const started = [];
  const finished = [];
  const worker = newWorker(client, {
    topics: ['orders'],
    async work(shard) {
      started.push(shard.name);
      shard.reportTimeLag(0);
      shard.saveCursor('last');
      await shard.flush();
      if (shard.name === created.at(-1)) {
        await idle(shard);
      } else {
        finished.push(new WeakRef(shard));
        shard.finish();
      }
    },
  });
  await whileRunning(worker, async () => {
    await until(() => started.length >= created.length);
    assert.deepEqual(started, created);
    await until(() => {
      collectGarbage();
      return finished.every((reference) => reference.deref() === undefined);
    });
  });
});
