// The worker of ../handover.py that uses Roster's library for Node.js.

import { Client, Worker } from '../../../../rpc/clients/node/lib/index.js';

// Node.js creates the stream on first use, which must not fall into a handover.
const output = process.stdout;

function report(event, shard) {
  output.write(`${event} ${process.hrtime.bigint()} ${shard.ownerEpoch} ${shard.offset}\n`);
}

async function work(shard) {
  report('start', shard);
  while (shard.isMine()) {
    await shard.sleep(60_000);
  }
  shard.save(shard.offset + 1);
  report('end', shard);
}

const [node, group] = process.argv.slice(2);
const worker = new Worker({
  client: new Client({ nodes: [node] }),
  group,
  topics: ['single'],
  work,
});
process.on('SIGTERM', () => worker.stop());
await worker.run();
