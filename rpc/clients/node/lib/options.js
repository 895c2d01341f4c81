'use strict';
// Checks a worker's options, as far as the cluster cannot.

const { Client } = require('./client');

const TYPES = {
  client: 'object',
  group: 'string',
  topics: 'array',
  work: 'function',
  address: 'string',
  name: 'string',
  rack: 'string',
  capacity: 'number',
  startFrom: 'string',
  sessionTimeoutMs: 'number',
  releaseTimeoutMs: 'number',
  restartTimeoutMs: 'number',
  drainTimeoutMs: 'number',
  prepareTimeoutMs: 'number',
  syncShards: 'array',
  prepare: 'function',
  discard: 'function',
  unload: 'function',
  onAssigned: 'function',
  onRevoked: 'function',
  onLeaderLost: 'function',
  onLeaseExpired: 'function',
};
const SYNC_TYPES = { topic: 'string', list: 'function', intervalMs: 'number' };
const DEFAULTS = {
  restartTimeoutMs: 0,
  drainTimeoutMs: 0,
  prepareTimeoutMs: 60000,
  syncShards: [],
};

// Returns a copy of the options, with the defaults.
function workerOptions(given = {}) {
  check(given, TYPES, ['client', 'group', 'topics']);
  if (!(given.client instanceof Client)) {
    throw new TypeError('the option client must be a Client');
  }
  const options = { ...given };
  for (const [name, value] of Object.entries(DEFAULTS)) {
    options[name] ??= value;
  }
  for (const entry of options.syncShards) {
    check(entry, SYNC_TYPES, ['topic', 'list']);
    if (entry.intervalMs === 0) {
      throw new RangeError('the option intervalMs must be positive');
    }
  }
  return options;
}

function check(options, types, required) {
  for (const name of required) {
    if (options[name] === undefined) {
      throw new TypeError(`the option ${name} is required`);
    }
  }
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(types, name)) {
      throw new TypeError(
        `unknown option ${name}; expected one of ${Object.keys(types).join(', ')}`,
      );
    }
    const type = Array.isArray(value) ? 'array' : typeof value;
    if (value !== undefined && type !== types[name]) {
      throw new TypeError(`the option ${name} must be of type ${types[name]}`);
    }
    if (type === 'number' && (value < 0 || Number.isNaN(value))) {
      throw new RangeError(`the option ${name} must be at least 0`);
    }
  }
}

module.exports = { workerOptions };
