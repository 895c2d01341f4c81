import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { Client, NotOwnerError, shardFor } from 'roster-client';
import {
  GROUP,
  joinByHand,
  newWorker,
  serve,
  start,
  startProxy,
  whileRunning,
} from './helpers.mjs';

// The package does not export its transport.
const require = createRequire(import.meta.url);
const TRANSPORT = join(dirname(require.resolve('roster-client')), 'transport.js');

async function next(watch, isWanted = () => true) {
  for (;;) {
    const { value } = await watch.next();
    if (isWanted(value)) {
      return value;
    }
  }
}

test('owners are looked up and watched', async (t) => {
  const { client } = await start(t);
  const watch = client.watch(GROUP);
  assert.deepEqual(await next(watch), new Map());
  await whileRunning(newWorker(client, { address: 'here:80' }), async () => {
    const both = await next(watch, (owners) => owners.size === 2);
    assert.deepEqual(both, await next(client.watch(GROUP)));
    const owner = await client.owner(GROUP, 'bots/alice');
    assert.equal(owner.address, 'here:80');

    await client.deleteShards('bots', ['bob']);
    const rest = await next(watch, (owners) => !owners.has('bots/bob'));
    assert.deepEqual(rest, new Map([['bots/alice', owner]]));
  });
  assert.equal(await client.owner(GROUP, 'bots/alice'), undefined);
});

test('a signal ends each call', async (t) => {
  const client = new Client({ nodes: [await serve(t, () => {})] });
  const router = client.router(GROUP);
  t.after(() => router[Symbol.asyncDispose]());
  const options = { signal: AbortSignal.timeout(20) };
  const calls = [
    client.createShards('bots', ['a'], options),
    client.deleteShards('bots', ['a'], options),
    client.listShards('bots', options),
    client.syncShards('bots', assert.fail, options),
    client.owner(GROUP, 'bots/a', options),
    client.watch(GROUP, options).next(),
    client.call('GET', '/leaderz', options),
    router.call('bots/a', assert.fail, options),
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, { name: 'TimeoutError' })));
});

test('a hung token provider does not stall requests', async (t) => {
  const tokens = ['first'];
  const proxy = await startProxy(t, { token: () => tokens.pop() ?? new Promise(() => {}) });
  for (let i = 0; i < 3; i++) {
    await proxy.client.listShards('bots');
  }
  assert.equal(proxy.requests.at(-1).authorization, 'Bearer first');
});

test("a proxy's own 200 creates and lists nothing", async (t) => {
  const node = await start(t);
  const nodes = [await serve(t, (_, response) => response.end()), node.workers];
  await new Client({ nodes }).createShards('new', ['eve']);
  assert.deepEqual(await new Client({ nodes }).listShards('new'), ['eve']);
});

test('many names are created and deleted in batches', async (t) => {
  const proxy = await startProxy(t);
  proxy.override = { status: 200, body: '{"created_count": 0, "deleted_count": 0}' };
  await proxy.client.createShards('bots', Array(4001).fill('a'));
  await proxy.client.deleteShards('bots', Array(4001).fill('a'));
  const sizes = proxy.requests.map((request) => (request.create ?? request.delete).length);
  assert.deepEqual(sizes, [4000, 1, 4000, 1]);
});

test('a watch moves past the silent and the stale address of a name', async (t) => {
  const node = await start(t);
  const [, port] = node.workers.split(':');
  await serve(t, () => {}, port, '127.0.0.2');
  await serve(t, (_, response) => response.writeHead(503).end(), port, '127.0.0.3');
  t.mock.method(dns, 'lookup', async () => [2, 3, 1].map((i) => ({ address: `127.0.0.${i}` })));
  const client = new Client({ nodes: [`localhost:${port}`] });
  assert.deepEqual(await next(client.watch(GROUP)), new Map());
  assert.equal(dns.lookup.mock.callCount(), 3);
});

test('a watch follows its group to a cluster with lower versions', async (t) => {
  const older = await start(t);
  await joinByHand(older.client, 'to:80');
  const newer = await start(t);
  await joinByHand(newer.client, 'from:80');
  const watch = new Client({ nodes: [newer.workers, older.workers] }).watch(GROUP);
  assert.equal((await next(watch)).get('bots/alice').address, 'from:80');
  await newer.close();
  assert.equal((await next(watch)).get('bots/alice').address, 'to:80');
});

