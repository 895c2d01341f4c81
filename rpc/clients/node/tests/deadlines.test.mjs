import assert from 'node:assert/strict';
import childProcess from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { gate, mockClock, newWorker, startFakeNode, until, whileRunning } from './helpers.mjs';

const ALICE = 'bots/alice';
const BOB = 'bots/bob';
const BOTH = { [ALICE]: { owner_epoch: 1 }, [BOB]: { owner_epoch: 1 } };

// Returns an array that gets an entry { child, messages } for each watchdog that is started.
function spyOnWatchdogs(t) {
  const watchdogs = [];
  const { spawn } = childProcess.ChildProcess.prototype;
  t.mock.method(childProcess.ChildProcess.prototype, 'spawn', function (options) {
    const result = spawn.call(this, options);
    const { send } = this;
    const messages = [];
    this.send = (message, callback) => {
      messages.push(message);
      return send.call(this, message, callback);
    };
    watchdogs.push({ child: this, messages });
    return result;
  });
  return watchdogs;
}

// Runs a worker on bots/alice and bots/bob, whose work ignores requests to stop until the action
// has ended. The action gets the node, the worker and the messages to its watchdog.
async function withHungWork(t, options, action) {
  const watchdogs = spyOnWatchdogs(t);
  const node = await startFakeNode(t);
  node.body = { shards: BOTH };
  const resumed = gate();
  const worker = newWorker(node.client, { work: () => resumed, ...options });
  await whileRunning(worker, async () => {
    try {
      await node.roundTrip();
      await action({ node, worker, ...watchdogs[0] });
    } finally {
      node.body = { shards: {} };
      resumed.open();
    }
  });
}

// Resolves to whether the deadline in the messages moves with the next responses.
async function isRenewed(node, messages) {
  await node.roundTrip();
  const { killAt } = messages.at(-1);
  // The clock has steps of 10 ms.
  await node.roundTrip();
  await node.roundTrip();
  return messages.at(-1).killAt > killAt;
}

for (const [change, body] of Object.entries({
  'is gone': { shards: { [BOB]: BOTH[BOB] } },
  'has a new epoch': { shards: { ...BOTH, [ALICE]: { owner_epoch: 2 } } },
  'is to be released under a new epoch': { shards: { [BOB]: BOTH[BOB] }, release: { [ALICE]: 2 } },
})) {
  test(`a new lease does not cover the work on a shard that ${change}`, async (t) => {
    await withHungWork(t, {}, async ({ node, worker, messages }) => {
      assert.equal(messages.at(-1).shards, `${ALICE}, ${BOB}`);
      node.body = body;
      assert.equal(await isRenewed(node, messages), false);
      assert.equal(messages.at(-1).shards, ALICE);
      assert.equal(worker.status().startCount, 2);
    });
  });
}

test('a new lease covers a shard that is to be released', async (t) => {
  await withHungWork(t, {}, async ({ node, messages }) => {
    node.body = { shards: {}, release: { [ALICE]: 1, [BOB]: 1 } };
    assert.equal(await isRenewed(node, messages), true);
  });
});

test('a new lease covers the shards that a leaving worker keeps for its restart', async (t) => {
  await withHungWork(t, { restartTimeoutMs: 1000 }, async ({ node, worker, messages }) => {
    worker.stop();
    assert.equal(await isRenewed(node, messages), true);
  });
});

test('such a worker gives its lease up after the release timeout', async (t) => {
  const expired = gate();
  const options = { restartTimeoutMs: 1000, releaseTimeoutMs: 200, onLeaseExpired: expired.open };
  await withHungWork(t, options, async ({ node, worker }) => {
    node.body.valid_ms = 2000;
    await node.roundTrip();
    worker.stop();
    assert.deepEqual(await expired, [ALICE, BOB]);
    assert.match(node.warnings.join(), /release timeout of 0.2 s.*no more heartbeats/);
  });
});

