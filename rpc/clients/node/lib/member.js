'use strict';
// One membership in a group, from its first beat to its DELETE.

const { randomUUID } = require('node:crypto');
const { EventEmitter, once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { ANSWER_MS, HOLD_MS, Unreachable, pathOf, restAfter } = require('./client');
const { now } = require('./clock');
const { Keeper } = require('./keeper');
const { Shard } = require('./shard');

const REST_MS = 1000; // after a refusal, and before work that has ended by itself is called again
const PROMPT_MS = 1000; // While work goes on, a silent node gets so long, or a ninth of the promise.

const byId = (shards, valueOf) => Object.fromEntries(shards.map((s) => [s.id, valueOf(s)]));

class Member extends EventEmitter {
  id = randomUUID();
  version = 0;
  share = {};
  release = {};
  validMs = 0;
  stopAt = 0;
  end = 0;
  shards = new Map();
  running = new Set();
  isLeaving = false;
  isUrgent = false;

  constructor(client, group, topics, work, options) {
    super();
    this.setMaxListeners(0);
    const { address, sessionMs, capacity, name, backMs, warn = console.warn } = options;
    Object.assign(this, { client, work, backMs });
    this.warn = (message) => warn(`roster: ${message}`);
    this.about = { topics, address, session_ms: sessionMs, capacity, name };
    this.path = pathOf('groups', group, 'members', this.id);
  }

  // Resolves when the member has left or was removed, and none of its work runs.
  async live() {
    const farewell = this.backMs ? `${this.path}?back_ms=${this.backMs}` : this.path;
    this.keeper = await Keeper.start(this.client, farewell);
    try {
      await this.keepBeating();
    } finally {
      this.leave();
      this.pause();
      while (this.running.size > 0) await once(this, 'change');
      // Progress counts even if the answer is 410.
      if (this.shards.size > 0 && now() < this.end) await this.beat(true).catch(() => {});
      if (now() < this.end) {
        await this.client.call('DELETE', farewell).catch((error) => {
          this.warn(`could not leave, so the shards wait for the session's end: ${error.message}`);
        });
      }
      this.keeper.dismiss();
    }
  }

  leave() {
    this.isLeaving = true;
    for (const shard of this.shards.values()) shard.drop();
    this.hurry();
  }

  pause() {
    clearTimeout(this.pauseTimer);
    this.stopAt = 0;
    for (const shard of this.shards.values()) shard.stopper.abort();
    this.emit('change');
  }

  hurry() {
    this.isUrgent = true;
    this.abandonBeat?.();
  }

  async keepBeating() {
    let failures = 0;
    while (!this.isLeaving || (this.shards.size > 0 && now() < this.end)) {
      try {
        await this.beat(failures > 0);
        failures = 0;
      } catch (error) {
        if (error instanceof Unreachable) {
          if (++failures % 100 === 10) this.warn(`no leader answers: ${error.message}`);
          await restAfter(failures);
          continue;
        }
        const mayBeRenewed = error.status === 401 && this.version > 0;
        if (![404, 409, 410, 429].includes(error.status) && !mayBeRenewed) throw error;
        this.warn(`a beat was refused: ${error.message}`);
        if (error.status === 410) return;
        await sleep(REST_MS);
      }
    }
  }

  async beat(isRepeated) {
    const sent = now();
    const mayWait = sent + this.validMs / 3 < this.stopAt && !this.isUrgent && !isRepeated;
    const waitMs = mayWait ? Math.min(Math.ceil(this.validMs / 4), HOLD_MS) : 0;
    this.isUrgent = false;
    const shards = [...this.shards.values()];
    const saves = new Map(shards.filter((s) => s.saves > s.savesAnswered).map((s) => [s, s.saves]));
    const idle = shards.filter((s) => !this.running.has(s.id));
    const over = idle.filter((s) => s.isDropped);
    const finished = idle.filter((s) => s.isFinished);
    const released = Object.entries(this.release).filter(([id]) => !this.running.has(id));
    const told = await this.ask({
      ...this.about,
      version: sent < this.end ? this.version : 0,
      wait_ms: waitMs,
      leaving: this.isLeaving && !this.backMs,
      progress: byId([...saves.keys()], (s) => s.progress()),
      released: Object.fromEntries(released),
      finished: byId(finished, (s) => s.ownerEpoch),
      load: byId(shards, (s) => s.load),
    }, waitMs + (sent < this.stopAt ? Math.max(PROMPT_MS, this.validMs / 9) : ANSWER_MS));
    if (!told) return;
    this.settle(told.refused ?? {}, saves, finished, over);
    this.renew(sent, told.valid_ms);
    this.follow(told);
    this.emit('change');
  }

  // Resolves to nothing if something urgent comes while the beat is held.
  ask(beat, timeoutMs) {
    return new Promise((resolve, reject) => {
      this.abandonBeat = beat.wait_ms > 0 ? resolve : undefined;
      this.client.attempt('PUT', this.path, beat, timeoutMs).then(resolve, reject);
    });
  }

  // The cluster has heard what the beat said.
  settle(refused, saves, finished, over) {
    for (const [id, reason] of Object.entries(refused)) {
      this.warn(`the progress of ${id} did not count: ${reason}`);
    }
    for (const [shard, count] of saves) {
      shard.savesAnswered = count;
      if (!(shard.id in refused)) shard.savesStored = count;
    }
    for (const shard of finished) shard.isFinished = !(shard.id in refused);
    for (const shard of over) this.shards.delete(shard.id);
  }

  renew(sent, validMs) {
    Object.assign(this, { validMs, end: sent + validMs, stopAt: sent + validMs * 2 / 3 });
    this.tellKeeper();
    clearTimeout(this.pauseTimer);
    this.pauseTimer = setTimeout(() => this.pause(), Math.max(0, this.stopAt - now())).unref();
  }

  // Stops the work that the share does not name, and starts the work that it names.
  follow(told) {
    this.version = told.version;
    this.release = told.release ?? {};
    this.share = told.shards ?? this.share;
    for (const shard of this.shards.values()) {
      if (this.share[shard.id]?.owner_epoch !== shard.ownerEpoch) shard.drop();
    }
    for (const [id, start] of Object.entries(this.share)) {
      if (this.isLeaving || this.running.has(id)) continue;
      if (!this.shards.has(id)) this.shards.set(id, new Shard(this, id, start));
      const shard = this.shards.get(id);
      if (!shard.isDropped) shard.stopper = new AbortController();
      if (shard.isMine() && now() >= shard.restsUntil) this.run(shard);
    }
  }

  async run(shard) {
    this.running.add(shard.id);
    this.tellKeeper();
    try {
      if (shard.isMine()) await this.work(shard);
    } catch (error) {
      const wasStopped = shard.signal.aborted && error?.name === 'AbortError';
      if (!wasStopped) this.warn(`the work on ${shard.id} has failed: ${error?.stack ?? error}`);
    }
    this.running.delete(shard.id);
    this.tellKeeper();
    if (now() < this.stopAt) shard.restsUntil = now() + REST_MS;
    if (shard.isFinished || this.isLeaving) this.hurry();
    shard.stopper.abort();
    this.emit('change');
  }

  tellKeeper() {
    this.keeper.killAt(this.running.size > 0 ? this.end : 0);
  }
}

module.exports = { Member, REST_MS };
