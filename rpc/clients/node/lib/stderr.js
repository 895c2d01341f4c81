'use strict';
// Writes to standard error that hold up neither the event loop nor the exit, if it is a pipe or a
// socket. Node always waits for a file or a terminal.

const { constants, readFileSync, writeSync } = require('node:fs');

function isPipe() {
  const { isTTY, _handle: handle } = process.stderr;
  return !isTTY && handle?.setBlocking !== undefined;
}

// Calls write(), and returns its result. Node opens a pipe as non-blocking, but starting a child
// that inherits it, like the watchdog, undoes that. The mode is shared with all such children, which
// would fail with EAGAIN on a full pipe. So it is changed only for as long as the write takes.
function withoutBlocking(write) {
  if (!isPipe()) {
    return write();
  }
  const mustRestore = isKnownToBlock();
  process.stderr._handle.setBlocking(false);
  try {
    return write();
  } finally {
    if (mustRestore) {
      // process.emitWarning() writes in a later tick, also for the lines that follow this one.
      setImmediate(blockWhenFlushed);
    }
  }
}

// Only Linux shows the mode.
function isKnownToBlock() {
  try {
    const [, flags] = /^flags:\s*(\d+)/m.exec(readFileSync('/proc/self/fdinfo/2', 'utf8'));
    return (parseInt(flags, 8) & constants.O_NONBLOCK) === 0;
  } catch {
    return false;
  }
}

function blockWhenFlushed() {
  if (process.stderr.writableLength > 0) {
    process.stderr.write('', blockWhenFlushed);
  } else {
    process.stderr._handle.setBlocking(true);
  }
}

// Returns false if the pipe is full. process.stderr would keep the text instead, and the process
// could not end until somebody has read it.
function tryWrite(text) {
  if (process.stderr.writableLength > 0) {
    return false; // The text would land in the middle of another line.
  }
  const bytes = Buffer.from(text);
  try {
    const written = writeSync(process.stderr.fd, bytes);
    if (written < bytes.length) {
      process.stderr.write(bytes.subarray(written));
    }
    return true;
  } catch (error) {
    return error.code !== 'EAGAIN'; // A broken pipe will never take it.
  }
}

module.exports = { isPipe, tryWrite, withoutBlocking };
