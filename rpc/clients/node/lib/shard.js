'use strict';
// What the function that works on a shard gets.

const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { now } = require('./keeper');

exports.Shard = class Shard {
  #member;
  saves = 0;
  answered = 0; // how many of the saves the cluster has heard

  constructor(member, id, { owner_epoch: ownerEpoch, offset, text, time: timeMs }) {
    const [topic, name] = id.split('/');
    Object.assign(this, { id, topic, name, ownerEpoch, offset, text, timeMs });
    this.#member = member;
  }

  isMine() {
    return !this.signal.aborted && !this.isFinished && now() < this.#member.stopAt;
  }

  async sleep(ms) {
    if (this.isMine()) await sleep(ms, undefined, { signal: this.signal }).catch(() => {});
    return this.isMine();
  }

  save(offset, text = '', timeMs = undefined) {
    if (!Number.isSafeInteger(offset) || offset < this.offset) {
      throw new RangeError(`the offset of ${this.id} must be an integer from ${this.offset} on`);
    }
    Object.assign(this, { offset, text, timeMs, saves: this.saves + 1 });
  }

  async flush() {
    const { saves } = this;
    this.#member.hurry();
    while (this.answered < saves && now() < this.#member.stopAt) await once(this.#member, 'change');
    return this.answered >= saves && !this.isRefused;
  }

  finish() {
    this.isFinished = true;
  }

  reportLoad(load) {
    this.load = load;
  }
};
