'use strict';
// What the function that works on a shard gets.

const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { now } = require('./clock');

exports.Shard = class Shard {
  #member;
  // The member uses these.
  stopper = new AbortController();
  isDropped = false;
  isFinished = false;
  saves = 0;
  savesAnswered = 0;
  savesStored = 0;
  restsUntil = 0;
  load;

  constructor(member, id, start) {
    this.#member = member;
    this.id = id;
    [this.topic, this.name] = id.split('/');
    this.ownerEpoch = start.owner_epoch;
    this.offset = start.offset;
    this.text = start.text;
    this.timeMs = start.time;
  }

  get signal() {
    return this.stopper.signal;
  }

  isMine() {
    return !this.signal.aborted && !this.isFinished && now() < this.#member.stopAt;
  }

  async sleep(ms) {
    await sleep(ms, undefined, { signal: this.signal }).catch(() => {});
    return this.isMine();
  }

  save(offset, text = '', timeMs = undefined) {
    if (!Number.isSafeInteger(offset) || offset < this.offset) {
      throw new RangeError(`the offset of ${this.id} must be an integer from ${this.offset} on`);
    }
    Object.assign(this, { offset, text, timeMs });
    this.saves++;
  }

  async flush() {
    const { saves } = this;
    this.#member.hurry();
    while (this.savesAnswered < saves && now() < this.#member.stopAt) {
      await once(this.#member, 'change');
    }
    return this.savesStored >= saves;
  }

  finish() {
    this.isFinished = true;
  }

  reportLoad(load) {
    this.load = load;
  }

  drop() {
    this.isDropped = true;
    this.stopper.abort();
  }

  progress() {
    return { owner_epoch: this.ownerEpoch, offset: this.offset, text: this.text, time: this.timeMs };
  }
};
