// The program that the conformance suite tests.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, NotOwnerError, Worker } from 'roster-client';

const [nodes, group, topic, sessionTimeoutMs, mode] = process.argv.slice(2);

async function step(shard) {
  console.log(`${shard.id} ${shard.ownerEpoch} ${shard.offset + 1}`);
  shard.save(shard.offset + 1);
  await sleep(10);
}

async function stepUntilStopped(shard) {
  while (shard.isMine()) {
    await step(shard);
  }
}

async function stopSlowly(shard) {
  await stepUntilStopped(shard);
  for (let more = 20; more > 0; more--) {
    await step(shard);
  }
}

async function neverStop(shard) {
  for (;;) {
    await step(shard);
  }
}

async function block(shard) {
  while (!existsSync(`${process.env.SCENARIO}/block`)) {
    await step(shard);
  }
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
}

async function runTool(shard) {
  await step(shard);
  await once(spawn(`${process.env.SCENARIO}/tool`, [shard.name], { env: {} }), 'exit');
}

async function linger(shard) {
  await stepUntilStopped(shard);
  await awaitResume();
}

function markExpired(ids) {
  for (const id of ids) {
    writeFileSync(`${process.env.SCENARIO}/${id.split('/')[1]}.expired`, '');
  }
}

async function holdRepeatedly(id, action) {
  for (;;) {
    try {
      await worker.hold(id, action);
    } catch (error) {
      if (!(error instanceof NotOwnerError)) {
        throw error;
      }
      await sleep(10, undefined, { ref: false });
    }
  }
}

async function cleanUp(shard) {
  await shard.sleep(Infinity);
  const file = `${process.env.SCENARIO}/${shard.name}.${shard.ownerEpoch}.cleaned`;
  writeFileSync(file, String(shard.offset));
}

async function hang(shard) {
  if (shard.name === 'erin') {
    await worker.hold(shard.id, shard.ownerEpoch, step);
  } else if (shard.name !== 'carol' && shard.offset === 0) {
    await step(shard);
    if (shard.name === 'dave') {
      throw new Error('this step fails');
    }
    if (shard.name === 'bob') {
      await shard.sleep(3600000);
    }
    shard.reportLag(7);
  }
  await awaitResume();
}

async function awaitResume() {
  while (!existsSync(`${process.env.SCENARIO}/resume`)) {
    await sleep(10);
  }
}

async function finishAfterStop(shard) {
  await stepUntilStopped(shard);
  writeFileSync(`${process.env.SCENARIO}/${shard.name}.stopped`, '');
  await awaitResume();
  await step(shard);
  shard.finish();
}

async function finishBeforeStop(shard) {
  await step(shard);
  shard.finish();
  writeFileSync(`${process.env.SCENARIO}/${shard.name}.stopped`, '');
  await awaitResume();
}

async function prepare(shard) {
  const marker = `${process.env.SCENARIO}/${shard.name}.preparing`;
  writeFileSync(marker, `${shard.offset} ${shard.ownerAddress}`);
  while (existsSync(marker)) {
    await sleep(10);
  }
}

function noteCall(call, shard) {
  appendFileSync(`${process.env.SCENARIO}/copies`, `${call} ${shard.name}\n`);
}

async function loadCopy(shard) {
  const isSet = (name) => existsSync(`${process.env.SCENARIO}/${name}`);
  noteCall('prepare', shard);
  if (isSet('hang')) {
    noteCall('hanging', shard);
  }
  while (isSet('hang')) {
    await sleep(10);
  }
  if (isSet('fail')) {
    throw new Error('this load fails');
  }
  noteCall('loaded', shard);
}

// For tests/integration/libraries/test_standbys.py.
async function setRequirements(client) {
  await client.createShards('other', ['made'], { requires: ['gpu'] });
  await client.syncShards('stream', () => [
    { name: 'parent', parents: [] },
    { name: 'child', parents: ['parent'], requires: ['gpu'] },
  ]);
  await client.syncShards(topic, () => [
    'plain',
    { name: 'kept', requires: undefined },
    { name: 'cleared', requires: [] },
    { name: 'acme', requires: ['gpu'] },
  ]);
}

function describeStart({ cursor, startTimestampMs }) {
  if (cursor !== undefined) {
    return `cursor ${cursor}`;
  }
  return startTimestampMs === undefined ? 'oldest' : `time ${startTimestampMs}`;
}

async function readStream(shard) {
  const prefix = `${process.env.SCENARIO}/${shard.name}`;
  writeFileSync(`${prefix}.${shard.ownerEpoch}.start`, describeStart(shard));
  shard.reportTimeLag(shard.name === 'bob' ? 0 : 68000);
  while (shard.isMine()) {
    console.log(`${shard.id} ${shard.ownerEpoch} ${shard.offset + 1}`);
    shard.saveCursor(String(shard.offset + 1).padStart(56, '0'));
    if (existsSync(`${prefix}.end`)) {
      shard.finish();
      return;
    }
    await sleep(10);
  }
}

