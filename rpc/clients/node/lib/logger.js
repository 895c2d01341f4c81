'use strict';
// The library logs as pino expects it, with logger.warn(fields, message). This file turns such
// calls into text for the loggers that have no fields.

const { Console } = require('node:console');
const { debuglog, inspect } = require('node:util');
const { RequestError } = require('./errors');
const { LogQueue } = require('./log-queue');
const stderr = require('./stderr');

const DEFAULT_OUTPUT = {
  info: debuglog('roster'),
  warn: (text) => process.emitWarning(text, 'Roster'),
};

// Takes the client's option `logger`.
function toLogger(option) {
  if (option === undefined) {
    return textLogger(DEFAULT_OUTPUT);
  }
  // A console would print the fields first, and the message only after the error's stack.
  return option instanceof Console ? textLogger(option) : option;
}

// Takes the same option, and returns the logger for the heartbeat's path.
function toQueuedLogger(option) {
  const logger = toLogger(option);
  return new LogQueue(({ level, fields, message }) => {
    const isNodeWarning = option === undefined && level === 'warn';
    if (isNodeWarning && onlyPrintsWarnings() && stderr.isPipe()) {
      const text = `(node:${process.pid}) Roster: ${toText(fields, message)}\n`;
      return stderr.withoutBlocking(() => stderr.tryWrite(text));
    }

    const stream = streamOf(option, level);
    if (stream?.writableNeedDrain) {
      return false;
    }
    if (!stream || !stderr.isTargetOf(stream)) {
      logger[level](fields, message);
      return true;
    }

    const restore = stderr.unblock(stream);
    try {
      logger[level](fields, message);
    } finally {
      if (isNodeWarning) {
        // process.emitWarning() writes in a later tick, also for the lines that follow this one.
        setImmediate(restore);
      } else {
        restore();
      }
    }
    return true;
  });
}

// Whether process.emitWarning() would do nothing but print a warning in the usual way.
function onlyPrintsWarnings() {
  const hasOneListener = process.listenerCount('warning') === 1;
  return hasOneListener && printsWarnings() && !/--(disable|trace)-warning/.test(nodeFlags());
}

// Whether Node writes warnings to standard error. --no-warnings removes its listener.
function printsWarnings() {
  const hasNodesListener = process.listeners('warning').some(isNodesListener);
  return hasNodesListener && !nodeFlags().includes('--redirect-warnings');
}

// The application's own listener may write there too.
function mayPrintWarnings() {
  return printsWarnings() || !process.listeners('warning').every(isNodesListener);
}

function isNodesListener({ name }) {
  return name === 'onWarning';
}

function nodeFlags() {
  return [...process.execArgv, process.env.NODE_OPTIONS].join(' ');
}

// The stream to which a line of that level goes. Undefined if there is none, or if it is unknown.
function streamOf(option, level) {
  if (option === undefined) {
    const isPrinted = level === 'warn' ? mayPrintWarnings() : DEFAULT_OUTPUT.info.enabled;
    return isPrinted ? process.stderr : undefined;
  }
  if (option instanceof Console) {
    return level === 'warn' ? option._stderr : option._stdout;
  }
  return undefined;
}

function textLogger(output) {
  return {
    info: (fields, message) => output.info(toText(fields, message)),
    warn: (fields, message) => output.warn(toText(fields, message)),
  };
}

// A message names its shard or topic, but neither its group nor its error.
function toText({ group, shard, err }, message) {
  const text = group === undefined ? message : `group ${group}: ${message}`;
  if (err === undefined) {
    return text;
  }
  // The stack of the library's own request would tell the reader nothing.
  const isOwnRequest = err instanceof RequestError && shard === undefined;
  return `${text}: ${isOwnRequest ? err.message : inspect(err)}`;
}

module.exports = { toLogger, toQueuedLogger };
