'use strict';
// One membership in a group. It keeps the rules of a client, which docs/WORKERS.md names.

const { randomUUID } = require('node:crypto');
const { EventEmitter, once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { ANSWER_MS, HOLD_MS, RosterError, pathOf, warn } = require('./client');
const { Keeper, now } = require('./keeper');
const { Shard } = require('./shard');

const REST_MS = 1000; // after a refusal, and before work that has ended by itself is called again

const byId = (shards, valueOf) => Object.fromEntries(shards.map((s) => [s.id, valueOf(s)]));

class Member extends EventEmitter {
  told = { version: 0, shards: {}, release: {} }; // what the cluster has said
  stopAt = 0; // the promise
  end = 0;
  shards = new Map();
  running = new Map(); // what stops the work on each shard that has any
  isLeaving = false;
  keeper = new Keeper();

  constructor(client, group, topics, work, { address, sessionMs, capacity, name, backMs = 0 }) {
    super().setMaxListeners(0);
    Object.assign(this, { client, work, backMs });
    this.about = { topics, address, session_ms: sessionMs, capacity, name };
    this.path = pathOf('groups', group, 'members', randomUUID());
  }

  // Resolves when the member has left or was removed, and none of its work runs.
  async live() {
    await this.keeper.start(`${this.path}?back_ms=${this.backMs}`);
    try {
      this.tellKeeper();
      while (!this.isLeaving || this.hasToTell()) {
        const [status, told] = await this.beat();
        if ([404, 409, 410, 429].includes(status) || (status === 401 && this.told.version)) {
          warn(`a beat was refused: ${told.message}`);
          if (status === 410) break;
          await sleep(REST_MS);
        } else if (status !== 200 && status !== 503) {
          throw new RosterError(status, told);
        }
      }
    } finally {
      this.leave();
      this.pause();
      while (this.running.size > 0) await once(this, 'change');
      try {
        if (this.hasToTell()) await this.beat(); // Progress counts even if the answer is 410.
      } finally {
        await this.keeper.dismiss(Math.max(this.end - now(), REST_MS));
      }
    }
  }

  hasToTell() {
    return this.shards.size + Object.keys(this.told.release).length > 0 && now() < this.end;
  }

  leave() {
    this.isLeaving = true;
    this.running.forEach((stopper) => stopper.abort());
    this.hurry();
  }

  pause() {
    this.stopAt = 0;
    this.running.forEach((stopper) => stopper.abort());
    this.emit('change');
  }

  // The next beat goes now, and the held one counts as lost.
  hurry() {
    this.isUrgent = true;
    this.answerHeld?.([503, {}]);
  }

  async beat() {
    const sent = now(), leftMs = Math.max(this.stopAt - sent, 0), shards = [...this.shards.values()];
    const waitMs = this.isUrgent ? 0 : Math.floor(Math.min(leftMs / 2, HOLD_MS));
    const saves = new Map(shards.filter((s) => s.saves > s.answered).map((s) => [s, s.saves]));
    const finished = shards.filter((s) => s.isFinished && !this.running.has(s.id));
    const released = Object.entries(this.told.release).filter(([id]) => !this.running.has(id));
    const beat = JSON.stringify({
      ...this.about,
      version: sent < this.end ? this.told.version : 0,
      wait_ms: waitMs,
      leaving: this.isLeaving && !this.backMs,
      progress: byId([...saves.keys()], (s) => (
        { owner_epoch: s.ownerEpoch, offset: s.offset, text: s.text, time: s.timeMs })),
      released: Object.fromEntries(released),
      finished: byId(finished, (s) => s.ownerEpoch),
      load: byId(shards, (s) => s.load),
    });
    const timeoutMs = waitMs + (leftMs ? Math.max(leftMs / 4, 1000) : ANSWER_MS);
    const [status, told] = await new Promise((resolve) => {
      Object.assign(this, { isUrgent: false, answerHeld: waitMs ? resolve : null });
      this.client.attempt('PUT', this.path, beat, timeoutMs).then(resolve);
    });
    this.isUrgent ||= status !== 200;
    if (status === 200) {
      const { refused = {} } = told;
      for (const id in refused) warn(`the progress of ${id} did not count: ${refused[id]}`);
      for (const [s, answered] of saves) Object.assign(s, { answered, isRefused: s.id in refused });
      this.follow(told, sent);
      // If that was refused, the next answer starts the work.
      for (const shard of finished) shard.isFinished = !(shard.id in refused);
      this.emit('change');
    }
    return [status, told];
  }

  // Takes the promise, stops the work that the share does not name, and starts the rest.
  follow({ valid_ms: validMs, version, shards = this.told.shards, release = {} }, sent) {
    Object.assign(this, { stopAt: sent + validMs * 2 / 3, end: sent + validMs });
    this.tellKeeper();
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.pause(), Math.max(this.stopAt - now(), 1)).unref();
    this.told = { version, shards: this.isLeaving ? {} : shards, release };
    for (const [id, shard] of this.shards) {
      if (this.told.shards[id]?.owner_epoch === shard.ownerEpoch) continue;
      if (this.running.has(id)) this.running.get(id).abort();
      else if (shard.answered === shard.saves) this.shards.delete(id);
    }
    for (const [id, start] of Object.entries(this.told.shards)) {
      if (this.isLeaving) break; // The work that has just begun may have called stop().
      if (!this.shards.has(id)) this.shards.set(id, new Shard(this, id, start));
      const shard = this.shards.get(id);
      const mayRun = shard.ownerEpoch === start.owner_epoch && !shard.isFinished;
      if (mayRun && !this.running.has(id) && now() < this.stopAt) this.run(shard);
    }
  }

  async run(shard, stopper = new AbortController()) {
    shard.signal = stopper.signal;
    this.running.set(shard.id, stopper);
    if (this.running.size === 1) this.tellKeeper();
    try {
      if (shard.isMine()) await this.work(shard);
    } catch (error) {
      const wasStopped = shard.signal.aborted && error?.name === 'AbortError';
      if (!wasStopped) warn(`the work on ${shard.id} has failed: ${error?.stack ?? error}`);
    }
    await shard.sleep(REST_MS);
    stopper.abort();
    this.running.delete(shard.id);
    if (this.running.size === 0) this.tellKeeper();
    if (shard.isFinished || this.isLeaving) this.hurry();
    this.emit('change');
  }

  tellKeeper() {
    this.keeper.tell(this.running.size > 0 ? this.end : 0, this.client.nodes);
  }
}

module.exports = { Member, REST_MS };
