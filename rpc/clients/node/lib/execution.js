'use strict';
// Runs the work on a member's shards.

const { isInterruption, toError } = require('./errors');
const { MAX_LOGGED_SHARDS } = require('./events');
const { Activity } = require('./stalls');
const { now } = require('./time');

const MAX_STOP_MS = 5000; // With a long session, work is overdue this long after it must stop.

class Execution {
  running = new Set(); // each OwnedShard whose work has not settled
  #overdue = new Set(); // those of them that are slow to stop
  #member;

  constructor(member) {
    this.#member = member;
  }

  runningIds() {
    return [...this.running].map((shard) => shard.id);
  }

  stopAll() {
    for (const shard of this.running) {
      shard.stopper.abort();
    }
  }

  startIdleShards() {
    const member = this.#member;
    for (const shard of member.shards.values()) {
      // The work that has just begun may have called stop().
      if (member.isLeaving) {
        return;
      }
      const isIdle = !shard.isRunning() && !shard.isFinished && now() >= shard.restartAt;
      if (!isIdle || !shard.isAssigned() || !member.lease.permitsWork()) {
        continue;
      }
      const isPrepared = member.warmup.claim(shard.id);
      if (isPrepared) {
        this.#run(shard);
      }
    }
  }

  async #run(shard) {
    const { work } = this.#member.options;
    const stopper = new AbortController();
    stopper.signal.addEventListener('abort', () => this.#warnIfOverdue(shard, stopper));
    shard.stopper = stopper;
    shard.activity = new Activity();
    shard.failures.started(shard.saved.offset);
    this.running.add(shard);
    this.#updateWatchdog();

    let error;
    try {
      if (shard.mayRun()) {
        this.#member.events.counters.starts++;
        await work(shard.handle);
      }
    } catch (thrown) {
      error = toError(thrown);
    }
    this.#recordOutcome(shard, error);

    this.running.delete(shard);
    this.#overdue.delete(shard);
    stopper.abort();
    this.#updateWatchdog();
    this.#member.emit('change');
  }

  #recordOutcome(shard, error) {
    const { events } = this.#member;
    const failure = isInterruption(error, shard.stopper.signal) ? undefined : error;
    const fields = { shard: shard.id, err: error };
    if (failure) {
      events.counters.failures++;
      events.reportError(fields, `the work on ${shard.id} failed`);
    } else if (error && shard.mayRun()) {
      // It may use a shard of an earlier epoch, and would otherwise restart in silence for ever.
      events.warn(fields, `the work reports a lost shard, but still owns ${shard.id}`);
    }
    if (shard.failures.hasRecovered()) {
      events.hasSucceeded = true;
    }
    const backoffMs = shard.failures.ended(failure, { isFinished: shard.isFinished });

    // Work that was told to stop says nothing about readiness, and resumes without a back-off.
    const wasStopped = !shard.mayRun() && !shard.isFinished;
    if (!wasStopped) {
      shard.restartAt = now() + backoffMs;
      if (!error) {
        events.hasSucceeded = true;
      } else if (failure) {
        events.hasFailed = true;
      }
    }
    if (!shard.mayRun() || failure) {
      this.#member.wakeup(); // There is a release or a failure to report.
    }
  }

  // The watchdog must learn when the first work begins and the last one ends. A message for each of
  // many shards is too slow.
  #updateWatchdog() {
    if (this.running.size <= MAX_LOGGED_SHARDS) {
      this.#member.updateWatchdog();
    }
  }

  // Work has a third of the lease to stop. The warning comes after half of that.
  #warnIfOverdue(shard, stopper) {
    const isSameAttempt = () => shard.isRunning() && shard.stopper === stopper;
    if (!isSameAttempt()) {
      return;
    }
    const { events, lease } = this.#member;
    const graceMs = Math.round(Math.min(lease.validMs / 6, MAX_STOP_MS));
    setTimeout(() => {
      if (!isSameAttempt()) {
        return;
      }
      this.#overdue.add(shard);
      if (this.#overdue.size <= MAX_LOGGED_SHARDS) {
        const { stack } = shard.activity.lastCall;
        events.warn(
          { shard: shard.id },
          `the work on ${shard.id} has not stopped within ${graceMs} ms; ${stack}`,
        );
      }
    }, graceMs).unref();
  }
}

module.exports = { Execution };
