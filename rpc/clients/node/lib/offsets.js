'use strict';
// The shards whose saved offsets are not yet acknowledged, the longest waiting first.

const MAX_BATCH_BYTES = 512 * 1024; // half of the default limit of a request

exports.OffsetQueue = class OffsetQueue extends Set {
  // The shards whose offset has had another text or time, which a delayed heartbeat may restore.
  // Their repeats take turns in the room that is left.
  rewritten = new Set();

  // Returns the `offsets` of one heartbeat, and in `seqs` which save of each shard they are.
  batch() {
    const offsets = {};
    const seqs = new Map();
    let bytes = 0;
    for (const shard of this.union(this.rewritten)) {
      const entry = shard.encodeOffset();
      bytes += Buffer.byteLength(JSON.stringify([shard.id, entry]));
      if (bytes > MAX_BATCH_BYTES && seqs.size > 0) {
        break;
      }
      offsets[shard.id] = entry;
      seqs.set(shard, shard.savedSeq);
    }
    return { offsets, seqs, isPartial: seqs.size < this.size };
  }

  // Removes a delivered batch. A shard that has saved again goes to the end.
  remove({ seqs }) {
    for (const [shard, seq] of seqs) {
      this.delete(shard);
      if (shard.savedSeq > seq) {
        this.add(shard);
      }
      if (this.rewritten.delete(shard)) {
        this.rewritten.add(shard);
      }
    }
  }
};
