'use strict';
// What a worker tells the application: logs, callbacks, readiness, counters and the last error.

const { inspect } = require('node:util');

const MAX_LOGGED_SHARDS = 10;

class Events {
  #logger;
  #options;
  lastError;
  firstSyncs = new Set(); // the entries of syncShards that are in their first round

  // These outlast shards and sessions, so that a broken release stays unready when its shards have
  // moved away.
  hasJoined = false;
  hasFailed = false;
  hasSucceeded = false;

  counters = { starts: 0, failures: 0, heartbeats: 0, requestFailures: 0, contactLosses: 0 };

  constructor(logger, options) {
    this.#logger = logger;
    this.#options = options;
  }

  isReady() {
    const hasOnlyFailed = this.hasFailed && !this.hasSucceeded;
    return this.hasJoined && !hasOnlyFailed;
  }

  // Runs the callback of that name, if there is one, and logs its failure.
  async notify(name, ...values) {
    const callback = this.#options[name];
    try {
      await callback?.(...values);
    } catch (error) {
      this.warn(`${name} failed: ${inspect(error)}`);
    }
  }

  announce(event, callbackName, ids) {
    if (ids.length === 0) {
      return;
    }
    ids.sort();
    this.info(`${event} ${summarize(ids)}`);
    this.notify(callbackName, ids);
  }

  info(message) {
    this.#logger.info(`group ${this.#options.group}: ${message}`);
  }

  warn(message, error) {
    this.#logger.warn(`group ${this.#options.group}: ${message}`);
    if (error) {
      this.lastError = error;
    }
  }
}

function summarize(ids) {
  const listed = ids.slice(0, MAX_LOGGED_SHARDS).join(', ');
  const rest = ids.length - MAX_LOGGED_SHARDS;
  return rest > 0 ? `${listed} and ${rest} more` : listed;
}

module.exports = { Events, MAX_LOGGED_SHARDS, summarize };
