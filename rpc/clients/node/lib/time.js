'use strict';
// The clock of leases, and waits that a signal can end. All times are in milliseconds.

const os = require('node:os');
const timers = require('node:timers/promises');

const MAX_TIMER_MS = 2 ** 31 - 1; // A longer timer would fire at once.
const CLOCK_POLL_MS = 100; // Timers stop during suspend, so the end of a lease needs polling.

let lastReading = {};

// All processes share this clock. On Linux it runs during suspend.
function now() {
  if (process.platform !== 'linux') {
    return Number(process.hrtime.bigint() / 1000000n);
  }
  // os.uptime() opens a file, so a reading serves for a millisecond. The time of day shows that
  // the machine was suspended, and the monotonic clock is right even if that time is set.
  // A test's fake timers freeze performance.now() and process.hrtime(), but not this one.
  const wallMs = Date.now();
  const monotonicMs = Math.floor(process.uptime() * 1000);
  if (wallMs !== lastReading.wallMs || monotonicMs !== lastReading.monotonicMs) {
    lastReading = { wallMs, monotonicMs, uptimeMs: os.uptime() * 1000 };
  }
  return lastReading.uptimeMs;
}

// Returns a timer for a time of that clock. It does not keep the process alive.
function runAt(time, action) {
  return setTimeout(action, Math.max(time - now(), 1)).unref();
}

// Resolves after the time, or as soon as the optional signal is aborted.
async function sleep(ms, signal) {
  try {
    await timers.setTimeout(Math.min(ms, MAX_TIMER_MS), undefined, { signal });
  } catch (error) {
    if (!signal?.aborted) {
      throw error;
    }
  }
}

// Settles like the promise, unless the optional signal is aborted first.
function abortable(promise, signal) {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    signal?.addEventListener('abort', abort);
    if (signal?.aborted) {
      abort();
    }
    Promise.resolve(promise)
      .then(resolve, reject)
      .finally(() => signal?.removeEventListener('abort', abort));
  });
}

module.exports = { CLOCK_POLL_MS, MAX_TIMER_MS, abortable, now, runAt, sleep };
