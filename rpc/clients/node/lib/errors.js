'use strict';

const { inspect } = require('node:util');

const MAX_CAUSE_DEPTH = 16; // Causes may form a cycle.

class RosterError extends Error {
  name = 'RosterError';

  constructor(status, { message = 'no details', error } = {}) {
    super(`${status}: ${message}`);
    this.status = status;
    this.code = error;
  }
}

class ShardLostError extends Error {
  name = 'ShardLostError';
}

class OffsetRejectedError extends Error {
  name = 'OffsetRejectedError';
}

class NotOwnerError extends Error {
  name = 'NotOwnerError';
}

// Whether what the work has thrown, or its cause, only says that the work had to stop.
function isInterruption(thrown, signal, depth = 0) {
  if (!thrown || depth > MAX_CAUSE_DEPTH) {
    return false;
  }
  const isOwnAbort = signal.aborted && thrown.name === 'AbortError';
  if (thrown instanceof ShardLostError || isOwnAbort) {
    return true;
  }
  if (thrown instanceof AggregateError && thrown.errors.length > 0) {
    return thrown.errors.every((error) => isInterruption(error, signal, depth + 1));
  }
  return isInterruption(thrown.cause, signal, depth + 1);
}

function toError(thrown) {
  return thrown instanceof Error ? thrown : new Error(inspect(thrown));
}

module.exports = {
  NotOwnerError,
  OffsetRejectedError,
  RosterError,
  ShardLostError,
  isInterruption,
  toError,
};
