'use strict';
// Keeps a topic's shards equal to a list.

const { SyncConflictError, toError } = require('./errors');
const { summarize } = require('./events');
const { abortable, sleep } = require('./time');
const { toArray, toRequires } = require('./topic');

const MAX_ATTEMPTS = 5;
const RETRY_DELAY_MS = 100;
const DEFAULT_INTERVAL_MS = 30000;
const MIN_BACKOFF_MS = 1000; // after a failed round
const MAX_BACKOFF_MS = 10000;

async function syncShards(topic, list, logger) {
  if (typeof list !== 'function') {
    throw new TypeError('list must be a function that returns the shards');
  }
  for (let attempt = 1; ; attempt++) {
    try {
      return await trySync(topic, list, logger);
    } catch (error) {
      if (!(error instanceof SyncConflictError) || attempt === MAX_ATTEMPTS) {
        throw error;
      }
    }
    await sleep(jitter(attempt * RETRY_DELAY_MS), topic.signal);
  }
}

async function trySync(topic, list, logger) {
  // The version must be older than the list. Then a shard that the list is too old to have was
  // created after that version, and the cluster does not unlist it.
  const version = await topic.version();
  const items = toArray(await abortable(list({ signal: topic.signal }), topic.signal));
  const response = await topic.sync({ if_version: version, ...encodeList(items) });

  const { created, relisted, unlisted, deferred, invalid } = response;
  const fields = { topic: topic.name };
  for (const [change, names] of Object.entries({ created, relisted, unlisted })) {
    if (names.length > 0) {
      logger.info(fields, `${change} shards of ${topic.name}: ${summarize(names)}`);
    }
  }
  if (invalid.length > 0) {
    const quoted = invalid.map((name) => JSON.stringify(name));
    logger.warn(fields, `skipped invalid shard names for ${topic.name}: ${summarize(quoted)}`);
  }
  return { created, relisted, unlisted, deferred, invalid };
}

// Checks only the types. The cluster judges the list, so that its doctor can report it.
function encodeList(items) {
  // A NULL in a table of tenants is one invalid name, which must not block the others.
  const names = items.map((item) => (item === null ? '' : item));
  if (names.every((name) => typeof name === 'string' || isNamedShard(name))) {
    return { names: names.map(encodeName) };
  }
  return { stream_shards: items.map(encodeStreamShard) };
}

// An object with only a name is more likely a stream shard whose parents were forgotten.
function isNamedShard(item) {
  return typeof item?.name === 'string' && 'requires' in item && !('parents' in item);
}

function encodeName(item) {
  if (typeof item === 'string') {
    return item.toWellFormed(); // A lone surrogate would make the whole request invalid JSON.
  }
  const name = encodeName(item.name);
  const requires = toRequires(item.requires);
  return requires ? { name, requires } : name;
}

function encodeStreamShard(item) {
  if (typeof item?.name !== 'string' || !Array.isArray(item.parents)) {
    throw new TypeError(
      'the list must have only names and { name, requires }, or only objects like { name, parents }',
    );
  }
  const parents = item.parents.filter((parent) => parent != null && parent !== '');
  if (parents.some((parent) => typeof parent !== 'string')) {
    throw new TypeError(`the parents of ${item.name} must be strings`);
  }
  return { name: item.name, parents, requires: toRequires(item.requires) };
}

// Runs an entry of a worker's option syncShards, until the signal is aborted.
async function syncRepeatedly(client, entry, events, signal) {
  const { topic, list, intervalMs = DEFAULT_INTERVAL_MS } = entry;
  let backoffMs = MIN_BACKOFF_MS;
  events.firstSyncs.add(entry);
  while (!signal.aborted) {
    let delayMs = intervalMs;
    try {
      const round = client.syncShards(topic, list, { signal });
      await events.watch(`the sync of ${topic}`, { topic }, round);
      backoffMs = MIN_BACKOFF_MS;
    } catch (thrown) {
      if (signal.aborted) {
        return;
      }
      const fields = { topic, err: toError(thrown) };
      events.reportErrorOfWork(fields, `could not sync the shards of ${topic}`);
      // The worker cannot join until a sync has created its topic.
      delayMs = Math.min(backoffMs, intervalMs);
      backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS);
    }
    events.firstSyncs.delete(entry);
    await sleep(jitter(delayMs), signal);
  }
}

// Keeps processes that have started together from conflicting again and again.
function jitter(meanMs) {
  return meanMs * (0.5 + Math.random());
}

module.exports = { syncRepeatedly, syncShards };
