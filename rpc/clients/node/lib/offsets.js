'use strict';
// The shards whose saved offsets are not yet acknowledged, the longest waiting first.

const MAX_BATCH_BYTES = 512 * 1024; // half of the default limit of a request

exports.OffsetQueue = class OffsetQueue extends Set {
  // Returns the `offsets` of one heartbeat, and in `seqs` which save of each shard they are.
  batch() {
    const offsets = {},
      seqs = new Map();
    let bytes = 0;
    for (const shard of this) {
      bytes += Buffer.byteLength(JSON.stringify([shard.id, shard.saved]));
      if (bytes > MAX_BATCH_BYTES && seqs.size > 0) break;
      offsets[shard.id] = shard.saved;
      seqs.set(shard, shard.savedSeq);
    }
    return { offsets, seqs, isPartial: seqs.size < this.size };
  }

  // Removes a delivered batch. A shard that has saved again goes to the end.
  remove({ seqs }) {
    for (const [shard, seq] of seqs) {
      this.delete(shard);
      if (shard.savedSeq > seq) this.add(shard);
    }
  }

  // Removes a batch that got 200, and records the outcome for flush().
  acknowledge(batch, refused) {
    this.remove(batch);
    for (const [shard, seq] of batch.seqs) {
      shard.ackedSeq = seq;
      if (refused?.[shard.id]) shard.rejectedSeq = seq;
    }
  }
};
