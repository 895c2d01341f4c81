'use strict';
// The public API, which index.d.ts documents.

const { Client } = require('./client');
const {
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
} = require('./errors');
const { shardFor } = require('./router');
const { Worker } = require('./worker');

// Node finds the named exports for ES modules only in a literal of this form.
module.exports = {
  AuthenticationError,
  AuthorizationError,
  Client,
  NameTakenError,
  NotOwnerError,
  OffsetRejectedError,
  RequestError,
  RosterError,
  ShardLostError,
  SyncConflictError,
  UnavailableError,
  Worker,
  shardFor,
};
