'use strict';
// Counts the consecutive failures of the work on one shard, for the back-off and the heartbeat.

const { inspect } = require('node:util');
const { now } = require('./time');

const BACKOFF_MS = 1000; // after an error, and before work that has returned is called again
const MAX_BACKOFF_MS = 10000;
const RECOVERY_MS = 60000; // Work that runs for this long counts as a success.
const PROGRESS_MS = 5000; // This is long enough for work that has saved a higher offset.
const MAX_ERROR_LENGTH = 512;
const COUNT_TO_MOVE = 3; // The cluster moves a shard at this count.

// Includes the chain of causes: the message of fetch(), for example, is only "fetch failed".
function describe(error) {
  let text = String(error);
  for (let at = error.cause; at != null && text.length < MAX_ERROR_LENGTH; at = at.cause) {
    text += `; caused by ${at instanceof Error ? at : inspect(at)}`;
  }
  return text;
}

class Failures {
  failedLoads = 0; // of the shard's copy. They count only if the work fails too.
  #report; // It is repeated until the cluster has acknowledged a count of 0.
  #sent; // what the last heartbeat carried
  #startedAt = Infinity; // of the current call of the work
  #startOffset = 0;
  #hasProgressed = false;

  started(offset) {
    this.#startedAt = now();
    this.#startOffset = offset;
    this.#hasProgressed = false;
  }

  saved(offset) {
    this.#hasProgressed ||= offset > this.#startOffset;
  }

  // Whether the current call ends a run of failures. Progress alone does not: work that saves once
  // and then fails at once must still back off, and move to another worker.
  hasRecovered() {
    const requiredMs = this.#hasProgressed ? PROGRESS_MS : RECOVERY_MS;
    return now() - this.#startedAt >= requiredMs;
  }

  isFailing() {
    return this.#report?.count > 0 && !this.hasRecovered();
  }

  // `error` is undefined if the work has returned. Returns the back-off in milliseconds.
  ended(error, { isFinished = false } = {}) {
    // A finish may still be rejected, and repeated rejections must add up.
    const hasSucceeded = error === undefined && !isFinished;
    if (hasSucceeded || this.hasRecovered()) {
      this.reset();
    }
    this.#startedAt = Infinity;
    if (error === undefined) {
      return BACKOFF_MS;
    }
    const count = (this.#report?.count ?? 0) + this.failedLoads + 1;
    this.failedLoads = 0;
    const text = describe(error)
      .slice(0, MAX_ERROR_LENGTH)
      .replace(/[\0\p{Surrogate}]/gu, '?');
    this.#report = { count, last_error: text };
    return Math.min(BACKOFF_MS * 2 ** (count - 1), MAX_BACKOFF_MS);
  }

  // Records that the work cannot start, with a count that moves the shard.
  blocked(error) {
    this.ended(error);
    this.#report.count = Math.max(this.#report.count, COUNT_TO_MOVE);
  }

  // Returns what the next heartbeat reports, if anything.
  report(hasRoom) {
    if (this.#report && this.hasRecovered()) {
      this.reset();
    }
    this.#sent = hasRoom ? this.#report : undefined;
    return this.#sent;
  }

  acknowledged() {
    if (this.#sent?.count === 0 && this.#report?.count === 0) {
      this.#report = undefined;
    }
  }

  reset() {
    this.failedLoads = 0;
    if (this.#report) {
      this.#report = { count: 0, last_error: '' };
    }
  }
}

module.exports = { Failures, BACKOFF_MS };
