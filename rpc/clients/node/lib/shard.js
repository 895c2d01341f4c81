'use strict';
// What the function that works on a shard gets.

const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { now } = require('./keeper');

const TIMER_MS_MAX = 2 ** 31 - 1;

exports.Shard = class Shard {
  #member;
  savedIn = 0; // numbers of beats
  refusedIn = -1;
  restsUntil = 0;

  constructor(member, id, { owner_epoch: ownerEpoch, offset, text, time: timeMs }) {
    const [topic, name] = id.split('/');
    Object.assign(this, { id, topic, name, ownerEpoch, offset, text, timeMs });
    this.#member = member;
  }

  isMine() {
    return !this.signal.aborted && !this.isFinished && now() < this.#member.stopAt;
  }

  async sleep(ms) {
    const { signal } = this;
    if (this.isMine()) await sleep(Math.min(ms, TIMER_MS_MAX), null, { signal }).catch(() => {});
    return this.isMine();
  }

  save(offset, text = '', timeMs = undefined) {
    if (!Number.isSafeInteger(offset)) throw new TypeError('an offset must be an integer');
    const progress = { owner_epoch: this.ownerEpoch, offset, text, time: timeMs };
    Object.assign(this, { offset, text, timeMs, progress, savedIn: this.#member.beats + 1 });
    // No beat takes the progress of a shard that is given up.
    if (this.#member.shards.get(this.id) !== this) this.refusedIn = this.savedIn;
  }

  async flush() {
    const member = this.#member, beat = this.savedIn;
    member.hurry();
    while (member.answered < beat && now() < member.stopAt) await once(member, 'change');
    return member.answered >= beat && this.refusedIn < beat;
  }

  finish() {
    this.isFinished = true;
  }

  reportLoad(load) {
    this.load = load;
  }
};
