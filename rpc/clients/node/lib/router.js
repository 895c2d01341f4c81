'use strict';
// Routes calls to the owners of shards.

const { NotOwnerError } = require('./errors');
const { sleep } = require('./time');

const DEFAULT_TIMEOUT_MS = 10000;
const RETRY_INTERVAL_MS = 20;
const WATCH_BACKOFF_MS = 1000;

class Router {
  #owners = new Map();
  #watchError;
  #watching;
  #closer = new AbortController();

  constructor(client, group, logger) {
    this.#watching = this.#watch(client, group, logger);
  }

  async call(shardId, send, { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = {}) {
    const deadline = performance.now() + timeoutMs;
    let rejection;
    while (!this.#closer.signal.aborted) {
      signal?.throwIfAborted();
      const owner = this.#owners.get(shardId);
      try {
        if (owner) {
          return await send(owner);
        }
      } catch (error) {
        // After any other error, the call may have had an effect.
        if (!(error instanceof NotOwnerError)) {
          throw error;
        }
        rejection = error;
      }
      if (performance.now() >= deadline) {
        break;
      }
      await sleep(RETRY_INTERVAL_MS);
    }
    throw new NotOwnerError(`no owner of ${shardId} accepted the call`, {
      cause: this.#watchError ?? rejection,
    });
  }

  async close() {
    this.#closer.abort();
    await this.#watching;
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  async #watch(client, group, logger) {
    const { signal } = this.#closer;
    while (!signal.aborted) {
      try {
        for await (const owners of client.watch(group, { signal })) {
          this.#owners = owners;
          this.#watchError = undefined;
        }
      } catch (error) {
        if (signal.aborted) {
          return;
        }
        logger.warn({ group, err: error }, 'the watch was rejected');
        this.#watchError = error;
        await sleep(WATCH_BACKOFF_MS, signal);
      }
    }
  }
}

// The 32-bit MurmurHash2, with Kafka's seed.
function murmur2(data) {
  const multiply = (value) => Math.imul(value, 0x5bd1e995);
  const tail = data.length & ~3;
  let state = 0x9747b28c ^ data.length;
  for (let at = 0; at < tail; at += 4) {
    const word = multiply(data.readInt32LE(at));
    state = multiply(state) ^ multiply(word ^ (word >>> 24));
  }
  if (tail < data.length) {
    state = multiply(state ^ data.readUIntLE(tail, data.length - tail));
  }
  state = multiply(state ^ (state >>> 13));
  return state ^ (state >>> 15);
}

function shardFor(topic, key, shardCount) {
  if (!Number.isInteger(shardCount) || shardCount < 1) {
    throw new RangeError('shardCount must be a positive integer');
  }
  return `${topic}/${(murmur2(Buffer.from(key)) & 0x7fffffff) % shardCount}`;
}

module.exports = { Router, shardFor };