test('the port is 9095 unless one is named', () => {
  const { Transport } = require(TRANSPORT);
  const { nodes } = new Transport({ nodes: ['a', 'https://b/', '[::1]', 'http://[::1]:80/'] });
  assert.deepEqual(nodes, [
    'http://a:9095',
    'https://b:9095',
    'http://[::1]:9095',
    'http://[::1]:80',
  ]);
});

test('a lack of open files passes', () => {
  const program = `
    const { Transport } = require(${JSON.stringify(TRANSPORT)});
    const transport = new Transport({ nodes: ['a'], tokenFile: '/dev/null' });
    child_process.execFileSync('prlimit', ['--pid', process.pid, '--nofile=3']);
    transport.attempt('GET', '/').then((result) => fs.writeSync(1, JSON.stringify(result)));`;
  // Using up the descriptors would not do, since one of Node's threads may close one meanwhile.
  const output = execFileSync(process.execPath, ['-e', program]);
  assert.match(String(output), /"status":503,.*EMFILE/);
});

test('keys are hashed as by Kafka', () => {
  const lines = readFileSync('../conformance/shard_for.csv', 'utf8').trim().split('\n').slice(1);
  for (const line of lines) {
    const [count, partition, key] = line.split(',');
    assert.equal(shardFor('t', key, Number(count)), `t/${partition}`);
  }
  assert.throws(() => shardFor('t', 'key', 0), RangeError);
});

test('the router retries only a missing or wrong owner', async (t) => {
  const { client } = await start(t);
  const id = 'bots/alice';
  const router = client.router(GROUP);
  t.after(() => router.close());
  await assert.rejects(router.call(id, assert.fail, { timeoutMs: 0 }), NotOwnerError);

  const worker = newWorker(client);
  let calls = 0;
  function send({ ownerEpoch }) {
    calls++;
    if (calls === 1) {
      throw new NotOwnerError();
    }
    return worker.hold(id, ownerEpoch, (shard) => shard.ownerEpoch);
  }
  await whileRunning(worker, async () => {
    const epoch = await router.call(id, send, { timeoutMs: Infinity });
    await assert.rejects(
      router.call(id, () => JSON.parse('')),
      SyntaxError,
    );
    await router.close();
    await assert.rejects(router.call(id, assert.fail), NotOwnerError);

    assert.equal(epoch, (await client.owner(GROUP, id)).ownerEpoch);
  });
});

// It notes each request as an effect. It then responds, redirects to an address that refuses
// connections, or closes the connection as in a crash.
async function startCallee(t) {
  const effects = [];
  const callee = createServer((request, response) => {
    effects.push(request.url);
    if (request.url === '/crash') {
      request.socket.destroy();
    } else {
      response.writeHead(request.url === '/redirect' ? 303 : 200, { location: refusing }).end();
    }
  });
  const gone = createServer();
  await Promise.all([callee, gone].map((each) => once(each.listen(0, '127.0.0.1'), 'listening')));
  const [url, refusing] = [callee, gone].map((each) => `http://127.0.0.1:${each.address().port}`);
  gone.close();
  t.after(() => callee.close());
  return { url, refusing, effects };
}

test('a refusal after a redirect is not retried', async (t) => {
  const { client } = await start(t);
  await joinByHand(client, 'here:80');
  await using router = client.router(GROUP);
  const { url, effects } = await startCallee(t);
  function send() {
    assert.deepEqual(effects, [], 'the call is repeated');
    return fetch(`${url}/redirect`, { method: 'POST' });
  }
  await assert.rejects(
    router.call('bots/alice', send, { timeoutMs: Infinity }),
    (error) => error.cause?.code === 'ECONNREFUSED',
  );
});

test('the documented client has each effect once', async (t) => {
  const { client } = await start(t);
  await joinByHand(client, 'here:80');
  await using router = client.router(GROUP);
  const { url, refusing, effects } = await startCallee(t);
  function call(path) {
    const targets = [refusing, url];
    async function send() {
      try {
        return await fetch(targets.shift() + path, { method: 'POST', redirect: 'manual' });
      } catch (error) {
        throw error.cause?.syscall === 'connect' ? new NotOwnerError() : error;
      }
    }
    return router.call('bots/alice', send, { timeoutMs: Infinity });
  }
  assert.equal((await call('/')).status, 200);
  assert.equal((await call('/redirect')).status, 303);
  await assert.rejects(call('/crash'), TypeError);
  assert.deepEqual(effects, ['/', '/redirect', '/crash']);
});
