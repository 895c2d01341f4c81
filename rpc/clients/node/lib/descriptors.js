// @ts-check
'use strict';
// The file descriptors that the watchdog inherits from the worker.

const fs = require('node:fs');

const O_CLOEXEC = 0o2000000;

/**
 * Releases the worker's ports and locks, since the watchdog outlives it. Node passes on some that
 * it did not open itself, and only they lack O_CLOEXEC.
 *
 * @param {number} lastKeptFd
 */
function closeInheritedAbove(lastKeptFd) {
  const directory = '/proc/self/fdinfo'; // Only Linux has it.
  // The watchdog inherits the flags of Node's permission model, under which even a look throws.
  const mayRead = process.permission?.has('fs.read', directory) ?? true;
  if (!mayRead || !fs.existsSync(directory)) {
    return;
  }
  for (const fd of fs.readdirSync(directory).map(Number)) {
    try {
      const info = fs.readFileSync(`${directory}/${fd}`, 'utf8');
      const [, flags] = info.split(/^flags:/m);
      if (fd > lastKeptFd && (parseInt(flags, 8) & O_CLOEXEC) === 0) {
        fs.closeSync(fd);
      }
    } catch {
      // It is closed by now, like the one that has listed the directory.
    }
  }
}

module.exports = { closeInheritedAbove };
