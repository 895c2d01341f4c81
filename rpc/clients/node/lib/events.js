'use strict';
// What a worker tells the application: logs, callbacks, readiness, counters and the last error.

const { toError } = require('./errors');

const MAX_LOGGED_SHARDS = 10;
const SLOW_CALL_MS = 60000;
const ONLY_FAILED =
  'the worker is not ready, because its work has only ever failed. It becomes ready when work on ' +
  'a shard succeeds. If it has no shard left, fix the cause and restart it';

class Events {
  #logger;
  #queuedLogger;
  #options;
  #quietUntil = new Map(); // for each subject of watch()
  lastError;
  firstSyncs = new Set(); // the entries of syncShards that are in their first round

  // These outlast shards and sessions, so that a broken release stays unready when its shards have
  // moved away.
  hasJoined = false;
  #hasFailed = false;
  hasSucceeded = false;

  counters = {
    startCount: 0,
    failureCount: 0,
    heartbeatCount: 0,
    requestFailureCount: 0,
    contactLossCount: 0,
  };

  constructor({ logger, queuedLogger }, options) {
    this.#logger = logger;
    this.#queuedLogger = queuedLogger;
    this.#options = options;
  }

  hasOnlyFailed() {
    return this.#hasFailed && !this.hasSucceeded;
  }

  isReady() {
    return this.hasJoined && !this.hasOnlyFailed();
  }

  // Work has failed by itself.
  noteFailure() {
    if (!this.#hasFailed && !this.hasSucceeded) {
      this.warn({}, ONLY_FAILED);
    }
    this.#hasFailed = true;
  }

  // Runs the callback of that name, if there is one, and logs its failure with the fields.
  async notify(name, values = [], fields = {}) {
    const callback = this.#options[name];
    try {
      await this.watch(`the callback ${name}`, fields, callback?.(...values));
    } catch (error) {
      const subject = fields.shard ? `${name} of ${fields.shard}` : name;
      this.warnOfWork({ ...fields, err: toError(error) }, `${subject} failed`);
    }
  }

  // Awaits the result of a sync or a callback, and warns at intervals while it does not settle.
  async watch(subject, fields, result) {
    const beganAt = performance.now();
    const timer = setInterval(() => this.#warnOfSlowCall(subject, fields, beganAt), SLOW_CALL_MS);
    timer.unref();
    try {
      await result;
    } finally {
      clearInterval(timer);
    }
  }

  #warnOfSlowCall(subject, fields, beganAt) {
    // Thousands of calls of `unload` may hang for one reason.
    if (performance.now() < (this.#quietUntil.get(subject) ?? 0)) {
      return;
    }
    this.#quietUntil.set(subject, performance.now() + SLOW_CALL_MS / 2);
    const seconds = Math.round((performance.now() - beganAt) / 1000);
    const err = new Error(`${subject} has not returned for ${seconds} s`);
    this.reportError({ ...fields, err }, 'a call is overdue');
  }

  announce(event, callbackName, ids) {
    if (ids.length === 0) {
      return;
    }
    ids.sort();
    this.info(shardFields(ids), `${event} ${summarize(ids)}`);
    this.notify(callbackName, [ids]);
  }

  info(fields, message) {
    this.#queuedLogger.info({ group: this.#options.group, ...fields }, message);
  }

  warn(fields, message) {
    this.#queuedLogger.warn({ group: this.#options.group, ...fields }, message);
  }

  // A line about the application's own code is not queued, so it is never dropped.
  warnOfWork(fields, message) {
    this.#logger.warn({ group: this.#options.group, ...fields }, message);
  }

  // Logs a warning, and keeps its error for the status.
  reportError(fields, message) {
    this.warn(fields, message);
    this.lastError = fields.err;
  }

  // The same for an error of the application's own code.
  reportErrorOfWork(fields, message) {
    this.warnOfWork(fields, message);
    this.lastError = fields.err;
  }
}

// The fields of a message about several shards. There may be thousands.
function shardFields(ids) {
  return { shards: ids.slice(0, MAX_LOGGED_SHARDS), shardCount: ids.length };
}

function summarize(ids) {
  const listed = ids.slice(0, MAX_LOGGED_SHARDS).join(', ');
  const rest = ids.length - MAX_LOGGED_SHARDS;
  return rest > 0 ? `${listed} and ${rest} more` : listed;
}

module.exports = { Events, MAX_LOGGED_SHARDS, ONLY_FAILED, shardFields, summarize };
