'use strict';
// One membership, which implements the client rules in docs/reference/workers.md.

const { randomUUID } = require('node:crypto');
const { EventEmitter, once } = require('node:events');
const { hostname } = require('node:os');
const { setTimeout: sleep } = require('node:timers/promises');
const { inspect } = require('node:util');
const { RETRY_MS, TIMEOUT_MS, MAX_WAIT_MS, RosterError, pathOf } = require('./client');
const { BACKOFF_MS } = require('./failures');
const { Activity, bounded } = require('./health');
const { OffsetQueue } = require('./offsets');
const { Watchdog, now } = require('./watchdog');
const { Shard, TIMER_MS_MAX } = require('./shard');
const { Warmup } = require('./warmup');

const MAX_FAILURES = 100; // per heartbeat, to bound its size
const DEFAULT_STALL_MS = 60000;
const MAX_LOGGED_SHARDS = 10;
const MAX_STOP_MS = 5000; // With a long session, work is overdue this long after it must stop.
const ABANDONED = Object.freeze({}); // the result of a long poll that wakeup() has ended
const RETRIABLE = [404, 409, 429],
  DENIED = [401, 403];
const CALLBACKS = [
  'onAssigned',
  'onRevoked',
  'onLeaderLost',
  'onLeaseExpired',
  'prepare',
  'discard',
];
const DURATIONS = ['backMs', 'drainMs', 'prepareMs'];
const OPTIONS = ['address', 'capacity', 'name', 'rack', 'releaseMs', 'sessionMs', 'start'];

class Member extends EventEmitter {
  latest = { shards: {} }; // from the last response
  pending = new OffsetQueue();
  maxTextBytes = 4096; // until the cluster reports its limit
  stopAt = 0; // the lease
  leaseEnd = 0;
  shards = new Map();
  running = new Map(); // what stops the work on each shard that has any
  overdue = new Set(); // the shards whose work is slow to stop
  isLeaving = false;
  hasLeader = false;
  callbacks = {};
  timers = [];
  watchdog = new Watchdog();
  warmup = new Warmup(this);
  drainTimer; // set once it is draining

  constructor(client, group, topics, work, settings, readiness) {
    const { backMs = 0, drainMs = 0, prepareMs = 60000, ...options } = settings;
    super().setMaxListeners(0);
    Object.assign(this, { client, group, work, backMs, drainMs, readiness });
    this.joinFields = { topics, process: `${hostname()}:${process.pid}` };
    for (const [name, value] of Object.entries(options)) {
      if (OPTIONS.includes(name)) this.joinFields[name.replace(/Ms$/, '_ms')] = value;
      else if (CALLBACKS.includes(name)) this.callbacks[name] = value;
      else
        throw new TypeError(
          `unknown option ${name}; expected one of ${[DURATIONS, OPTIONS, CALLBACKS]}`,
        );
    }
    if (options.prepare) this.joinFields.prepare_ms = prepareMs;
    this.path = pathOf('groups', group, 'members', randomUUID());
  }

  // Resolves when the membership and all its work have ended.
  async runSession(hasJoined, formerCluster) {
    this.hasJoined = hasJoined;
    this.formerCluster = formerCluster; // the last cluster on which the group had offsets
    await this.watchdog.start(`${this.path}?back_ms=${this.backMs}`, this.client.credentials);
    try {
      this.updateWatchdog();
      while (!this.isDone()) {
        const [status, result] = await this.heartbeat();
        this.hasJoined ||= status === 200;
        if (status === 200 || status === 503) continue;
        const error = new RosterError(status, result);
        const isRetriable =
          status === 410 ||
          RETRIABLE.includes(status) ||
          (DENIED.includes(status) && this.hasJoined);
        if (!isRetriable || error.error === 'FENCED_INSTANCE_ID') throw error;
        this.warn(`a heartbeat was rejected: ${error.message}`, error);
        if (status === 410) break;
        await sleep(BACKOFF_MS);
      }
    } finally {
      this.leave();
      this.pause();
      while (this.running.size > 0) await once(this, 'change');
      try {
        await this.commitFinalOffsets();
      } finally {
        this.timers.forEach(clearTimeout);
        this.revoke([...this.shards.keys()]);
        await this.watchdog.close(Math.max(this.leaseEnd - now(), BACKOFF_MS));
        await this.warmup.close();
        this.info('left');
      }
    }
  }

