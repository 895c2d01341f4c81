'use strict';

const { inspect } = require('node:util');

const MAX_CAUSE_DEPTH = 16; // Causes may form a cycle.

class RosterError extends Error {
  name = 'RosterError';
}

class RequestError extends RosterError {
  name = 'RequestError';

  constructor(status, { message = 'no details', error } = {}) {
    super(`${status}: ${message}`);
    this.status = status;
    this.errorName = error;
  }
}

class UnavailableError extends RequestError {
  name = 'UnavailableError';
}

class AuthenticationError extends RequestError {
  name = 'AuthenticationError';
}

class AuthorizationError extends RequestError {
  name = 'AuthorizationError';
}

class NameTakenError extends RequestError {
  name = 'NameTakenError';
}

class SyncConflictError extends RequestError {
  name = 'SyncConflictError';
}

class ShardLostError extends RosterError {
  name = 'ShardLostError';
}

class OffsetRejectedError extends RosterError {
  name = 'OffsetRejectedError';
}

class NotOwnerError extends RosterError {
  name = 'NotOwnerError';
}

const ERRORS_BY_NAME = new Map([
  ['FENCED_INSTANCE_ID', NameTakenError],
  ['INVALID_UPDATE_VERSION', SyncConflictError],
]);
const ERRORS_BY_STATUS = new Map([
  [401, AuthenticationError],
  [403, AuthorizationError],
  [503, UnavailableError],
]);

// Chooses the class by the error's name, or else by the status.
function requestError(status, body) {
  const ErrorClass = ERRORS_BY_NAME.get(body.error) ?? ERRORS_BY_STATUS.get(status) ?? RequestError;
  return new ErrorClass(status, body);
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
  AuthenticationError,
  AuthorizationError,
  NameTakenError,
  NotOwnerError,
  OffsetRejectedError,
  RequestError,
  RosterError,
  ShardLostError,
  SyncConflictError,
  UnavailableError,
  isInterruption,
  requestError,
  toError,
};
