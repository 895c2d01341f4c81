import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from 'roster-client';
import {
  SILENT,
  flushOften,
  idle,
  mockClock,
  newWorker,
  runScripted,
  serve,
  startProxy,
  until,
  whileRunning,
} from './helpers.mjs';

// The work fails once, and then after `secondCall`. Resolves to the count that is then reported.
async function countAfter(t, secondCall) {
  const skip = mockClock(t);
  const proxy = await startProxy(t);
  let calls = 0;
  const worker = newWorker(proxy.client, {
    async work(shard) {
      if (shard.name === 'bob') {
        return flushOften(shard);
      }
      calls++;
      if (calls === 1) {
        shard.save(10);
      } else {
        await secondCall(shard, skip, worker);
      }
      throw new Error(`call ${calls}`);
    },
  });
  const report = () =>
    proxy.requests
      .map(({ failures }) => failures?.['bots/alice'])
      .find((failure) => failure?.last_error === 'Error: call 2');
  await whileRunning(worker, () => until(report));
  return report().count;
}

test('progress for five seconds ends a run of failures', async (t) => {
  const failing = [];
  const count = await countAfter(t, (shard, skip, worker) => {
    failing.push(worker.status().failingShardCount);
    shard.save(11);
    skip(5.1);
    failing.push(worker.status().failingShardCount);
  });
  assert.equal(count, 1);
  assert.deepEqual(failing, [1, 0]);
});

test('work that saves and fails at once keeps failing', async (t) => {
  assert.equal(await countAfter(t, (shard) => shard.save(11)), 2);
});

test('a return to the first offset of a call is no progress', async (t) => {
  const count = await countAfter(t, (shard, skip) => {
    shard.save(9);
    shard.save(10);
    skip(5.1);
  });
  assert.equal(count, 2);
});

test('the counters outlast a membership', async (t) => {
  let heartbeats = 0;
  const respond = () => (++heartbeats === 3 ? { status: 410, body: {} } : undefined);
  let calls = 0;
  let status;
  let accepted;
  await runScripted(t, { respond, logger: SILENT }, async (shard, worker) => {
    if (++calls === 1) {
      await idle(shard);
    } else {
      status = worker.status();
      accepted = heartbeats - 1;
      worker.stop();
    }
  });
  assert.equal(status.startCount, 2);
  assert.equal(status.heartbeatCount, accepted);
  assert.equal(status.requestFailureCount, 1);
  assert.equal(status.contactLossCount, 0);
});

test('a lease that is renewed too late is one loss of contact', async (t) => {
  const skip = mockClock(t);
  const seen = [];
  await runScripted(t, {}, async (shard, worker) => {
    if (seen.length === 0) {
      skip(250);
    } else {
      await shard.flush(); // A long poll that this abandons is no failure.
      worker.stop();
    }
    const { leaseValid, contactLossCount, requestFailureCount } = worker.status();
    seen.push({ leaseValid, contactLossCount, requestFailureCount });
  });
  assert.deepEqual(seen, [
    { leaseValid: false, contactLossCount: 0, requestFailureCount: 0 },
    { leaseValid: true, contactLossCount: 1, requestFailureCount: 0 },
  ]);
});

test('stalled work is counted until its next call', async (t) => {
  const shards = { 'bots/0': { owner_epoch: 1 } };
  const body = { version: 1, valid_ms: 300000, stall_threshold_ms: 60000, shards };
  const stalled = [];
  const respond = () => ({ status: 200, body });
  await runScripted(t, { respond, logger: SILENT }, (shard, worker) => {
    shard.isMine();
    const later = performance.now() + 61000;
    t.mock.method(performance, 'now', () => later);
    stalled.push(worker.status().stalledShardCount);
    shard.isMine();
    stalled.push(worker.status().stalledShardCount);
    worker.stop();
  });
  assert.deepEqual(stalled, [1, 0]);
});

test('/metrics escapes the group', async (t) => {
  const worker = newWorker(new Client({ nodes: ['a'] }), { group: 'a"b\\c\nd' });
  const response = await fetch(`${await serve(t, worker.healthHandler())}/metrics`);
  assert.match(response.headers.get('content-type'), /^text\/plain; version=0\.0\.4/);
  assert.deepEqual((await response.text()).split('\n').slice(0, 3), [
    '# HELP roster_work_ready 1 if /readyz succeeds.',
    '# TYPE roster_work_ready gauge',
    String.raw`roster_work_ready{group="a\"b\\c\nd"} 0`,
  ]);
});
