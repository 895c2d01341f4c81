// Counts for each bot that it owns. Start it twice with the nodes as arguments, then kill one.

import { createServer } from 'node:http';
import { Client, Worker } from 'roster-client';

async function work(shard) {
  while (shard.isMine()) {
    console.log(`${shard.name} is at ${shard.offset}`);
    shard.save(shard.offset + 1);
    await shard.sleep(1000);
  }
}

const nodes = process.argv.length > 2 ? process.argv.slice(2) : ['127.0.0.1:9095'];
const client = new Client({ nodes });
const worker = new Worker({ client, group: 'crew', topics: ['bots'], work });
if (process.env.PROBE_PORT) {
  createServer(worker.healthHandler()).listen(process.env.PROBE_PORT).unref();
}
await client.createShards('bots', ['alice', 'bob', 'carol', 'dave']);
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => worker.stop());
}
await worker.run();
