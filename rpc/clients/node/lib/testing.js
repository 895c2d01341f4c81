'use strict';
// The module roster-client/testing, which testing.d.ts documents.

const { FakeShard } = require('./fake-shard');
const { Throwaway } = require('./throwaway');

module.exports = { FakeShard, Throwaway };
