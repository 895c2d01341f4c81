'use strict';
// One membership, which implements the client rules in docs/reference/workers.md.

const { randomUUID } = require('node:crypto');
const { EventEmitter, once } = require('node:events');
const { RosterError } = require('./errors');
const { shardFields, summarize } = require('./events');
const { Execution } = require('./execution');
const { BACKOFF_MS } = require('./failures');
const { buildHeartbeat } = require('./heartbeat');
const { Lease } = require('./lease');
const { OffsetQueue } = require('./offsets');
const { OwnedShard } = require('./owned-shard');
const { stalledShards } = require('./stalls');
const { MAX_TIMER_MS, now, sleep } = require('./time');
const { MAX_WAIT_MS, RETRY_MS, TIMEOUT_MS, pathOf } = require('./transport');
const { DEFAULT_MAX_TEXT_BYTES } = require('./values');
const { Warmup } = require('./warmup');
const { Watchdog } = require('./watchdog');

const MIN_TIMEOUT_MS = 1000;
const DRAIN_WARNING_MS = 5000; // A drain in which no shard has begun to move then gets a warning.
const ABANDONED = Object.freeze({ status: 503 }); // a long poll that wakeup() has ended

// It emits 'change' after a response, a pause, and the end of any work.
class Member extends EventEmitter {
  latest = { shards: {}, release: {} }; // from the last response
  shards = new Map(); // an OwnedShard for each id
  pending = new OffsetQueue();
  execution = new Execution(this);
  warmup = new Warmup(this);
  lease = new Lease({
    onLapse: () => this.events.counters.contactLosses++,
    onPause: () => this.#onPause(),
    onExpiry: () => this.#onLeaseExpired(),
  });
  maxTextBytes = DEFAULT_MAX_TEXT_BYTES;
  hasJoined = false; // as this member or an earlier one
  formerCluster; // the last cluster on which the group had offsets
  isDraining = false;
  isLeaving = false;
  releasedAt = -Infinity; // when this member or an earlier one last gave up a shard

  #transport;
  #path; // It contains the member's secret.
  #watchdog = new Watchdog();
  #hasLeader = false;
  #isUrgent = false; // The next heartbeat must not wait.
  #leavesWithShards = false;
  #abandonLongPoll;
  #drainTimers = [];

  constructor(transport, options, events) {
    super();
    this.setMaxListeners(0); // Each flush() has a listener.
    this.options = options;
    this.events = events;
    this.#transport = transport;
    this.#path = pathOf('groups', options.group, 'members', randomUUID());
  }

  successor() {
    const next = new Member(this.#transport, this.options, this.events);
    next.hasJoined = true;
    next.formerCluster = this.formerCluster;
    next.releasedAt = this.releasedAt;
    return next;
  }

  // Settles when the membership and all its work have ended.
  async runSession() {
    const leavePath = `${this.#path}?back_ms=${this.options.restartTimeoutMs}`;
    await this.#watchdog.start(leavePath, this.#transport.credentials);
    try {
      this.updateWatchdog(); // It needs the nodes before a heartbeat can create the member.
      await this.#heartbeatLoop();
    } finally {
      await this.#close();
    }
  }

  state() {
    if (this.isLeaving) {
      return 'leaving';
    }
    if (!this.lease.wasGranted()) {
      return 'joining';
    }
    return this.lease.permitsWork() ? 'active' : 'paused';
  }

  gauges() {
    const shards = [...this.shards.values()];
    return {
      leaseValid: this.lease.permitsWork(),
      shards: shards.length,
      shardsFailing: shards.filter((shard) => shard.failures.isFailing()).length,
      shardsStalled: stalledShards(this.execution.running, this.latest.stallMs).length,
    };
  }

  workableShardIds() {
    if (this.state() !== 'active') {
      return [];
    }
    return [...this.shards.values()]
      .filter((shard) => shard.isAssigned() && !shard.isFinished)
      .map((shard) => shard.id)
      .sort();
  }

  // Keeps working until the shards have moved, for drainTimeoutMs, or until the lease ends.
  drain() {
    const timeoutMs = Math.min(this.options.drainTimeoutMs, MAX_TIMER_MS);
    if (timeoutMs === 0 || this.shards.size === 0 || this.isLeaving) {
      this.#leave();
      return;
    }
    if (this.isDraining) {
      return;
    }
    this.isDraining = true;
    const held = this.shards.size;
    this.#drainTimers = [
      setTimeout(() => this.#leave(), timeoutMs),
      setTimeout(() => this.#warnUnlessMoving(held, timeoutMs), DRAIN_WARNING_MS),
    ];
    this.wakeup();
    this.events.info({ timeoutMs }, `draining for up to ${timeoutMs / 1000} s`);
  }

  // Abandons the current long poll, so that the next heartbeat is sent at once.
  wakeup() {
    this.#isUrgent = true;
    this.#abandonLongPoll?.();
  }

  updateWatchdog() {
    const ids = this.execution.runningIds();
    const mustKill = ids.length > 0 && !this.options.onLeaseExpired;
    this.#watchdog.update({
      killAt: mustKill ? this.lease.endsAt : null,
      shards: summarize(ids),
      nodes: this.#transport.nodes,
      token: this.#transport.credentials.lastToken,
    });
  }

