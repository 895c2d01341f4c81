'use strict';
// index.d.ts is the manual.

const { Client, RosterError } = require('./client');
const { NotOwner, shardFor } = require('./router');
const { Throwaway } = require('./throwaway');
const { Worker } = require('./worker');

module.exports = { Client, NotOwner, RosterError, Throwaway, Worker, shardFor };
