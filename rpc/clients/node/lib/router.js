'use strict';
// Routes calls to the owners of shards.

const { setTimeout: sleep } = require('node:timers/promises');

const RETRY_INTERVAL_MS = 20,
  WATCH_BACKOFF_MS = 1000;

class NotOwner extends Error {
  name = 'NotOwner';
}

class Router {
  #owners = {};
  #error;
  #closer = new AbortController();

  constructor(client, group) {
    this.#watch(client, group, this.#closer.signal);
  }

  async call(shard, send, { timeoutMs = 10000 } = {}) {
    for (const deadline = performance.now() + timeoutMs; ; ) {
      const hasOwner = !this.#closer.signal.aborted && Object.hasOwn(this.#owners, shard);
      try {
        if (hasOwner) return await send(this.#owners[shard]);
      } catch (error) {
        if (!(error instanceof NotOwner)) throw error;
      }
      if (this.#closer.signal.aborted || performance.now() >= deadline) {
        throw new NotOwner(`no owner of ${shard} accepted the call`, { cause: this.#error });
      }
      await sleep(RETRY_INTERVAL_MS);
    }
  }

  close() {
    this.#closer.abort();
  }

  async #watch(client, group, signal) {
    while (!signal.aborted) {
      try {
        for await (const owners of client.watch(group, { signal })) {
          this.#owners = owners;
          this.#error = undefined;
        }
      } catch (error) {
        client.logger.warn(`group ${group}: the watch was rejected: ${error.message}`);
        this.#error = error;
        await sleep(WATCH_BACKOFF_MS);
      }
    }
  }
}

function murmur2(data) {
  const multiply = (value) => Math.imul(value, 0x5bd1e995),
    tail = data.length & ~3;
  let state = 0x9747b28c ^ data.length;
  for (let at = 0; at < tail; at += 4) {
    const word = multiply(data.readInt32LE(at));
    state = multiply(state) ^ multiply(word ^ (word >>> 24));
  }
  if (tail < data.length) state = multiply(state ^ data.readUIntLE(tail, data.length - tail));
  state = multiply(state ^ (state >>> 13));
  return state ^ (state >>> 15);
}

function shardFor(topic, key, count) {
  if (!Number.isInteger(count) || count < 1)
    throw new RangeError('count must be a positive integer');
  return `${topic}/${(murmur2(Buffer.from(key)) & 0x7fffffff) % count}`;
}

module.exports = { NotOwner, Router, shardFor };
