// A worker that is a container's first process. The conformance suite has the ordinary cases.

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { test } from 'node:test';
import { startFakeNode } from './helpers.mjs';

const LIBRARY = createRequire(import.meta.url).resolve('roster-client');
const UNSHARE = ['--map-root-user', '--pid', '--fork', '--kill-child', '--mount-proc'];
const TRAP_SIGNALS = ['SIGTRAP', 'SIGILL']; // It depends on the processor.
const hasNamespaces = spawnSync('unshare', [...UNSHARE, 'true']).status === 0;
const options = { skip: !hasNamespaces && 'it needs user namespaces', timeout: 60000 };

// `block()` never returns. `run()` starts a worker, and reports the start of its work.
const PRELUDE = `
  const { execFileSync } = require('node:child_process');
  const fs = require('node:fs');
  const threads = require('node:worker_threads');
  const { Client, Worker } = require(${JSON.stringify(LIBRARY)});
  const block = () => execFileSync('sleep', ['3600'], { stdio: 'inherit' });
  function run(work, more) {
    const client = new Client({ nodes: [process.env.NODE_URL] });
    const report = (shard) => work(shard, fs.writeSync(1, 'working as PID ' + process.pid));
    return new Worker({ client, group: 'crew', topics: ['bots'], work: report, ...more }).run();
  }`;

async function spawnAsPid1(t, program, setUp = '') {
  const node = await startFakeNode(t);
  node.body.valid_ms = 3000;
  const folder = mkdtempSync(join(tmpdir(), 'roster-'));
  writeFileSync(join(folder, 'program.cjs'), PRELUDE + program);
  const command = ['sh', '-c', `ulimit -Sc 0; ${setUp} exec "$0" program.cjs`, process.execPath];
  const child = spawn('unshare', [...UNSHARE, ...command], {
    cwd: folder,
    env: { ...process.env, NODE_URL: node.url },
  });
  t.after(() => {
    child.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  });
  return { child, exit: once(child, 'exit'), folder, node };
}

// Resolves when the program's work has begun. Its lease then gets no renewal.
async function startAsPid1(t, program, setUp) {
  const worker = await spawnAsPid1(t, program, setUp);
  const { stdout } = worker.child;
  const [report = 'no work'] = await Promise.race([once(stdout, 'data'), once(stdout, 'end')]);
  assert.match(String(report), /^working as PID 1(?!\d)/);
  worker.node.status = 503;
  return worker;
}

// A worker that fails for another reason has an exit status. `unshare` passes on the signal.
async function assertAborts(exit) {
  const [status, signal] = await exit;
  assert.ok(TRAP_SIGNALS.includes(signal), `it has ended with ${signal ?? status}, not by a trap`);
}

for (const [situation, program] of Object.entries({
  'in a busy loop': 'run(() => { for (;;); });',
  'in execFileSync': 'run(block);',
  'in a thread, beside a blocked main thread': `
    if (threads.isMainThread) {
      new threads.Worker(__filename);
      block();
    } else {
      run(() => new Promise(() => setInterval(() => {}, 10)));
    }`,
  // An exit would wait for that thread.
  'that waits for a blocked thread': `
    if (threads.isMainThread) {
      run(() => new Promise(() => new threads.Worker(__filename)));
    } else {
      require('node:crypto').pbkdf2Sync('', '', 2 ** 31 - 1, 1024, 'sha512');
    }`,
})) {
  test(`PID 1 ends with the lease of work ${situation}`, options, async (t) => {
    const { child, exit } = await startAsPid1(t, program);
    const log = await text(child.stderr);
    await assertAborts(exit);
    assert.doesNotMatch(log, /Check failed|Error:/);
  });
}

test('PID 1 ends although nobody reads its log', options, async (t) => {
  const fill = "run(() => execFileSync('yes', { stdio: ['ignore', 2, 2] }));";
  const { child, exit } = await startAsPid1(t, fill);
  await assertAborts(exit);
  // Until the exit, Node reads only up to the stream's mark. The rest has waited in the pipe.
  await finished(child.stderr);
  assert.ok(child.stderr.bytesRead > child.stderr.readableHighWaterMark, 'the work fills the log');
});

test("the core file of PID 1 has none of the application's memory", options, async (t) => {
  const program = "globalThis.secret = Buffer.alloc(2 ** 20, 'tiger'); run(block);";
  const { exit, folder } = await startAsPid1(t, program, 'ulimit -Sc 1000000;');
  await assertAborts(exit);
  const cores = readdirSync(folder).filter((name) => name.startsWith('core'));
  if (cores.length === 0) {
    t.skip('this machine writes no core files here');
  }
  for (const core of cores) {
    assert.ok(!readFileSync(join(folder, core)).includes('tigertiger'));
  }
});

test('onLeaseExpired replaces the abort of PID 1', options, async (t) => {
  const program = `
    const onLeaseExpired = () => setTimeout(() => process.exit(7), 500);
    run(() => new Promise(() => {}), { onLeaseExpired });`;
  const { exit } = await startAsPid1(t, program);
  assert.equal((await exit)[0], 7);
});

test("the application's contexts do not get V8's hook", options, async (t) => {
  const program = `
    const type = () => require('node:vm').runInNewContext('typeof triggerCheckFalse');
    run(() => process.exit(type() === 'undefined' ? 7 : 8));`;
  const { exit } = await startAsPid1(t, program);
  assert.equal((await exit)[0], 7);
});

test('PID 1 does not join if it cannot start a thread', options, async (t) => {
  const { child, node } = await spawnAsPid1(
    t,
    'run(block);',
    `echo "require('node:worker_threads').Worker = null" >no-threads.cjs;
     export NODE_OPTIONS='-r ./no-threads.cjs'; echo;`,
  );
  assert.match(await text(child.stderr), /PID 1.*--init.*rosterctl entrypoint/);
  assert.deepEqual(node.heartbeats, []);
});