  // A removed member can still commit, although the response is 410.
  async commitFinalOffsets() {
    for (let deadline = now() + RETRY_MS; !this.isDone() && now() < deadline; ) {
      const batch = this.pending.batch(),
        [status] = await this.heartbeat(batch);
      if (status === 410) this.pending.remove(batch);
      if (this.pending.size === 0) return;
      if (status === 200 || status === 410) deadline = now() + RETRY_MS;
      else if (RETRIABLE.includes(status) || DENIED.includes(status)) await sleep(BACKOFF_MS);
      else if (status !== 503) break;
    }
    const ids = [...this.pending].map(({ id }) => id);
    if (ids.length > 0) this.warn(`the final offsets of ${summarize(ids)} are unconfirmed`);
  }

  state() {
    if (this.isLeaving) return 'leaving';
    if (this.leaseEnd === 0) return 'joining';
    return now() < this.stopAt ? 'active' : 'paused';
  }

  ownedShards() {
    if (this.state() !== 'active') return [];
    const isOwned = ({ id, ownerEpoch, isFinished }) =>
      !isFinished && this.latest.shards[id]?.owner_epoch === ownerEpoch;
    return [...this.shards.values()]
      .filter(isOwned)
      .map(({ id }) => id)
      .sort();
  }

  isDone() {
    return this.isLeaving && (this.shards.size === 0 || now() >= this.leaseEnd);
  }

  // Keeps working until the shards have moved, or for drainMs. Then it leaves.
  drain() {
    if (this.drainMs > 0 && this.shards.size > 0 && !this.isLeaving) {
      this.drainTimer ??= setTimeout(() => this.leave(), Math.min(this.drainMs, TIMER_MS_MAX));
      this.wakeup();
    } else {
      this.leave();
    }
  }

  leave() {
    clearTimeout(this.drainTimer);
    this.isLeaving = true;
    this.running.forEach((stopper) => stopper.abort());
    this.wakeup();
  }

  pause() {
    this.stopAt = 0;
    this.running.forEach((stopper) => stopper.abort());
    this.emit('change');
  }

  // Abandons the current long poll, so that the next heartbeat is sent at once.
  wakeup() {
    this.isUrgent = true;
    this.endLongPoll?.([503, ABANDONED]);
  }

  async heartbeat(batch = this.pending.batch()) {
    const { offsets, isPartial } = batch;
    const sent = now(),
      leftMs = Math.min(Math.max(this.stopAt - sent, 0), 2 * MAX_WAIT_MS);
    const waitMs = this.isUrgent || isPartial ? 0 : Math.floor(leftMs / 2);
    const timeoutMs = waitMs + (leftMs ? Math.max(leftMs / 4, 1000) : TIMEOUT_MS);
    const finished = {},
      load = {},
      lags = [],
      released = { ...this.latest.release };
    for (const [id, shard] of this.shards) {
      const isOffsetDeferred = this.pending.has(shard) && !(id in offsets);
      if (this.running.has(id) || isOffsetDeferred) delete released[id];
      else if (shard.isFinished) finished[id] = shard.ownerEpoch;
      load[id] = shard.load;
      if (shard.lag !== undefined) lags.push([id, shard.lag]);
    }
    const heartbeat = JSON.stringify({
      ...this.joinFields,
      offsets,
      released,
      finished,
      load,
      rejoin: this.hasJoined,
      former_cluster: this.formerCluster,
      failures: this.failures(),
      stalled: bounded(this.stalls()),
      lag: bounded(lags),
      version: sent < this.leaseEnd ? this.latest.version : 0,
      wait_ms: waitMs,
      leaving: this.isLeaving && !this.backMs,
      draining: this.drainTimer ? true : undefined,
      ready: this.warmup.ready(),
    });
    const [status, result] = await new Promise((resolve) => {
      Object.assign(this, { isUrgent: isPartial, endLongPoll: waitMs ? resolve : null });
      this.client.attempt('PUT', this.path, heartbeat, timeoutMs).then(resolve);
    });
    if (status === 200) this.applyResponse(result, sent, batch);
    else this.wakeup();
    if (status === 503 && result !== ABANDONED) this.loseLeader(new RosterError(status, result));
    return [status, result];
  }

