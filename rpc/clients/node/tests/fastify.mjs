// Tests the plugin. It needs Fastify, so tests/integration/libraries/test_node.py runs it.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import Fastify from 'fastify';
import { Client } from 'roster-client';
import { fastifyRoster } from 'roster-client/fastify';
import {
  gate,
  idle,
  newWorker,
  serve,
  start,
  startProxy,
  until,
  whileRunning,
} from './helpers.mjs';

const ANY_PORT = { host: '127.0.0.1', port: 0 };
const PLUGIN_TIMEOUT_MS = 2000;

async function newApp(t, options) {
  const app = Fastify({ pluginTimeout: PLUGIN_TIMEOUT_MS });
  t.after(() => app.close());
  await app.register(fastifyRoster, options);
  return app;
}

test('close() drains while the routes work, and before any other hook', async (t) => {
  const { client } = await start(t);
  const worker = newWorker(client, { drainTimeoutMs: Infinity, address: 'a:80' });
  const app = await newApp(t, { workers: [worker] });
  const states = [];
  for (const hook of ['preClose', 'onClose']) {
    app.addHook(hook, async () => {
      states.push(worker.status().state);
    });
  }
  const url = await app.listen(ANY_PORT);
  await until(() => worker.shards().length > 0);

  const closing = Promise.all([app.close(), app.close()]);
  try {
    await sleep(PLUGIN_TIMEOUT_MS + 100); // Timers fire in order, so a hook has timed out by now.
    assert.equal(await (await fetch(`${url}/readyz`)).text(), 'active\n');
  } finally {
    await whileRunning(newWorker(client), () => closing);
  }
  assert.deepEqual(states, ['stopped', 'stopped']);
});

test('close() waits for the hold of a request', async (t) => {
  const { client } = await start(t);
  const worker = newWorker(client, { work: undefined });
  const app = await newApp(t, { workers: [worker] });
  const held = gate();
  app.get('/slow', () =>
    worker.hold('bots/alice', async (shard) => {
      held.open();
      await idle(shard);
      shard.save(1);
      await shard.flush();
      return (await fetch(`${url}/readyz`)).text();
    }),
  );
  const url = await app.listen(ANY_PORT);
  await until(() => worker.shards().includes('bots/alice'));

  const responding = fetch(`${url}/slow`);
  await held;
  const closing = app.close();
  assert.equal(await (await responding).text(), 'leaving\n');
  await closing;
});

test('two workers drain concurrently, and share the routes', async (t) => {
  const { client, requests } = await startProxy(t);
  const groups = ['a', 'b'];
  const workers = groups.map((group) => newWorker(client, { group, drainTimeoutMs: Infinity }));
  const app = await newApp(t, { workers, prefix: '/roster' });
  await app.listen(ANY_PORT);
  await until(() => workers.every((worker) => worker.shards().length > 0));

  const { body } = await app.inject('/roster/metrics');
  const closing = app.close();
  const isDraining = (group) =>
    requests.some(({ url, draining }) => draining && url.startsWith(`/v1/groups/${group}/`));
  await until(() => groups.every(isDraining));
  await Promise.all(
    groups.map((group) => whileRunning(newWorker(client, { group }), () => closing)),
  );

  assert.deepEqual(body.split('\n').slice(1, 4), [
    '# TYPE roster_work_ready gauge',
    'roster_work_ready{group="a"} 1',
    'roster_work_ready{group="b"} 1',
  ]);
});

test('an application that does not listen never joins', async (t) => {
  const worker = newWorker(new Client({ nodes: ['127.0.0.1:1'] }));
  const run = t.mock.method(worker, 'run');
  const app = await newApp(t, { workers: [worker] });
  assert.equal((await app.inject('/livez')).statusCode, 200);
  assert.equal((await app.inject('/readyz')).statusCode, 503);

  const taken = new URL(await serve(t, () => {}));
  const listening = app.listen({ host: taken.hostname, port: Number(taken.port) });
  await assert.rejects(listening, { code: 'EADDRINUSE' });
  assert.equal(run.mock.callCount(), 0);
});

test('a worker that fails closes the application, and ends the process', async (t) => {
  const node = await start(t);
  const program = `
    import Fastify from 'fastify';
    import { Client, Worker } from 'roster-client';
    import { fastifyRoster } from 'roster-client/fastify';

    const client = new Client({ nodes: ['${node.workers}'] });
    const options = { client, group: 'crew', topics: ['bots'], work() {} };
    const workers = [new Worker(options), new Worker({ ...options, sessionTimeoutMs: 1 })];
    const app = Fastify().register(fastifyRoster, { workers });
    app.addHook('onClose', async () => console.log(workers[0].status().state));
    await app.listen({ port: 0 });
  `;
  const running = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  await assert.rejects(running, { code: 1, stdout: 'stopped\n', stderr: /RequestError: 400/ });
});

test('the workers are required', async () => {
  const app = Fastify().register(fastifyRoster, { worker: {} });
  await assert.rejects(app.ready(), /option workers must be an array/);
});
