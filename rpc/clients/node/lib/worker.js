'use strict';
// The public worker. It runs a member, and joins as a new one when the cluster has removed that.

const { setMaxListeners } = require('node:events');
const { AwaitedCalls } = require('./awaited-calls');
const { CallSite } = require('./call-site');
const { transports } = require('./client');
const { DetachedChildren } = require('./detached-children');
const { Events } = require('./events');
const { BACKOFF_MS } = require('./failures');
const { healthHandler, workerEvents } = require('./health');
const { holdRequest } = require('./hold');
const { Member } = require('./member');
const { metricsOf } = require('./metrics');
const { workerOptions } = require('./options');
const { syncRepeatedly } = require('./sync');
const { sleep } = require('./time');
const { checkProcess } = require('./watchdog');

// A worker with an address ends no earlier than this after it has released its last shard.
const LINGER_MS = 1000;

class Worker {
  #options;
  #transport; // a fork of the client's, for heartbeats
  #events;
  #member;
  #stopper = new AbortController();
  #awaitedCalls = new AwaitedCalls();
  #detachedChildren = new DetachedChildren(() => this.#awaitedCalls.includesCaller());
  #running;
  #endState; // replaces the member's state after the last session

  constructor(options) {
    this.#options = workerOptions(options);
    for (const name of ['work', 'prepare', 'discard']) {
      this.#options[name] &&= this.#awaitedCalls.wrap(this.#options[name]);
    }
    this.#transport = transports.get(options.client).fork();
    this.#events = new Events(this.#transport, this.#options);
    workerEvents.set(this, this.#events);
    this.#member = new Member(this.#transport, this.#options, this.#events, this.#detachedChildren);
    setMaxListeners(0, this.#stopper.signal); // Each synced topic has a listener.
  }

  async run({ signal } = {}) {
    if (this.#running) {
      throw new Error('a worker runs only once');
    }
    const stop = () => this.stop();
    signal?.addEventListener('abort', stop);
    if (signal?.aborted) {
      stop();
    }
    try {
      this.#running = this.#runSessions();
      await this.#running;
    } finally {
      signal?.removeEventListener('abort', stop);
    }
  }

  async stop() {
    this.#stopper.abort();
    this.#member.drain();
    if (!this.#awaitedCalls.includesCaller()) {
      await Promise.allSettled([this.#running]); // An error goes to the caller of run().
    }
  }

  [Symbol.asyncDispose]() {
    return this.stop();
  }

  async hold(...values) {
    const request = holdRequest(...values);
    request.action = this.#awaitedCalls.wrap(request.action);
    const origin = new CallSite();
    origin.capture(Worker.prototype.hold);
    return this.#member.execution.hold(request, origin);
  }

  shards() {
    return this.#member.workableShardIds();
  }

  status() {
    const state = this.#endState ?? this.#member.state();
    return {
      healthy: state === 'active',
      ready: this.#events.isReady() && state !== 'failed',
      state,
      lastError: this.#events.lastError,
      ...this.#member.gauges(),
      ...this.#events.counters,
    };
  }

  metrics() {
    return metricsOf(this.status(), this.#options.group);
  }

  healthHandler() {
    return healthHandler(this);
  }

  async #runSessions() {
    const { signal } = this.#stopper;
    const { client, syncShards } = this.#options;
    let syncs = [];
    try {
      checkProcess();
      this.#detachedChildren.open();
      syncs = syncShards.map((entry) => syncRepeatedly(client, entry, this.#events, signal));
      while (!signal.aborted) {
        await this.#member.runSession(signal);
        this.#member = this.#member.successor();
        await sleep(BACKOFF_MS, signal);
      }
      this.#endState = 'leaving';
      await this.#linger();
      this.#endState = 'stopped';
    } catch (error) {
      this.#endState = 'failed';
      this.#events.lastError = error;
      throw error;
    } finally {
      this.#stopper.abort();
      this.#awaitedCalls.close();
      this.#detachedChildren.close();
      this.#transport.close();
      await Promise.all(syncs);
      await this.#transport.queuedLogger.flush();
    }
  }

  // Routers learn of a new owner a moment after the handover. Until then the application must keep
  // its port open and reject their calls, since a call that is reset cannot safely be retried.
  async #linger() {
    const leftMs = this.#member.releasedAt + LINGER_MS - performance.now();
    if (this.#options.address && leftMs > 0) {
      await sleep(Math.ceil(leftMs));
    }
  }
}

module.exports = { Worker };
