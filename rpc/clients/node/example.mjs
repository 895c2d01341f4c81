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

const client = new Client(process.argv.length > 2 ? process.argv.slice(2) : ['127.0.0.1:9095']);
const worker = new Worker(client, 'crew', ['bots'], work);
if (process.env.PROBE_PORT) {
  createServer((request, response) => {
    const statuses = { '/livez': 200, '/readyz': worker.status().ready ? 200 : 503 };
    response.writeHead(statuses[request.url] ?? 404).end();
  })
    .listen(process.env.PROBE_PORT)
    .unref();
}
await client.createShards('bots', ['alice', 'bob', 'carol', 'dave']);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => worker.stop());
await worker.run();
