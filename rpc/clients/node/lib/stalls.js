'use strict';
// Tracks the calls of a shard, to report stalled work in heartbeats.

const { CallSite } = require('./call-site');
const { shardFields, summarize } = require('./events');
const { now } = require('./time');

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

const thresholdOf = (member) => member.latest.stallThresholdMs ?? DEFAULT_STALL_MS;

// Returns the shards whose work is silent, or has not begun because of `prepare` or `discard`.
function stalledShards(member) {
  const thresholdMs = thresholdOf(member);
  if (thresholdMs === 0) {
    return []; // The group has turned the check off.
  }
  return [...member.shards.values()].filter((shard) => silenceOf(member, shard) > thresholdMs);
}

function silenceOf(member, shard) {
  if (shard.isWorking()) {
    return shard.work.activity.silentMs();
  }
  return member.warmup.awaitedCall(shard.id) ? Math.floor(now() - shard.assignedAt) : 0;
}

// Returns where the shard is stalled and whether that is new, and notes that it no longer is.
function takeStall(member, shard) {
  if (shard.isWorking()) {
    const { activity } = shard.work;
    const isNew = !activity.isLogged;
    activity.isLogged = true;
    return { location: activity.location(), isNew };
  }
  const isNew = !shard.hasLoggedWait;
  shard.hasLoggedWait = true;
  return { location: member.warmup.awaitedCall(shard.id), isNew };
}

// Returns the entries of a heartbeat's field `stalled`, and logs the stalls that are new.
function stallReports(member) {
  const entries = [];
  const started = new Map(); // a description for each id
  for (const shard of stalledShards(member)) {
    const { id, ownerEpoch } = shard;
    const { location, isNew } = takeStall(member, shard);
    entries.push([id, { owner_epoch: ownerEpoch, silent_ms: silenceOf(member, shard), location }]);
    if (isNew) {
      started.set(id, `${id} (${location ?? 'location unknown'})`);
    }
  }
  if (started.size > 0) {
    const summary = summarize([...started.values()]);
    const message = `stalled for more than ${thresholdOf(member)} ms: ${summary}`;
    member.events.warn(shardFields([...started.keys()]), message);
  }
  return entries;
}

module.exports = { Activity, stallReports, stalledShards };
