'use strict';
// A shard for unit tests of a work function.

const { setImmediate: nextTurn } = require('node:timers/promises');
const { OffsetRejectedError, ShardLostError } = require('./errors');
const {
  DEFAULT_TEXT_MAX_BYTES,
  checkCursor,
  checkLag,
  checkLoad,
  checkSave,
  checkTimeLag,
} = require('./values');

class FakeShard {
  saves = [];
  sleeps = [];
  finished = false;
  load;
  lag;
  timeLagMs;
  #saved;
  #options;
  #isLost = false;
  #stopper = new AbortController();

  constructor(options = {}) {
    const { id = 'test/0', ownerEpoch = 1, offset = 0, text, timestampMs } = options;
    this.#options = options;
    this.#saved = checkSave(offset, { text, timestampMs }, DEFAULT_TEXT_MAX_BYTES);
    this.flushed = this.#saved;
    this.id = id;
    [this.topic, this.name] = id.split('/');
    this.ownerEpoch = ownerEpoch;
  }

  get offset() {
    return this.#saved.offset;
  }

  get text() {
    return this.#saved.text;
  }

  get timestampMs() {
    return this.#saved.timestampMs;
  }

  get cursor() {
    return this.text || undefined;
  }

  get startTimestampMs() {
    return this.cursor ? undefined : this.timestampMs;
  }

  get signal() {
    return this.#stopper.signal;
  }

  revoke() {
    this.#stopper.abort();
  }

  lose() {
    this.#isLost = true;
    this.revoke();
  }

  isMine() {
    return !this.signal.aborted && !this.finished;
  }

  async sleep(ms) {
    this.sleeps.push(ms);
    if (this.sleeps.length === this.#options.revokeAfterSleeps) {
      this.revoke();
    }
    await nextTurn(); // Otherwise a work loop would starve the test's timers and I/O.
    return this.isMine();
  }

  save(offset, options = {}) {
    this.#saved = checkSave(offset, options, DEFAULT_TEXT_MAX_BYTES);
    this.saves.push(this.#saved);
    if (this.saves.length === this.#options.revokeAfterSaves) {
      this.revoke();
    }
  }

  saveCursor(cursor, options = {}) {
    this.save(this.offset + 1, checkCursor(cursor, options));
  }

  async flush({ signal } = {}) {
    await nextTurn();
    if (signal !== this.signal) {
      signal?.throwIfAborted();
    }
    if (this.#isLost) {
      throw new ShardLostError(`${this.id} is lost`);
    }
    if (this.offset < this.flushed.offset) {
      throw new OffsetRejectedError(`the offset of ${this.id} is below the committed one`);
    }
    this.flushed = this.#saved;
  }

  finish() {
    if (this.isMine()) {
      this.finished = true;
    } else if (!this.finished) {
      console.warn(`the finish of ${this.id} is ignored: its work was told to stop`);
    }
  }

  reportLoad(load) {
    this.load = checkLoad(load);
  }

  reportLag(lag) {
    this.lag = checkLag(lag);
  }

  reportTimeLag(ms) {
    this.timeLagMs = checkTimeLag(ms);
  }
}

module.exports = { FakeShard };
