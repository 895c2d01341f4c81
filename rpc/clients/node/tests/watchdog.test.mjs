// The start of the watchdog. deadlines.test.mjs tests what it does afterwards.

import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { mkdtempDisposable, open } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import sea from 'node:sea';
import { test } from 'node:test';
import { Worker as Thread } from 'node:worker_threads';
import { newWorker, start, startFakeNode, until, whileRunning } from './helpers.mjs';

const LIBRARY = createRequire(import.meta.url).resolve('roster-client');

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
  replace(t, sea, 'isSea', () => true);
  await assertNoStart(t, /single executable/);
});

test("Bun's single executable starts no worker", async (t) => {
  replace(t, process.versions, 'bun', '1.0.0');
  replace(t, globalThis, 'Bun', { main: '/$bunfs/root/application' });
  await assertNoStart(t, /single executable/);
});

test('the watchdog leaves open the CA file that Node reads', { timeout: 120000 }, async (t) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'roster-'));
  const certificates = join(directory.path, 'ca.pem');
  execFileSync('mkfifo', [certificates]);
  // While this end is open, Node's thread goes on reading the other one.
  await using writer = await open(certificates, 'r+');
  replace(t, process.env, 'NODE_EXTRA_CA_CERTS', certificates);
  const { client } = await startFakeNode(t);
  const pidFile = join(directory.path, 'pid');
  replaceNode(t, `echo $$ >'${pidFile}'; exec '${process.execPath}' "$@"`);

  const worker = newWorker(client);
  await whileRunning(worker, async () => {
    await until(() => t.signal.aborted || worker.shards().length > 0);
    const descriptors = `/proc/${Number(readFileSync(pidFile, 'utf8'))}/fd`;
    const isOpen = () => spawnSync('ls', ['-l', descriptors]).stdout.includes(certificates);
    await until(() => t.signal.aborted || isOpen());
    await writer.close();
  });
});

test("the end of a worker's thread kills no child of the process", async (t) => {
  const node = await start(t);
  const program = `
    const { parentPort, workerData } = require('node:worker_threads');
    const { Client, Worker } = require(workerData);
    const client = new Client({ nodes: ['${node.workers}'] });
    const work = () => parentPort.postMessage('working');
    new Worker({ client, group: 'crew', topics: ['bots'], work, sessionTimeoutMs: 300000 }).run();`;
  const thread = new Thread(program, { eval: true, workerData: LIBRARY });
  await once(thread, 'message');
  const child = spawn('sleep', ['600']);
  const exit = once(child, 'exit');

  await thread.terminate();
  const worker = newWorker(node.client, { group: 'crew' });
  await whileRunning(worker, () => until(() => worker.shards().length === 2));
  child.kill('SIGTERM');
  assert.deepEqual(await exit, [null, 'SIGTERM']);
});

test("a process that exits just after its worker's thread leaves no child", async (t) => {
  const node = await start(t);
  const inThread = `
    const { Client, Worker } = require(${JSON.stringify(LIBRARY)});
    const client = new Client({ nodes: ['${node.workers}'] });
    const work = () => require('node:worker_threads').parentPort.postMessage('working');
    new Worker({ client, group: 'crew', topics: ['bots'], work, sessionTimeoutMs: 300000 }).run();`;
  const program = `
    const thread = new (require('node:worker_threads').Worker)(process.argv[1], { eval: true });
    thread.once('message', async () => {
      require('node:child_process').spawn('cat', { stdio: [3, 3, 'ignore'] });
      await thread.terminate();
      setTimeout(() => process.kill(process.pid, 'SIGKILL'), 50);
    });`;
  const stdio = ['ignore', 'ignore', 'inherit', 'pipe'];
  const parent = spawn(process.execPath, ['-e', program, inThread], { stdio });
  const toChild = parent.stdio[3];
  t.after(() => toChild.destroy());
  const answer = new Promise((resolve) => {
    toChild.on('data', () => resolve('alive'));
    toChild.on('error', () => resolve('ended'));
    toChild.on('close', () => resolve('ended'));
  });
  await once(parent, 'exit');

  const worker = newWorker(node.client, { group: 'crew' });
  await whileRunning(worker, () => until(() => worker.shards().length === 2));
  toChild.write('?');
  assert.equal(await answer, 'ended');
});

// Runs a worker that starts a child and crashes. Expects that both the child and the member end.
async function assertCleanCrash(t, flags, variables) {
  const node = await start(t);
  const program = `
    const { Client, Worker } = require(process.argv[1]);
    function work() {
      require('node:child_process').spawn('cat', { stdio: [3, 3, 'ignore'] });
      process.kill(process.pid, 'SIGKILL');
    }
    const client = new Client({ nodes: ['${node.workers}'] });
    new Worker({ client, group: 'crew', topics: ['bots'], work, sessionTimeoutMs: 300000 }).run();`;
  const parent = spawn(process.execPath, [...flags, '-e', program, LIBRARY], {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
  });
  t.after(() => parent.stdio[3].destroy());
  assert.deepEqual(await once(parent, 'close'), [null, 'SIGKILL']);

  const worker = newWorker(node.client, { group: 'crew' });
  await whileRunning(worker, () => until(() => t.signal.aborted || worker.shards().length === 2));
}

test('a crash frees the shards despite NODE_DEBUG', { timeout: 120000 }, (t) =>
  assertCleanCrash(t, [], { NODE_DEBUG: 'net' }),
);

test("the watchdog works under Node's permission model", { timeout: 120000 }, async (t) => {
  const reads = [dirname(dirname(LIBRARY)), '/proc'].map((path) => `--allow-fs-read=${path}/*`);
  await assertCleanCrash(t, ['--permission', '--allow-child-process', '--allow-net', ...reads]);
});

test('a worker starts under that model without access to /proc', { timeout: 120000 }, async (t) => {
  const node = await start(t);
  const program = `
    const { Client, Worker } = require(process.argv[1]);
    const client = new Client({ nodes: ['${node.workers}'] });
    const work = () => process.kill(process.pid, 'SIGKILL');
    new Worker({ client, group: 'crew', topics: ['bots'], work, sessionTimeoutMs: 300000 }).run();`;
  const library = `--allow-fs-read=${dirname(dirname(LIBRARY))}/*`;
  const flags = ['--permission', '--allow-child-process', '--allow-net', library];
  const parent = spawn(process.execPath, [...flags, '-e', program, LIBRARY], { stdio: 'ignore' });
  assert.deepEqual(await once(parent, 'close'), [null, 'SIGKILL']);

  const worker = newWorker(node.client, { group: 'crew' });
  await whileRunning(worker, () => until(() => t.signal.aborted || worker.shards().length === 2));
});
