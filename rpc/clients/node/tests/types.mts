// The compiler finds the types of the installed package.

import { Shard, Throwaway, Worker } from 'roster-client';

const { client } = await Throwaway.start();
for await (const owners of client.watch('crew')) console.log(owners['bots/alice'].owner_epoch);
await new Worker(client, 'crew', ['bots'], async (shard: Shard) => {
  // @ts-expect-error An offset is a number.
  shard.save(shard.text);
}, { sessionMs: 2000 }).run();
