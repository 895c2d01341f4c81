'use strict';
// The log of the heartbeat's path, which must never wait for its reader. Standard error blocks if
// nobody reads it, as under Docker's blocking log drivers.

const { sleep } = require('./time');

const MAX_QUEUED_LINES = 1000; // Further ones are dropped, and counted.
const FLUSH_TIMEOUT_MS = 1000;
const POLL_MS = 20; // Node has no event for a pipe that has room again.

// It is a logger. A line is passed on at once, unless the output is blocked.
class LogQueue {
  #tryWrite;
  #lines = [];
  #droppedCount = 0;
  #retryTimer;

  // tryWrite({ level, fields, message }) returns false if the output cannot take the line now.
  constructor(tryWrite) {
    this.#tryWrite = tryWrite;
  }

  info(fields, message) {
    this.#add({ level: 'info', fields, message });
  }

  warn(fields, message) {
    this.#add({ level: 'warn', fields, message });
  }

  // Resolves when the queued lines are written, or after FLUSH_TIMEOUT_MS.
  async flush() {
    const deadline = performance.now() + FLUSH_TIMEOUT_MS;
    while (this.#lines.length > 0 && performance.now() < deadline) {
      await sleep(POLL_MS);
    }
  }

  #add(line) {
    if (this.#lines.length < MAX_QUEUED_LINES) {
      this.#lines.push(line);
    } else {
      this.#droppedCount++;
    }
    if (!this.#retryTimer) {
      this.#writeLines();
    }
  }

  #writeLines() {
    this.#retryTimer = undefined;
    while (this.#lines.length > 0) {
      // It leaves the queue first, since the application's logger may throw, or cause another line.
      const line = this.#lines.shift();
      if (!this.#tryWrite(line)) {
        this.#lines.unshift(line);
        this.#retryTimer = setTimeout(() => this.#writeLines(), POLL_MS).unref();
        return;
      }
      if (this.#droppedCount > 0) {
        const message = `dropped ${this.#droppedCount} lines while the log was blocked`;
        this.#lines.push({ level: 'warn', fields: {}, message });
        this.#droppedCount = 0;
      }
    }
  }
}

module.exports = { FLUSH_TIMEOUT_MS, LogQueue, MAX_QUEUED_LINES };