async function noteText(shard) {
  if (shard.offset === 0) {
    await step(shard);
  }
  const text = readFileSync(`${process.env.SCENARIO}/text`, 'utf8');
  if (text !== shard.text) {
    shard.save(shard.offset, { text });
  }
}

function listStream() {
  return readFileSync(`${process.env.SCENARIO}/listing`, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split(' '))
    .map(([name, ...parents]) => ({ name, parents }));
}

async function failOnRequest(shard) {
  if (shard.name === 'carol') {
    shard.save(shard.offset);
  } else {
    await step(shard);
  }
  const request = `${process.env.SCENARIO}/${shard.name}.fail`;
  while (await shard.sleep(10)) {
    if (existsSync(request)) {
      rmSync(request);
      throw new Error('this step fails');
    }
  }
}

function scrapeOnRequest() {
  const request = `${process.env.SCENARIO}/scrape`;
  if (!existsSync(request)) {
    return;
  }
  const response = { writeHead() {}, end: (body) => writeFileSync(request, body) };
  worker.healthHandler()({ url: '/metrics' }, response);
  renameSync(request, `${process.env.SCENARIO}/metrics`);
}

const discard = (shard) => writeFileSync(`${process.env.SCENARIO}/${shard.name}.discarded`, '');
const options = {
  drain: { drainTimeoutMs: 300000 },
  deadline: { drainTimeoutMs: 500 },
  pinned: { capacity: 0 },
  prepare: { prepare, discard, prepareTimeoutMs: 300000 },
  standby: {
    prepare: loadCopy,
    discard: (shard) => noteCall('discard', shard),
    prepareTimeoutMs: 300000,
  },
  broken: { work: failOnRequest, prepare: loadCopy, prepareTimeoutMs: 300000 },
  impatient: { prepare: loadCopy, prepareTimeoutMs: 500 },
  slow: { work: stopSlowly },
  stubborn: { work: neverStop },
  blocking: { work: block },
  spawning: { work: runTool },
  reserving: { work: neverStop, name: 'one', restartTimeoutMs: 300000, releaseTimeoutMs: 500 },
  expiring: { work: linger, onLeaseExpired: markExpired },
  lingering: { work: linger },
  holding: { work: undefined },
  clinging: { work: undefined },
  serving: { work: cleanUp },
  careless: { work: finishAfterStop },
  early: { work: finishBeforeStop },
  flaky: { work: failOnRequest },
  noting: { work: noteText },
  stream: { work: readStream },
  listing: { work: readStream, syncShards: [{ topic, list: listStream, intervalMs: 100 }] },
}[mode];

async function work(shard) {
  if (mode === 'probed' && shard.name !== 'alice') {
    shard.save(shard.offset);
    if (['idle', 'aborted'].includes(shard.name)) {
      await shard.sleep(3600000);
    }
    if (['broken', 'aborted'].includes(shard.name)) {
      throw new Error('this work fails');
    }
    return;
  }
  if (mode === 'hanging') {
    await hang(shard);
  }
  while (shard.isMine()) {
    await step(shard);
    if (mode === 'failing' && shard.offset < 3) {
      throw new Error('this step fails');
    }
    if (mode === 'failing' && shard.offset === 3) {
      return;
    }
    if (mode === 'finish' && shard.name === '0') {
      shard.finish();
    }
  }
}

const client = new Client({ nodes: nodes.split(',') });
if (mode === 'requiring') {
  await setRequirements(client);
}
const worker = new Worker({
  client,
  labels: process.env.LABELS ? process.env.LABELS.split(';') : [],
  group,
  topics: [topic],
  work,
  sessionTimeoutMs: Number(sessionTimeoutMs),
  ...options,
});
if (mode === 'probed') {
  setInterval(() => {
    const folder = process.env.SCENARIO;
    if (!existsSync(`${folder}/probe`)) {
      return;
    }
    renameSync(`${folder}/probe`, `${folder}/${worker.status().ready ? 'ready' : 'unready'}`);
  }, 10).unref();
}
if (mode === 'flaky') {
  setInterval(scrapeOnRequest, 10).unref();
}
const holdAction = { holding: stopSlowly, clinging: neverStop, serving: stopSlowly }[mode];
if (holdAction) {
  for (const name of ['alice', 'bob', 'carol', 'dave']) {
    holdRepeatedly(`${topic}/${name}`, holdAction);
  }
}
process.on('SIGTERM', () => worker.stop());
await worker.run();
