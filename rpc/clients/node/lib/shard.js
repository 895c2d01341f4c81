'use strict';
// What the function that works on a shard gets.

const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { Failures } = require('./failures');
const { now } = require('./watchdog');

const TIMER_MS_MAX = 2 ** 31 - 1;
exports.TIMER_MS_MAX = TIMER_MS_MAX;

exports.Shard = class Shard {
  #member;
  savedSeq = 0; // counts the calls of save()
  ackedSeq = 0;
  rejectedSeq = -1;
  restartAt = 0;
  failures = new Failures();
  activity; // of the current attempt

  constructor(member, id, { owner_epoch: ownerEpoch, offset, text, time: timeMs }) {
    const [topic, name] = id.split('/');
    Object.assign(this, { id, topic, name, ownerEpoch, offset, text, timeMs });
    this.#member = member;
  }

  isMine() {
    this.activity.called(Shard.prototype.isMine);
    return this.mayRun();
  }

  mayRun() {
    return !this.signal.aborted && !this.isFinished && now() < this.#member.stopAt;
  }

  async sleep(ms) {
    const { signal, activity } = this;
    activity.called(Shard.prototype.sleep);
    activity.hasSlept = true;
    if (this.mayRun()) await activity.waitFor(sleep(Math.min(ms, TIMER_MS_MAX), null, { signal }));
    return this.mayRun();
  }

  save(offset, text = '', timeMs = undefined) {
    this.activity.called(Shard.prototype.save);
    if (!Number.isSafeInteger(offset) || offset < 0) {
      throw new TypeError('offset must be a non-negative integer below 2^53');
    }
    if (typeof text !== 'string' || /[\0\p{Surrogate}]/u.test(text)) {
      throw new TypeError('text must be a string without NUL or unpaired surrogates');
    }
    if (!Number.isSafeInteger(timeMs ?? 0)) {
      throw new TypeError('timeMs must be an integer, such as Date.now()');
    }
    // The cluster stores the time as a prefix of the text.
    const limit = this.#member.maxTextBytes - ((timeMs ?? -1) < 0 ? 0 : `ts=${timeMs} `.length);
    if (Buffer.byteLength(text) > limit) {
      throw new RangeError(`text must have at most ${limit} bytes`);
    }
    this.#member.readiness.hasSucceeded ||= offset > this.offset;
    const saved = { owner_epoch: this.ownerEpoch, offset, text: text || undefined, time: timeMs };
    Object.assign(this, { offset, text, timeMs, saved, savedSeq: this.savedSeq + 1 });
    // No heartbeat takes the offset of a shard that is given up.
    if (this.#member.shards.get(this.id) === this) this.#member.pending.add(this);
    else this.ackedSeq = this.rejectedSeq = this.savedSeq;
  }

  async flush() {
    const member = this.#member,
      seq = this.savedSeq;
    this.activity.called(Shard.prototype.flush);
    member.wakeup();
    while (this.ackedSeq < seq && now() < member.stopAt) {
      await this.activity.waitFor(once(member, 'change'));
    }
    return this.ackedSeq >= seq && this.rejectedSeq < seq;
  }

  finish() {
    this.activity.called(Shard.prototype.finish);
    this.isFinished = true;
  }

  reportLoad(load) {
    this.activity.called(Shard.prototype.reportLoad);
    if (typeof load !== 'number') throw new TypeError('load must be a number');
    this.load = Number.isFinite(load) ? Math.min(load, Number.MAX_SAFE_INTEGER) : undefined;
  }

  reportLag(lag) {
    this.activity.called(Shard.prototype.reportLag);
    if (!Number.isSafeInteger(lag)) throw new TypeError('lag must be an integer below 2^53');
    this.lag = Math.max(lag, 0);
  }
};
