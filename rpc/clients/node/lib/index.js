'use strict';
// index.d.ts is the manual.

const { Client, Refused, Unreachable } = require('./client');
const { Throwaway } = require('./throwaway');
const { Worker } = require('./worker');

module.exports = { Client, Refused, Throwaway, Unreachable, Worker };
