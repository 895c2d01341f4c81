// The program that the conformance suite tests.

import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, Worker } from 'roster-client';

const [nodes, group, topic, sessionMs, mode] = process.argv.slice(2);

async function step(shard) {
  console.log(`${shard.id} ${shard.ownerEpoch} ${shard.offset + 1}`);
  shard.save(shard.offset + 1);
  await sleep(10);
}

async function prepare(shard) {
  const marker = `${process.env.SCENARIO}/${shard.name}.preparing`;
  writeFileSync(marker, `${shard.offset} ${shard.ownerAddress}`);
  while (existsSync(marker)) await sleep(10);
  if (shard.name === 'erin') throw new Error('this warm-up fails');
}

const discard = (shard) => writeFileSync(`${process.env.SCENARIO}/${shard.name}.discarded`, '');
const options = {
  drain: { drainMs: 300000 },
  deadline: { drainMs: 500 },
  pinned: { capacity: 0 },
  prepare: { prepare, discard, prepareMs: 300000 },
}[mode];
const worker = new Worker(new Client(nodes.split(',')), group, [topic], async (shard) => {
  while (shard.isMine() || mode === 'stubborn') {
    await step(shard);
    if (mode === 'failing' && shard.offset < 3) throw new Error('this step fails');
    if (mode === 'failing' && shard.offset === 3) return;
    if (mode === 'finish' && shard.name === '0') shard.finish();
  }
  for (let more = mode === 'slow' ? 20 : 0; more > 0; more--) await step(shard);
}, { sessionMs: Number(sessionMs), ...options });
process.on('SIGTERM', () => worker.stop());
await worker.run();
