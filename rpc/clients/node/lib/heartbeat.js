'use strict';
// Builds the body of a heartbeat, as docs/reference/workers.md specifies it.

const { hostname } = require('node:os');
const { stallReports } = require('./stalls');

const MAX_FAILURES = 100;
const MAX_FIELD_BYTES = 128 * 1024; // each for the stalls, the lags and the time lags

function buildHeartbeat(member, offsets, waitMs) {
  const shards = [...member.shards.values()];
  // Version 0 asks for the whole assignment, and joins again if the session has expired. That must
  // wait until nothing runs, or this member could be given a shard that its old work still blocks.
  const resyncs = member.lease.hasEnded() && member.deadlines.isEmpty();
  return {
    ...settings(member.options),
    version: resyncs ? 0 : member.latest.version,
    wait_ms: waitMs,
    rejoin: member.hasJoined,
    former_cluster: member.formerCluster,
    // Shards that are to wait for a restart must not be moved.
    leaving: member.isLeaving && member.options.restartTimeoutMs === 0,
    draining: member.isDraining ? true : undefined,
    offsets,
    ...releases(member, offsets),
    load: Object.fromEntries(shards.map((shard) => [shard.id, shard.load])),
    lag: bounded(shards.map((shard) => [shard.id, shard.lag])),
    time_lag_ms: bounded(shards.map((shard) => [shard.id, shard.timeLagMs])),
    failures: failureReports(shards),
    stalled: bounded(stallReports(member)),
    ready: member.warmup.readyIds(),
    ...member.standby.report(),
  };
}

function settings(options) {
  return {
    topics: options.topics,
    process: `${hostname()}:${process.pid}`,
    address: options.address,
    name: options.name,
    rack: options.rack,
    labels: options.labels.length > 0 ? options.labels : undefined, // Older nodes reject the field.
    capacity: options.capacity,
    start_from: options.startFrom,
    session_timeout_ms: options.sessionTimeoutMs,
    release_timeout_ms: options.releaseTimeoutMs,
    prepare_timeout_ms: options.prepare ? options.prepareTimeoutMs : undefined,
  };
}

// A shard is given up only when its work and holds have ended, and with or after its last offset.
function releases(member, offsets) {
  const released = { ...member.latest.release };
  const finished = {};
  for (const [id, shard] of member.shards) {
    const isOffsetDeferred = member.pending.has(shard) && !(id in offsets);
    if (shard.isRunning() || isOffsetDeferred) {
      delete released[id];
    } else if (shard.isFinished) {
      finished[id] = shard.ownerEpoch;
    }
  }
  return { released, finished };
}

function failureReports(shards) {
  const entries = [];
  for (const shard of shards) {
    const hasRoom = entries.length < MAX_FAILURES;
    const report = shard.failures.report(hasRoom);
    if (report) {
      entries.push([shard.id, { owner_epoch: shard.ownerEpoch, ...report }]);
    }
  }
  return Object.fromEntries(entries);
}

// Returns an object with the entries that have a value and fit, or undefined if there are none.
function bounded(entries) {
  const fitting = [];
  let size = 0;
  for (const entry of entries.filter(([, value]) => value !== undefined)) {
    size += JSON.stringify(entry).length;
    if (size >= MAX_FIELD_BYTES) {
      break;
    }
    fitting.push(entry);
  }
  return fitting.length > 0 ? Object.fromEntries(fitting) : undefined;
}

module.exports = { buildHeartbeat };
