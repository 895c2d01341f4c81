'use strict';
// Tracks the calls of a shard, to report stalled work in heartbeats.

const { basename } = require('node:path');
const { shardFields, summarize } = require('./events');

const DEFAULT_STALL_MS = 60000;
// A line of a stack is "at function (file:line:column)" or "at file:line:column".
const FRAME = /^ +at (?:(?<caller>.+?) \()?(?<line>.+:\d+):\d+\)?$/m;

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
    try {
      await promise;
    } finally {
      this.#waits--;
      this.#calledAt = performance.now();
    }
  }

  silentMs() {
    if (this.#waits > 0 || (this.isRouted && !this.hasSlept)) {
      return 0;
    }
    return Math.max(Math.floor(performance.now() - this.#calledAt), 0);
  }

  location() {
    const frame = FRAME.exec(this.lastCall.stack)?.groups;
    if (!frame) {
      return undefined;
    }
    const place = `after ${basename(frame.line)}`;
    return frame.caller ? `${place} in ${frame.caller}` : place;
  }
}

function stalledShards(running, stallMs = DEFAULT_STALL_MS) {
  if (stallMs === 0) {
    return []; // The group has turned the check off.
  }
  return [...running].filter((shard) => shard.activity.silentMs() > stallMs);
}

// Returns the entries of a heartbeat's field `stalled`, and logs the stalls that are new.
function stallReports(running, events, stallMs = DEFAULT_STALL_MS) {
  const entries = [];
  const started = new Map(); // a description for each id
  for (const { id, activity, ownerEpoch } of stalledShards(running, stallMs)) {
    const silentMs = activity.silentMs();
    const location = activity.location();
    entries.push([id, { owner_epoch: ownerEpoch, silent_ms: silentMs, location }]);
    if (!activity.isLogged) {
      started.set(id, `${id} (${location ?? 'location unknown'})`);
      activity.isLogged = true;
    }
  }
  if (started.size > 0) {
    const message = `stalled for more than ${stallMs} ms: ${summarize([...started.values()])}`;
    events.warn(shardFields([...started.keys()]), message);
  }
  return entries;
}

module.exports = { Activity, stallReports, stalledShards };
