// No function of the application hangs in silence.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gate, newWorker, startFakeNode, startProxy, until, whileRunning } from './helpers.mjs';

const ALICE = 'bots/alice';

for (const call of ['prepare', 'discard']) {
  test(`a shard that waits for ${call} is stalled`, async (t) => {
    const node = await startFakeNode(t);
    const assigned = node.body;
    node.body = { shards: {}, prepare: { [ALICE]: { offset: 5 } } };
    const resumed = gate();
    const hangAndFail = () => resumed.then(() => assert.fail('told to stop'));
    const prepare = call === 'prepare' ? hangAndFail : () => {};
    const worker = newWorker(node.client, { prepare, discard: () => resumed });
    await whileRunning(worker, async () => {
      try {
        await node.roundTrip();
        // The offset is below that of the copy, which must thus be discarded first.
        node.body = { ...assigned, stall_threshold_ms: 1 };
        await until(() => node.heartbeats.at(-1).stalled?.[ALICE].location === call);
        await node.roundTrip();
        assert.equal(worker.status().stalledShardCount, 1);
        node.body = { shards: {} };
        worker.stop();
        await until(() => node.warnings.length > 1);
      } finally {
        resumed.open();
      }
    });
    assert.deepEqual(node.warnings, [
      `stalled for more than 1 ms: ${ALICE} (${call})`,
      `the worker cannot stop or rejoin until prepare or discard returns for ${ALICE}`,
    ]);
  });
}

test('a hung sync or callback is logged, but not in a flood', async (t) => {
  const { client, log } = await startProxy(t);
  const { setInterval } = globalThis;
  t.mock.method(globalThis, 'setInterval', (tick, ms) => setInterval(tick, ms === 60000 ? 20 : ms));
  const resumed = gate();
  const syncShards = [{ topic: 'new', list: () => resumed }];
  const worker = newWorker(client, { syncShards, onAssigned: () => resumed });
  const count = (subject) => log.filter((line) => line.includes(`${subject} has not`)).length;
  const counts = () => ['the sync of new', 'the callback onAssigned'].map(count);
  await whileRunning(worker, async () => {
    await until(() => !counts().includes(0));
    assert.deepEqual(counts(), [1, 1]);
    assert.match(worker.status().lastError.message, /has not returned/);
    const now = performance.now.bind(performance);
    t.mock.method(performance, 'now', () => now() + 60000);
    await until(() => counts().every((each) => each === 2));
  });
});
