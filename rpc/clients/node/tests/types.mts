// The compiler finds the types of the installed package. This file is not run.

import { createServer } from 'node:http';
import { type Holder, type Shard, Worker, shardFor } from 'roster-client';
import { FakeShard, FakeWorker, Throwaway } from 'roster-client/testing';

async function work(shard: Shard) {
  shard.save(1, { text: 'cursor' });
  await shard.flush({ signal: AbortSignal.timeout(1000) });
  // @ts-expect-error An offset is a number.
  shard.save(shard.text);
  shard.saveCursor(shard.cursor ?? 'first', { timestampMs: shard.startTimestampMs });
  shard.reportTimeLag(0);
}

await work(new FakeShard({ revokeAfterSaves: 1 }));

async function offsetOf(holder: Holder): Promise<number> {
  // @ts-expect-error An epoch from a query must be converted.
  await holder.hold('bots/alice', '7', work);
  await holder.hold('bots/alice', work);
  return holder.hold('bots/alice', 7, async (shard) => shard.offset);
}

await offsetOf(new FakeWorker([new FakeShard({ id: 'bots/alice' })]));

await using node = await Throwaway.start();
await using router = node.client.router('crew');
const epoch: number = await router.call(shardFor('users', 'alice', 8), (owner) => owner.ownerEpoch);
for await (const owners of node.client.watch('crew')) {
  console.log(owners.get('bots/alice')?.ownerEpoch === epoch);
}

await node.client.syncShards('orders', async () => [{ name: 'b', parents: ['a', undefined] }]);
// @ts-expect-error Names and stream shards do not mix.
await node.client.syncShards('orders', () => ['a', { name: 'b', parents: [] }]);

await using worker = new Worker({
  client: node.client,
  group: 'crew',
  topics: ['bots'],
  work,
  syncShards: [{ topic: 'bots', list: async () => new Set(['alice']) }],
  prepare: (shard) => shard.ownerAddress,
});
await offsetOf(new Worker({ client: node.client, group: 'crew', topics: ['bots'] }));
createServer(worker.healthHandler());
await worker.run({ signal: AbortSignal.timeout(1000) });
