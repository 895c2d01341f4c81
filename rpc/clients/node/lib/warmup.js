'use strict';
// Warm-up: runs `prepare` for announced shards, and `discard` for those that are not assigned.
// A shard's prepare and discard never overlap with each other, its work or its holds.

exports.Warmup = class Warmup {
  #member;
  #incoming = new Map();

  constructor(member) {
    this.#member = member;
  }

  update(announced, assigned) {
    for (const [id, move] of this.#incoming) {
      if (id in announced) {
        continue;
      }
      move.pending.abort();
      if (!(id in assigned)) {
        move.discarded ??= this.#discard(move);
      }
    }
    for (const [id, entry] of Object.entries(announced)) {
      if (!this.#incoming.has(id) && !this.#member.shards.has(id)) {
        this.#prepare(id, entry);
      }
    }
  }

  // The field `ready` of a heartbeat.
  readyIds() {
    const ids = [...this.#incoming.values()]
      .filter((move) => move.isReady && !move.pending.signal.aborted)
      .map((move) => move.shard.id);
    return ids.length > 0 ? ids : undefined;
  }

  // Passes what was prepared to the work and the holds. Returns false if they must wait.
  claim(id) {
    const move = this.#incoming.get(id);
    if (move && (!move.isReady || move.discarded)) {
      return false;
    }
    this.#incoming.delete(id);
    return true;
  }

  async close() {
    this.update({}, {});
    await Promise.all([...this.#incoming.values()].map((move) => move.discarded));
  }

  #prepare(id, { offset = 0, text = '', timestamp_ms: timestampMs, address }) {
    const [topic, name] = id.split('/');
    const pending = new AbortController();
    const shard = {
      id,
      topic,
      name,
      offset,
      text,
      cursor: text || undefined,
      startTimestampMs: text ? undefined : timestampMs,
      ownerAddress: address ?? undefined,
      signal: pending.signal,
    };
    const move = {
      shard,
      pending, // aborted when the move no longer waits for `prepare`
      isReady: false,
      prepared: undefined, // a promise
      discarded: undefined, // a promise, once the move is cancelled
    };
    this.#incoming.set(id, move);
    move.prepared = this.#call('prepare', shard).then(() => {
      move.isReady = true;
      this.#member.wakeup();
    });
  }

  async #discard({ shard, prepared }) {
    await prepared;
    await this.#call('discard', shard);
    this.#incoming.delete(shard.id);
    this.#member.wakeup();
  }

  #call(name, shard) {
    return this.#member.events.notify(name, [shard], { shard: shard.id });
  }
};
