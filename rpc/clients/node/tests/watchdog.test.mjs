// The start of the watchdog. deadlines.test.mjs tests what it does afterwards.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { newWorker, startFakeNode, until, whileRunning } from './helpers.mjs';

// Sets a property for the duration of the test.
function replace(t, object, name, value) {
  const original = Object.getOwnPropertyDescriptor(object, name);
  Object.defineProperty(object, name, {
    value,
    configurable: true,
    enumerable: true,
    writable: true,
  });
  t.after(() => (original ? Object.defineProperty(object, name, original) : delete object[name]));
}

// Has the shell script run in place of node. Its descriptor 3 is the channel.
function replaceNode(t, script) {
  const directory = mkdtempSync(join(tmpdir(), 'roster-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'application');
  writeFileSync(file, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  replace(t, process, 'execPath', file);
}

test('a worker without a greeting warns, does not join, and can be stopped', async (t) => {
  const { client, heartbeats, warnings } = await startFakeNode(t);
  replaceNode(t, `echo '"ready"' >&3; exec grep -q hasLeft <&3`);
  await whileRunning(newWorker(client), () => until(() => warnings.length + heartbeats.length));
  assert.deepEqual(heartbeats, []);
  assert.match(warnings.join(), /not ready after 10 s.*application is not a plain node$/);
});

test('a greeting counts after other messages', async (t) => {
  const { client } = await startFakeNode(t);
  replaceNode(t, `echo '"ready"' >&3; exec '${process.execPath}' "$@"`);
  const worker = newWorker(client);
  await whileRunning(worker, () => until(() => worker.shards().length > 0));
});

// Expects an error, instead of work.
async function assertNoStart(t, pattern) {
  const { client } = await startFakeNode(t);
  const worker = newWorker(client, { work: () => worker.stop() });
  await assert.rejects(worker.run(), pattern);
}

test('a process that was started as a watchdog starts no worker', async (t) => {
  replace(t, process.env, 'ROSTER_LEAVE_PATH', '/');
  await assertNoStart(t, /started as a watchdog/);
});

test("Node's single executable starts no worker", async (t) => {
  const sea = await import('node:sea').catch(() => undefined);
  if (!sea) {
    t.skip('it needs Node 20.12');
    return;
  }
  replace(t, sea.default, 'isSea', () => true);
  await assertNoStart(t, /single executable/);
});

test("Bun's single executable starts no worker", async (t) => {
  replace(t, process.versions, 'bun', '1.0.0');
  replace(t, globalThis, 'Bun', { main: '/$bunfs/root/application' });
  await assertNoStart(t, /single executable/);
});

test('PID 1 warns once, also if it joins again', async (t) => {
  const node = await startFakeNode(t);
  replace(t, process, 'pid', 1);
  node.status = 410;
  const worker = newWorker(node.client);
  await whileRunning(worker, async () => {
    await until(() => node.warnings.includes('a heartbeat was rejected'));
    node.status = 200;
    await until(() => worker.shards().length > 0);
  });
  assert.equal(node.warnings.filter((line) => /PID 1.*rosterctl entrypoint/.test(line)).length, 1);
});
