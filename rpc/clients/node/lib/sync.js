'use strict';
// Keeps a topic's shards equal to a list.

const { EmptyListError, toError } = require('./errors');
const { summarize } = require('./events');
const { presentNames, withDescendants } = require('./lineage');
const { abortable, sleep } = require('./time');
const { batches, toNames } = require('./topic');

const MAX_ATTEMPTS = 5;
const RETRY_DELAY_MS = 100;
const DEFAULT_INTERVAL_MS = 30000;
const MIN_BACKOFF_MS = 1000; // after a failed round
const MAX_BACKOFF_MS = 10000;

async function syncShards(topic, list, logger) {
  if (typeof list !== 'function') {
    throw new TypeError('list must be a function that returns the names');
  }
  const result = { created: [], deleted: [], deferred: [] };
  for (let attempt = 1; ; attempt++) {
    try {
      await trySync(topic, list, logger, result);
      return result;
    } catch (error) {
      if (error?.code !== 'INVALID_UPDATE_VERSION' || attempt === MAX_ATTEMPTS) {
        throw error;
      }
    }
    await sleep(jitter(attempt * RETRY_DELAY_MS), topic.signal);
  }
}

async function trySync(topic, list, logger, result) {
  // The version must be older than the list. Then a shard that the list is too old to have was
  // created after that version, and the cluster rejects its deletion.
  const listing = await topic.read();
  const names = await abortable(list({ signal: topic.signal }), topic.signal);
  const wanted = new Set(toNames(names));
  if (wanted.size === 0) {
    throw new EmptyListError(`the list of shards for ${topic.name} is empty`);
  }

  const present = presentNames(listing.partitions);
  const kept = withDescendants(listing.partitions, wanted);
  const absent = [...wanted].filter((name) => !present.has(name));
  const missing = absent.filter((name) => !listing.ending.has(name));
  const surplus = [...listing.live].filter((name) => !kept.has(name));
  result.deferred = absent.filter((name) => listing.ending.has(name));

  // Creation comes first, so that a list with an invalid name deletes nothing.
  let { version } = listing;
  for (const batch of batches(missing)) {
    version = await topic.change({ create: batch, if_version: version });
    result.created.push(...batch);
    logger.info(`created shards of ${topic.name}: ${summarize(batch)}`);
  }
  for (const batch of batches(surplus)) {
    version = await topic.change({ delete: batch, if_version: version });
    result.deleted.push(...batch);
    logger.info(`deleted shards of ${topic.name}: ${summarize(batch)}`);
  }
}

// Runs an entry of a worker's option syncShards, until the signal is aborted.
async function syncRepeatedly(client, entry, events, signal) {
  const { topic, list, intervalMs = DEFAULT_INTERVAL_MS } = entry;
  let backoffMs = MIN_BACKOFF_MS;
  while (!signal.aborted) {
    let delayMs = intervalMs;
    try {
      await client.syncShards(topic, list, { signal });
      backoffMs = MIN_BACKOFF_MS;
    } catch (thrown) {
      if (signal.aborted) {
        return;
      }
      const error = toError(thrown);
      events.warn(`the shards of ${topic} were not synced: ${error}`, error);
      // The worker cannot join until a sync has created its topic.
      delayMs = Math.min(backoffMs, intervalMs);
      backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS);
    }
    await sleep(jitter(delayMs), signal);
  }
}

// Keeps processes that have started together from conflicting again and again.
function jitter(meanMs) {
  return meanMs * (0.5 + Math.random());
}

module.exports = { syncRepeatedly, syncShards };
