'use strict';
// The public view of an OwnedShard. Each method notes its call, for the detection of stalls.

const { sleep } = require('./time');
const { checkCursor, checkLag, checkLoad, checkTimeLag } = require('./values');

class Shard {
  #owned;

  constructor(owned) {
    this.#owned = owned;
    this.id = owned.id;
    [this.topic, this.name] = owned.id.split('/');
    this.ownerEpoch = owned.ownerEpoch;
  }

  get offset() {
    return this.#owned.saved.offset;
  }

  get text() {
    return this.#owned.saved.text;
  }

  get timeMs() {
    return this.#owned.saved.timeMs;
  }

  get cursor() {
    return this.text || undefined;
  }

  get startTimeMs() {
    return this.cursor ? undefined : this.timeMs;
  }

  get signal() {
    return this.#owned.stopper.signal;
  }

  isMine() {
    this.#owned.activity.called(Shard.prototype.isMine);
    return this.#owned.mayRun();
  }

  async sleep(ms) {
    const { activity } = this.#owned;
    activity.called(Shard.prototype.sleep);
    activity.hasSlept = true;
    if (this.#owned.mayRun()) {
      await activity.waitFor(sleep(ms, this.signal));
    }
    return this.#owned.mayRun();
  }

  save(offset, metadata = {}) {
    this.#owned.activity.called(Shard.prototype.save);
    this.#owned.save(offset, metadata);
  }

  saveCursor(cursor, metadata = {}) {
    this.#owned.activity.called(Shard.prototype.saveCursor);
    this.#owned.save(this.offset + 1, checkCursor(cursor, metadata));
  }

  async flush({ signal } = {}) {
    const { activity } = this.#owned;
    activity.called(Shard.prototype.flush);
    // Failing at each handover would make work that flushes before it acts skip a record.
    const otherSignal = signal === this.signal ? undefined : signal;
    await activity.waitFor(this.#owned.flush(otherSignal));
  }

  finish() {
    this.#owned.activity.called(Shard.prototype.finish);
    this.#owned.finish();
  }

  reportLoad(load) {
    this.#owned.activity.called(Shard.prototype.reportLoad);
    this.#owned.load = checkLoad(load);
  }

  reportLag(lag) {
    this.#owned.activity.called(Shard.prototype.reportLag);
    this.#owned.lag = checkLag(lag);
  }

  reportTimeLag(ms) {
    this.#owned.activity.called(Shard.prototype.reportTimeLag);
    this.#owned.timeLagMs = checkTimeLag(ms);
  }
}

module.exports = { Shard };