  failures() {
    const entries = [];
    for (const [id, shard] of this.shards) {
      const report = shard.failures.report(entries.length < MAX_FAILURES);
      if (report) entries.push([id, { owner_epoch: shard.ownerEpoch, ...report }]);
    }
    return Object.fromEntries(entries);
  }

  stalls() {
    const entries = [],
      started = [],
      stallMs = this.latest.stallMs ?? DEFAULT_STALL_MS;
    for (const id of this.running.keys()) {
      const { activity, ownerEpoch } = this.shards.get(id),
        silentMs = activity.silentMs();
      if (stallMs === 0 || silentMs <= stallMs) continue;
      const location = activity.location();
      entries.push([id, { owner_epoch: ownerEpoch, silent_ms: silentMs, location }]);
      if (!activity.isLogged) started.push(`${id} (${location ?? 'location unknown'})`);
      activity.isLogged = true;
    }
    if (started.length > 0) this.warn(`stalled for more than ${stallMs} ms: ${summarize(started)}`);
    return entries;
  }

  loseLeader(error) {
    this.emit('failure', error);
    if (!this.hasLeader) return;
    this.hasLeader = false;
    this.warn(`lost the leader: ${error.message}`);
    this.notify('onLeaderLost');
  }

  renewLease(sent, validMs) {
    Object.assign(this, { validMs, stopAt: sent + (validMs * 2) / 3, leaseEnd: sent + validMs });
    this.updateWatchdog();
    const at = (time, action) => setTimeout(action, Math.max(time - now(), 1)).unref();
    this.timers.forEach(clearTimeout);
    this.timers = [
      at(this.stopAt, () => this.pause()),
      at(this.leaseEnd, () => {
        if (this.running.size > 0) this.notify('onLeaseExpired', [...this.running.keys()].sort());
      }),
    ];
  }

  // Work has a third of the lease to stop. The warning comes after half of that.
  warnIfOverdue({ id, activity: { lastCall } }, stopper) {
    if (this.running.get(id) !== stopper) return;
    const graceMs = Math.round(Math.min(this.validMs / 6, MAX_STOP_MS));
    setTimeout(() => {
      if (this.running.get(id) !== stopper || this.overdue.add(id).size > MAX_LOGGED_SHARDS) return;
      this.warn(`the work on ${id} has not stopped within ${graceMs} ms; ${lastCall.stack}`);
    }, graceMs).unref();
  }

  // Renews the lease, stops work on revoked shards, and starts work on assigned ones.
  applyResponse(response, sent, batch) {
    const { valid_ms: validMs, version, shards = this.latest.shards, release, refused } = response;
    const isFirst = this.leaseEnd === 0;
    this.renewLease(sent, validMs);
    if (!this.hasLeader) this.info(isFirst ? 'joined' : 'reached a leader again');
    this.hasLeader = this.readiness.hasJoined = true;
    if (this.drainTimer && response.drained) this.leave();
    this.latest = { version, shards: this.isLeaving ? {} : shards, release };
    this.latest.stallMs = response.stall_ms;
    this.maxTextBytes = response.max_text_bytes ?? this.maxTextBytes;
    if (response.has_offsets) this.formerCluster = response.cluster;
    this.pending.acknowledge(batch, refused);
    const revoked = [];
    for (const [id, shard] of this.shards) {
      shard.failures.acknowledged();
      this.readiness.hasSucceeded ||= shard.failures.hasRunLong();
      if (refused?.[id]) {
        this.warn(`the offset of ${id} was rejected: ${refused[id]}`);
        shard.isFinished &&= this.running.has(id); // Not sent while work runs.
      }
      if (this.latest.shards[id]?.owner_epoch === shard.ownerEpoch) continue;
      if (this.running.has(id)) this.running.get(id).abort();
      else if (!this.pending.has(shard)) revoked.push(id);
    }
    this.revoke(revoked);
    this.assign(Object.keys(this.latest.shards).filter((id) => !this.shards.has(id)));
    this.warmup.update(this.isLeaving ? {} : (response.prepare ?? {}), this.latest.shards);
    this.startIdleShards();
    this.emit('change');
  }

