// Counts for each bot that it owns. Start it twice with the nodes as arguments, then kill one.

import { Client, Worker } from 'roster-client';

async function work(shard) {
  while (shard.isMine()) {
    console.log(`${shard.name} is at ${shard.offset}`);
    shard.save(shard.offset + 1);
    await shard.sleep(1000);
  }
}

const client = new Client(process.argv.length > 2 ? process.argv.slice(2) : ['127.0.0.1:9095']);
await client.createShards('bots', ['alice', 'bob', 'carol', 'dave']);
const worker = new Worker(client, 'crew', ['bots'], work);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => worker.stop());
await worker.run();
