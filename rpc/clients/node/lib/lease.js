'use strict';
// Work may run for two thirds of a lease, and has the last third to stop.

const { now } = require('./time');

class Lease {
  validMs = 0;
  stopAt = 0; // when work is asked to stop
  endsAt = 0; // when work that still runs is killed
  #timers = [];
  #onLapse;
  #onPause;
  #onExpiry;

  constructor({ onLapse, onPause, onExpiry }) {
    this.#onLapse = onLapse;
    this.#onPause = onPause;
    this.#onExpiry = onExpiry;
  }

  // The lease counts from the sending of the heartbeat, since its response may have been delayed.
  renew(sentAt, validMs) {
    // The timer may be late. Work that has seen the pause in isMine() must remain stopped.
    if (!this.permitsWork()) {
      this.#lapse();
    }
    this.validMs = validMs;
    this.stopAt = sentAt + (validMs * 2) / 3;
    this.endsAt = sentAt + validMs;
    this.clearTimers();
    this.#timers = [runAt(this.stopAt, () => this.#lapse()), runAt(this.endsAt, this.#onExpiry)];
  }

  pause() {
    this.stopAt = 0; // A timer may fire slightly before the clock reaches its time.
    this.#onPause();
  }

  wasGranted() {
    return this.endsAt > 0;
  }

  // This reads the clock, since timers are late after a suspend or a blocked event loop.
  permitsWork() {
    return now() < this.stopAt;
  }

  hasEnded() {
    return now() >= this.endsAt;
  }

  clearTimers() {
    this.#timers.forEach(clearTimeout);
  }

  // The lease was not renewed in time. Both the timer and the late renewal may notice that.
  #lapse() {
    const isPaused = this.stopAt === 0;
    if (!isPaused) {
      this.#onLapse();
      this.pause();
    }
  }
}

function runAt(time, action) {
  return setTimeout(action, Math.max(time - now(), 1)).unref();
}

module.exports = { Lease };
