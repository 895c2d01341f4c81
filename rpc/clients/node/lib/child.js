'use strict';

const { createInterface } = require('node:readline');

// Resolves to the line with which a child process says that it is ready.
exports.firstLine = (child) => new Promise((resolve, reject) => {
  createInterface(child.stdout).once('line', resolve);
  child.once('error', reject);
  child.once('exit', (status) => {
    reject(new Error(`${child.spawnargs.join(' ')} ended with status ${status}`));
  });
});
