'use strict';
// index.d.ts is the manual.

const { Client, RosterError } = require('./client');
const { Throwaway } = require('./throwaway');
const { Worker } = require('./worker');

module.exports = { Client, RosterError, Throwaway, Worker };