  // Resolves when the member has handed all shards over, or was removed.
  async #heartbeatLoop() {
    while (!this.#isDone()) {
      const mayLackTopic = this.events.firstSyncs.size > 0; // The first sync creates it.
      const { status, body } = await this.#heartbeat(this.pending.batch());
      if (status === 200 || status === 503) {
        continue;
      }

      const error = new RosterError(status, body);
      const isRemoved = status === 410;
      const canRecover = isRemoved || this.#isRetriable(status);
      // Two workers with one name would take it from each other for ever.
      if (!canRecover || error.code === 'FENCED_INSTANCE_ID') {
        throw error;
      }
      if (mayLackTopic && status === 404) {
        this.events.info({}, 'waiting for the first sync');
      } else {
        this.events.reportError({ err: error }, 'a heartbeat was rejected');
      }
      if (isRemoved) {
        return;
      }
      await sleep(BACKOFF_MS);
    }
  }

  #isRetriable(status) {
    if (status === 401 || status === 403) {
      return this.hasJoined; // Credentials that have worked once are probably being rotated.
    }
    return [404, 409, 429].includes(status);
  }

  #isDone() {
    if (this.lease.hasEnded()) {
      return this.isLeaving || this.isDraining; // There is nothing left to hand over.
    }
    return this.isLeaving && this.shards.size === 0;
  }

  #warnUnlessMoving(heldAtDrain, timeoutMs) {
    const held = this.shards.size;
    const isMoving = held < heldAtDrain || Object.keys(this.latest.release).length > 0;
    if (!isMoving) {
      this.events.warn(
        { timeoutMs },
        `the worker still holds ${held} shard(s); ` +
          `it waits up to ${timeoutMs / 1000} s in all for another member to take them`,
      );
    }
  }

  #leave() {
    this.#drainTimers.forEach(clearTimeout);
    this.isLeaving = true;
    this.#leavesWithShards ||= this.shards.size > 0;
    this.execution.stopAll();
    this.wakeup();
  }

  // Closing the watchdog deletes the member, which frees its shards at once. So the work must have
  // ended, and its last offsets must have been sent, before that.
  async #close() {
    this.#leave();
    this.lease.pause(); // No heartbeat is sent during this wait, so flush() must not wait for one.
    while (this.execution.running.size > 0) {
      await once(this, 'change');
    }
    try {
      await this.#commitFinalOffsets();
    } finally {
      this.lease.clearTimers();
      this.lease.pause(); // A final heartbeat may have renewed it.
      this.#forget([...this.shards.keys()]);
      const hasLeft = await this.#watchdog.close(Math.max(this.lease.endsAt - now(), BACKOFF_MS));
      if (this.#leavesWithShards) {
        this.releasedAt = performance.now(); // The cluster may have freed them only now.
      }
      await this.warmup.close();
      this.events.info({}, hasLeft ? 'left' : 'stopped, but no node has confirmed the leave');
    }
  }

  async #commitFinalOffsets() {
    let deadline = now() + RETRY_MS;
    while (!this.#isDone() && now() < deadline) {
      const batch = this.pending.batch();
      const { status } = await this.#heartbeat(batch);
      if (status === 410) {
        this.pending.remove(batch); // A removed member can still commit, but gets no confirmation.
      }
      if (this.pending.size === 0) {
        return;
      }
      if (status === 200 || status === 410) {
        deadline = now() + RETRY_MS;
      } else if (this.#isRetriable(status)) {
        await sleep(BACKOFF_MS);
      } else if (status !== 503) {
        break;
      }
    }
    const ids = [...this.pending].map(({ id }) => id);
    if (ids.length > 0) {
      this.events.warn(shardFields(ids), `could not commit the last offsets of ${summarize(ids)}`);
    }
  }

  async #heartbeat(batch) {
    // Of the time until work must stop, the long poll takes half and its timeout a quarter.
    // That leaves a quarter for another node.
    const sentAt = now();
    const leftMs = Math.min(Math.max(this.lease.stopAt - sentAt, 0), 2 * MAX_WAIT_MS);
    const mayWait = !this.#isUrgent && !batch.isPartial;
    const waitMs = mayWait ? Math.floor(leftMs / 2) : 0;
    const timeoutMs = leftMs > 0 ? Math.max(leftMs / 4, MIN_TIMEOUT_MS) : TIMEOUT_MS;
    const body = buildHeartbeat(this, batch.offsets, waitMs);
    this.#isUrgent = batch.isPartial;

    const response = await new Promise((resolve, reject) => {
      // Only a long poll is abandoned. Otherwise frequent wakeups could prevent every renewal.
      this.#abandonLongPoll = waitMs > 0 ? () => resolve(ABANDONED) : undefined;
      const options = { body, waitMs, timeoutMs, isFromRoster: grantsLease };
      this.#transport.attempt('PUT', this.#path, options).then(resolve, reject);
    });
    if (response.status === 200) {
      this.events.counters.heartbeats++;
      this.#applyResponse(response.body, sentAt, batch, body.finished);
      return response;
    }
    this.wakeup(); // The lease was not renewed, so the retry must not be a long poll.
    if (response === ABANDONED) {
      return response;
    }
    this.events.counters.requestFailures++;
    if (response.status === 503) {
      this.#loseLeader(new RosterError(response.status, response.body));
    }
    return response;
  }

  #applyResponse(response, sentAt, batch, finished) {
    // The watchdog learns of the lease before any code of the application runs, even its logger.
    const isFirst = !this.lease.wasGranted();
    this.lease.renew(sentAt, response.valid_ms);
    this.updateWatchdog();
    this.#reachLeader(isFirst);
    if (this.isDraining && response.drained) {
      this.#leave();
    }
    this.#remember(response);

    // A shard is forgotten only after its offset is acknowledged, and can start under a new epoch
    // only after it is forgotten.
    const { refused = {}, prepare = {} } = response;
    this.pending.remove(batch);
    for (const shard of this.shards.values()) {
      const sent = { seq: batch.seqs.get(shard), hasFinish: shard.id in finished };
      shard.acknowledge(sent, refused[shard.id]);
    }
    this.#stopLostShards(finished);
    this.#addNewShards();
    this.warmup.update(this.isLeaving ? {} : prepare, this.latest.shards);
    this.execution.startIdleShards();
    this.emit('change');
  }

  #remember(response) {
    // A response has `shards` only if they have changed.
    const { version, shards = this.latest.shards, release = {} } = response;
    this.latest = {
      version,
      shards: this.isLeaving ? {} : shards,
      release,
      stallMs: response.stall_ms,
    };
    this.maxTextBytes = response.max_text_bytes ?? this.maxTextBytes;
    if (response.has_offsets) {
      this.formerCluster = response.cluster;
    }
  }

  #stopLostShards(sentFinishes) {
    const revoked = [];
    for (const shard of this.shards.values()) {
      if (shard.isAssigned()) {
        continue;
      }
      // The work may have ended while this heartbeat was in flight.
      const hasUnsentFinish = shard.isFinished && !(shard.id in sentFinishes);
      if (shard.isRunning()) {
        shard.stopper.abort();
      } else if (!this.pending.has(shard) && !hasUnsentFinish) {
        revoked.push(shard.id);
      }
    }
    this.#forget(revoked);
  }

  #addNewShards() {
    const ids = Object.keys(this.latest.shards).filter((id) => !this.shards.has(id));
    for (const id of ids) {
      this.shards.set(id, new OwnedShard(this, id, this.latest.shards[id]));
    }
    this.events.announce('assigned', 'onAssigned', ids);
  }

  #forget(ids) {
    for (const id of ids) {
      this.shards.delete(id);
      this.releasedAt = performance.now();
    }
    this.events.announce('revoked', 'onRevoked', ids);
  }

  #reachLeader(isFirst) {
    if (!this.#hasLeader) {
      this.events.info({}, isFirst ? 'joined' : 'reached a leader again');
    }
    this.#hasLeader = true;
    this.hasJoined = true;
    this.events.hasJoined = true;
  }

  #loseLeader(error) {
    this.events.lastError = error;
    if (!this.#hasLeader) {
      return;
    }
    this.#hasLeader = false;
    this.events.warn({ err: error }, 'lost the leader');
    this.events.notify('onLeaderLost');
  }

  #onPause() {
    this.execution.stopAll();
    this.emit('change');
  }

  #onLeaseExpired() {
    const ids = this.execution.runningIds();
    if (ids.length > 0) {
      this.events.notify('onLeaseExpired', [ids.sort()]);
    }
  }
}

function grantsLease(body) {
  return Number.isInteger(body.valid_ms) && Number.isInteger(body.version);
}

module.exports = { Member };
