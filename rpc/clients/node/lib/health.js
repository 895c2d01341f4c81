'use strict';
// Tracks the calls of a shard, to report stalled work and lag in heartbeats.

const { basename } = require('node:path');

const MAX_FIELD_BYTES = 128 * 1024;

// The calls during one attempt of the work.
class Activity {
  #calledAt = Infinity;
  #waits = 0;
  // Node cannot show where an async function waits, so its last call of the shard is recorded.
  lastCall = { name: 'its last call of the shard was', stack: 'it has never called the shard' };
  // The calls of a routed shard may all come from request handlers, unless one is sleep().
  isRouted = false;
  hasSlept = false;
  isLogged = false; // the current stall

  called(method) {
    Error.captureStackTrace(this.lastCall, method);
    this.#calledAt = performance.now();
    this.isLogged = false;
  }

  async waitFor(promise) {
    this.#waits++;
    await promise.catch(() => {}); // An aborted sleep rejects.
    this.#waits--;
    this.#calledAt = performance.now();
  }

  silentMs() {
    if (this.#waits > 0 || (this.isRouted && !this.hasSlept)) return 0;
    return Math.max(Math.floor(performance.now() - this.#calledAt), 0);
  }

  location() {
    const [, name, line] = /^ +at (?:(.+?) \()?(.+:\d+):\d+\)?$/m.exec(this.lastCall.stack) ?? [];
    return line && `after ${basename(line)}${name ? ` in ${name}` : ''}`;
  }
}

// Returns a field of the heartbeat with the entries that fit, or undefined if there are none.
function bounded(entries) {
  let size = 0;
  const fitting = entries.filter((item) => (size += JSON.stringify(item).length) < MAX_FIELD_BYTES);
  return fitting.length > 0 ? Object.fromEntries(fitting) : undefined;
}

module.exports = { Activity, bounded };