  startIdleShards() {
    for (const [id, start] of Object.entries(this.latest.shards)) {
      if (this.isLeaving) break; // The work that has just begun may have called stop().
      const shard = this.shards.get(id);
      const isIdle = !this.running.has(id) && !shard.isFinished && now() >= shard.restartAt;
      const isOwned = shard.ownerEpoch === start.owner_epoch && now() < this.stopAt;
      if (isIdle && isOwned && this.warmup.claim(id)) this.run(shard);
    }
  }

  assign(ids) {
    if (ids.length === 0) return;
    for (const id of ids) this.shards.set(id, new Shard(this, id, this.latest.shards[id]));
    this.info(`assigned ${summarize(ids.sort())}`);
    this.notify('onAssigned', ids);
  }

  revoke(ids) {
    if (ids.length === 0) return;
    for (const id of ids) this.shards.delete(id);
    this.info(`revoked ${summarize(ids.sort())}`);
    this.notify('onRevoked', ids);
  }

  async run(shard, stopper = new AbortController()) {
    shard.signal = stopper.signal;
    shard.activity = new Activity();
    shard.signal.addEventListener('abort', () => this.warnIfOverdue(shard, stopper));
    this.running.set(shard.id, stopper);
    if (this.running.size <= MAX_LOGGED_SHARDS) this.updateWatchdog();
    let failure;
    try {
      shard.failures.started();
      if (shard.mayRun()) await this.work(shard);
    } catch (thrown) {
      if (!shard.signal.aborted || thrown?.name !== 'AbortError') {
        failure = thrown instanceof Error ? thrown : new Error(inspect(thrown));
        this.warn(`the work on ${shard.id} failed: ${inspect(failure)}`, failure);
      }
    }
    const wasStopped = !shard.mayRun() && !shard.isFinished;
    this.readiness.hasSucceeded ||= shard.failures.hasRunLong() || (!failure && !wasStopped);
    if (failure && !wasStopped) this.readiness.hasFailed = true;
    const backoffMs = shard.failures.ended(failure);
    if (!wasStopped) shard.restartAt = now() + backoffMs;
    if (!shard.mayRun() || failure) this.wakeup();
    this.running.delete(shard.id);
    this.overdue.delete(shard.id);
    stopper.abort();
    if (this.running.size <= MAX_LOGGED_SHARDS) this.updateWatchdog();
    this.emit('change');
  }

  updateWatchdog() {
    const mustKill = this.running.size > 0 && !this.callbacks.onLeaseExpired;
    const shards = summarize([...this.running.keys()]);
    this.watchdog.update(mustKill ? this.leaseEnd : 0, shards, this.client);
  }

  async notify(name, ...values) {
    try {
      await this.callbacks[name]?.(...values);
    } catch (error) {
      this.warn(`${name} failed: ${inspect(error)}`);
    }
  }

  info(message) {
    this.client.logger.info(`group ${this.group}: ${message}`);
  }

  warn(message, error) {
    this.client.logger.warn(`group ${this.group}: ${message}`);
    if (error) this.emit('failure', error);
  }
}

function summarize(ids) {
  const rest = ids.length - MAX_LOGGED_SHARDS;
  return ids.slice(0, MAX_LOGGED_SHARDS).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}

module.exports = { Member };