test('onLeaseExpired gets each shard once, at the end of its own lease', async (t) => {
  const skip = mockClock(t);
  const calls = [];
  await withHungWork(t, { onLeaseExpired: (ids) => calls.push(ids) }, async ({ node }) => {
    node.body = { shards: { [BOB]: BOTH[BOB] }, valid_ms: 900000 };
    await node.roundTrip();
    skip(301); // Timers do not notice a suspend.
    await until(() => calls.length > 0);
    await node.roundTrip();
    assert.deepEqual(calls, [[ALICE]]);

    node.status = 503;
    await node.roundTrip();
    skip(901);
    await until(() => calls.length > 1);
    assert.deepEqual(calls, [[ALICE], [BOB]]);
  });
});

test('onLeaseExpired learns of a hold that has blocked the event loop', async (t) => {
  const skip = mockClock(t);
  const calls = [];
  const options = { work: undefined, onLeaseExpired: (ids) => calls.push(ids) };
  await withHungWork(t, options, async ({ worker }) => {
    await worker.hold(ALICE, () => skip(301));
    assert.deepEqual(calls, [[ALICE]]);
  });
});

test('holds write to the watchdog only if its deadline changes', async (t) => {
  await withHungWork(t, { work: undefined }, async ({ worker, messages }) => {
    assert.ok(messages.every(({ killAt }) => killAt === null));
    await worker.hold(ALICE, async () => {
      assert.notEqual(messages.at(-1).killAt, null);
      const count = messages.length;
      await worker.hold(ALICE, () => {});
      await worker.hold(BOB, () => {});
      assert.equal(messages.length, count);
    });
    assert.equal(messages.at(-1).killAt, null);
  });
});

test('a hold does not begin while its deadline is queued behind a full channel', async (t) => {
  await withHungWork(t, { work: undefined }, async ({ node, worker, child }) => {
    const limit = 100000; // The channel has room for far fewer messages.
    let granted = 0;
    let isEnough = false;
    child.kill('SIGSTOP');
    const holding = (async () => {
      while (!isEnough && granted < limit) {
        await worker.hold(ALICE, () => granted++);
      }
    })();
    await node.roundTrip(); // The loop does not yield to I/O until a hold has to wait.
    isEnough = true;
    child.kill('SIGCONT');
    await holding;
    assert.ok(granted < limit);
  });
});

test('a worker rejoins only after its holds have ended, and keeps their deadline', async (t) => {
  await withHungWork(t, { work: undefined }, async ({ node, worker, messages }) => {
    await worker.hold(ALICE, async () => {
      node.body.valid_ms = 30000;
      await node.roundTrip();
      node.status = 410;
      await until(() => node.warnings.some((warning) => /will be killed/.test(warning)));
      assert.notEqual(messages.at(-1).killAt, null);
      assert.ok(messages.every(({ hasLeft }) => !hasLeft));
      node.status = 200;
    });
    await until(() => worker.shards().includes(ALICE));
  });
});

test('a hold that blocks the event loop is killed, though another worker is idle', async (t) => {
  const node = await startFakeNode(t);
  node.body.valid_ms = 1000;
  const program = `
    import { setTimeout as sleep } from 'node:timers/promises';
    import { Client, Worker } from 'roster-client';

    const client = new Client({ nodes: ['${node.url}'] });
    const [a, b] = ['a', 'b'].map((group) => new Worker({ client, group, topics: ['bots'] }));
    a.run();
    b.run();
    const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    for (;;) {
      await Promise.allSettled([
        a.hold('${ALICE}', () => b.hold('${ALICE}', () => {}).then(block)),
        sleep(10),
      ]);
    }
  `;
  const child = childProcess.spawn(process.execPath, ['--input-type=module', '-e', program]);
  t.after(() => child.kill('SIGKILL'));
  const [log, [, signal]] = await Promise.all([text(child.stderr), once(child, 'exit')]);
  assert.equal(signal, 'SIGKILL');
  assert.match(log, /killed the worker.*bots\/alice.*blocked event loop.*sessionTimeoutMs/);
});
