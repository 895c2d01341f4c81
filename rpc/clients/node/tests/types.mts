// The compiler finds the types of the installed package.

import { Shard, Throwaway, Worker, shardFor } from 'roster-client';

const { client } = await Throwaway.start();
for await (const owners of client.watch('crew')) console.log(owners['bots/alice'].owner_epoch);
const epoch: number = await client.router('crew')
  .call(shardFor('users', 'alice', 8), async (owner) => owner.owner_epoch);
await new Worker(client, 'crew', ['bots'], async (shard: Shard) => {
  shard.reportLag(0);
  // @ts-expect-error An offset is a number.
  shard.save(shard.text);
}, { sessionMs: 2000, drainMs: 50000, prepare: (shard) => shard.ownerAddress }).run();
