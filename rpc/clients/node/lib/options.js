'use strict';
// Checks a worker's options, so that a mistake shows before the worker joins.

const { Client } = require('./client');

const TYPES = {
  client: 'object',
  group: 'string',
  topics: 'array',
  work: 'function',
  address: 'string',
  name: 'string',
  rack: 'string',
  labels: 'array',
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
  labels: [],
};
const MAX_LABELS = 64;
const MAX_LABEL_BYTES = 127;
const MAX_LIST_BYTES = 1024; // with commas between the labels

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
  options.labels = checkLabels(options.labels);
  return options;
}

// Returns a copy.
function checkLabels(labels) {
  if (labels.length > MAX_LABELS || Buffer.byteLength(labels.join()) > MAX_LIST_BYTES) {
    throw new RangeError(
      `a worker can have at most ${MAX_LABELS} labels, of ${MAX_LIST_BYTES} bytes in all`,
    );
  }
  for (const label of labels) {
    if (typeof label !== 'string') {
      throw new TypeError('a label must be a string');
    }
    const hasLegalSize = label !== '' && Buffer.byteLength(label) <= MAX_LABEL_BYTES;
    const hasSeparator = [...label].some((letter) => letter <= ' ' || ',\x7f'.includes(letter));
    if (!hasLegalSize || hasSeparator || !label.isWellFormed()) {
      throw new RangeError(
        `the label "${label}" must have 1 to ${MAX_LABEL_BYTES} bytes without a space or a comma`,
      );
    }
    if (label.startsWith('rack=')) {
      throw new RangeError(`the label "${label}" comes from the option rack; set that instead`);
    }
  }
  return [...labels];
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
