'use strict';
// The public API, which index.d.ts documents.

const { Client } = require('./client');
const { NotOwnerError, OffsetRejectedError, RosterError, ShardLostError } = require('./errors');
const { shardFor } = require('./router');
const { Worker } = require('./worker');

// Node finds the named exports for ES modules only in a literal of this form.
module.exports = {
  Client,
  NotOwnerError,
  OffsetRejectedError,
  RosterError,
  ShardLostError,
  Worker,
  shardFor,
};
