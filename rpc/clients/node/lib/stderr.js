'use strict';
// Writes to standard error that hold up neither the event loop nor the exit, if it is a pipe or a
// socket. Node always waits for a file or a terminal.

const { writeSync } = require('node:fs');

function isPipe() {
  const { isTTY, _handle: handle } = process.stderr;
  return !isTTY && handle?.setBlocking !== undefined;
}

// Node opens a pipe as non-blocking. A child that inherits it, like the watchdog, undoes that.
function unblock() {
  if (isPipe()) {
    process.stderr._handle.setBlocking(false);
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

module.exports = { isPipe, tryWrite, unblock };
