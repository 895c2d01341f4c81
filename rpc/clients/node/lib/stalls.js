'use strict';
// Tracks the calls of a shard, to report stalled work in heartbeats.

const { CallSite } = require('./call-site');
const { shardFields, summarize } = require('./events');

const DEFAULT_STALL_MS = 60000;

// The calls during one Run. Only those of the work are checked for stalls.
class Activity {
  #calledAt = Infinity;
  #waits = 0;
  // Node cannot show where an async function waits, so its last call of the shard is recorded.
  lastCall = Object.assign(new CallSite(), {
    name: 'its last call of the shard was',
    stack: 'it has never called the shard',
  });
  isLogged = false; // the current stall

  called(method) {
    this.lastCall.capture(method);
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
    if (this.#waits > 0) {
      return 0;
    }
    return Math.max(Math.floor(performance.now() - this.#calledAt), 0);
  }

  location() {
    const place = this.lastCall.location();
    return place && `after ${place}`;
  }
}

function stalledShards(working, stallThresholdMs = DEFAULT_STALL_MS) {
  if (stallThresholdMs === 0) {
    return []; // The group has turned the check off.
  }
  return [...working].filter((shard) => shard.work.activity.silentMs() > stallThresholdMs);
}

// Returns the entries of a heartbeat's field `stalled`, and logs the stalls that are new.
function stallReports(working, events, stallThresholdMs = DEFAULT_STALL_MS) {
  const entries = [];
  const started = new Map(); // a description for each id
  for (const { id, work, ownerEpoch } of stalledShards(working, stallThresholdMs)) {
    const { activity } = work;
    const silentMs = activity.silentMs();
    const location = activity.location();
    entries.push([id, { owner_epoch: ownerEpoch, silent_ms: silentMs, location }]);
    if (!activity.isLogged) {
      started.set(id, `${id} (${location ?? 'location unknown'})`);
      activity.isLogged = true;
    }
  }
  if (started.size > 0) {
    const summary = summarize([...started.values()]);
    const message = `stalled for more than ${stallThresholdMs} ms: ${summary}`;
    events.warn(shardFields([...started.keys()]), message);
  }
  return entries;
}

module.exports = { Activity, stallReports, stalledShards };
