'use strict';
// The clock of promises, in ms. All processes share it, and it runs while the machine sleeps.

const os = require('node:os');

exports.now = process.platform === 'linux'
  ? () => os.uptime() * 1000
  : () => Number(process.hrtime.bigint() / 1000000n);
