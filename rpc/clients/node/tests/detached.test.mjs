// Which processes with a session of their own end with a worker.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { internal, newWorker, start, until, whileRunning } from './helpers.mjs';

const { DetachedChildren } = internal('detached-children');
const LIBRARY = createRequire(import.meta.url).resolve('roster-client');

function isAlive(pid) {
  try {
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
  } catch {
    return false;
  }
}

// Runs `body` as the work on alice, and then `end` in the same tick. The body names processes in
// `pids`. Resolves to the names of those that are alive when another worker has got the shards.
async function survivors(t, body, end = "process.kill(process.pid, 'SIGKILL')") {
  const node = await start(t);
  const program = `
    const { spawn } = require('node:child_process');
    const { once } = require('node:events');
    const { readFileSync, writeSync } = require('node:fs');
    const { Client, Worker } = require(process.argv[1]);
    const pids = {};
    const detach = () => spawn('sleep', ['600'], { detached: true, stdio: 'ignore' }).pid;
    const children = () => readFileSync('/proc/thread-self/children', 'utf8').split(' ');

    // The script prints a pid. Resolves to that when the shell has exited.
    async function leaveBehind(script) {
      const shell = spawn('sh', ['-c', script], { detached: true });
      const [[line]] = await Promise.all([once(shell.stdout, 'data'), once(shell, 'exit')]);
      return Number(line);
    }

    async function work(shard) {
      if (shard.name === 'alice') {
        ${body}
        writeSync(1, JSON.stringify(pids));
        ${end}
      }
      await shard.sleep(Infinity);
    }

    process.on('SIGHUP', () => process.emit('restarted', detach()));
    const client = new Client({ nodes: ['${node.workers}'] });
    const options = { client, group: 'crew', topics: ['bots'], sessionTimeoutMs: 300000 };
    const worker = new Worker({ ...options, work });
    worker.run().then(() => process.exit());`;
  const stdio = ['ignore', 'pipe', 'ignore'];
  const parent = spawn(process.execPath, ['-e', program, LIBRARY], { stdio });
  const pids = JSON.parse(await text(parent.stdout));
  const living = () => Object.keys(pids).filter((name) => isAlive(pids[name]));
  t.after(() => living().forEach((name) => process.kill(pids[name], 'SIGKILL')));

  if (end.includes('watchdog')) {
    await until(() => t.signal.aborted || living().length === 0); // Nobody frees the shards.
  } else {
    const worker = newWorker(node.client, { group: 'crew' });
    await whileRunning(worker, () => until(() => t.signal.aborted || worker.shards().length === 2));
  }
  return living();
}

const TIMEOUT = { timeout: 120000 };

test('a crash ends what the work has detached, and spares other sessions', TIMEOUT, async (t) => {
  const body = `
    pids.orphan = await leaveBehind('sleep 600 & echo $!');
    pids.otherGroup = await leaveBehind("bash -c 'set -m; sleep 600 & echo $!'");
    pids.daemon = await leaveBehind("setsid sh -c 'echo $$; exec sleep 600' &");
    process.kill(process.pid, 'SIGHUP');
    [pids.successor] = await once(process, 'restarted');
    pids.held = await worker.hold(shard.id, detach);
    pids.tool = detach();`;
  assert.deepEqual(await survivors(t, body), ['daemon', 'successor']);
});

test('so does a worker that loses its watchdog', TIMEOUT, async (t) => {
  const body = 'const [watchdog] = children(); pids.tool = detach();';
  assert.deepEqual(await survivors(t, body, "process.kill(Number(watchdog), 'SIGKILL')"), []);
});

test('an orderly leave ends nothing', TIMEOUT, async (t) => {
  assert.deepEqual(await survivors(t, 'pids.tool = detach();', 'worker.stop()'), ['tool']);
});

test('one later sweep forgets all sessions whose processes have ended', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const children = new DetachedChildren(() => true);
  const changes = [];
  children.watch((...change) => changes.push(change));
  children.open();
  t.after(() => children.close());

  const detached = [spawn('true', { detached: true }), spawn('true', { detached: true })];
  const env = { ...process.env, ROSTER_LEAVE_PATH: '/' };
  const others = [spawn('true'), spawn('true', { detached: true, env })];
  await Promise.all([...detached, ...others].map((each) => once(each, 'exit')));
  const all = (isOpen) => new Set(detached.map(({ pid }) => [pid, isOpen]));
  assert.deepEqual(new Set(changes.splice(0)), all(true));
  t.mock.timers.tick(5000);
  assert.deepEqual(new Set(changes), all(false));
  assert.equal(children.sessions.size, 0);
});
