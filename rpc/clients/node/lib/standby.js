// @ts-check
'use strict';
// The rule "standby": decides when to load each listed shard, and reports which are ready.

const { now } = require('./time');

const MAX_LOADS = 8; // A standby's load starts only while fewer run, warm-ups included.
const FETCH_PAUSE_MS = 1000;
const MAX_BACKOFF_MS = 60000;

/** @typedef {{ offset: number, text: string, timestamp_ms: unknown, address: unknown }} Position */

/**
 * @typedef {object} StandbyResponse
 * @property {{ version: number, refresh_ms: number, shards?: string[] }} [standby]
 * @property {Record<string, Position>} [standby_positions]
 */

class Standby {
  /** @type {Map<string, boolean | undefined>} the readiness that the leader has, if certain */
  listed = new Map();
  #member;
  #version = 0;
  #refreshMs = Infinity;
  /** @type {[string, boolean][]} `standby_ready` of the last heartbeat */
  #sent = [];
  #fetchCount = 0;
  #fetchAt = 0;

  /** @param {import('./member').Member} member */
  constructor(member) {
    this.#member = member;
  }

  // Returns the fields for a heartbeat. Older nodes would reject them.
  report() {
    if (this.#version === 0) {
      return {};
    }
    this.#sent = [];
    for (const [id, known] of this.listed) {
      const copy = this.#member.warmup.copies.get(id);
      const isReady = Boolean(copy?.isUsable()) && copy.failures === 0;
      if (isReady !== known) {
        this.#sent.push([id, isReady]);
        this.listed.set(id, undefined); // The heartbeat may arrive, and its response be lost.
      }
    }
    const fetch = this.#nextLoads();
    this.#fetchCount = fetch.length;
    return {
      standby_version: this.#version,
      standby_ready: this.#sent.length > 0 ? Object.fromEntries(this.#sent) : undefined,
      standby_fetch: fetch.length > 0 ? fetch : undefined,
    };
  }

  /** @param {StandbyResponse} response to the heartbeat of the last report() */
  receive({ standby, standby_positions: positions = {} }) {
    for (const [id, isReady] of this.#sent) {
      this.listed.set(id, isReady);
    }
    if (Object.keys(positions).length < this.#fetchCount) {
      // A fetch ends the long poll, so one that is repeated in vain would be a busy loop.
      this.#fetchAt = now() + FETCH_PAUSE_MS;
    }
    if (standby) {
      const ids = standby.shards ?? [...this.listed.keys()];
      this.#version = standby.version;
      this.#refreshMs = standby.refresh_ms || Infinity;
      this.listed = new Map(ids.map((id) => [id, undefined]));
      // A long poll with the whole list could be abandoned, and then arrive after a change.
      this.#member.wakeup();
    }
  }

  /** @param {StandbyResponse} response */
  startLoads({ standby_positions: positions = {} }) {
    for (const [id, entry] of Object.entries(positions)) {
      if (this.listed.has(id) && this.#dueAt(id) <= now()) {
        this.#member.warmup.start(id, entry, { isWarmup: false });
      }
    }
  }

  // The longest due come first, so that refreshes cannot starve first loads.
  #nextLoads() {
    const time = now();
    // A load that has outlasted the timeout may hang, and must not block the others.
    const since = time - this.#member.options.prepareTimeoutMs;
    const copies = [...this.#member.warmup.copies.values()];
    const running = copies.filter((copy) => copy.phase === 'loading' && copy.changedAt > since);
    if (running.length >= MAX_LOADS || time < this.#fetchAt) {
      return [];
    }
    return [...this.listed.keys()]
      .filter((id) => this.#dueAt(id) <= time)
      .sort((a, b) => this.#dueAt(a) - this.#dueAt(b))
      .slice(0, MAX_LOADS - running.length);
  }

  /** @param {string} id */
  #dueAt(id) {
    const { isLeaving, shards, warmup } = this.#member;
    if (isLeaving || shards.has(id) || id in warmup.announced) {
      return Infinity;
    }
    const copy = warmup.copies.get(id);
    if (!copy) {
      return 0;
    }
    if (copy.phase !== 'idle') {
      return Infinity;
    }
    if (copy.failures > 0 || !copy.isLoaded) {
      return copy.retryAt(MAX_BACKOFF_MS);
    }
    return copy.changedAt + this.#refreshMs * copy.spread;
  }
}

module.exports = { Standby };
