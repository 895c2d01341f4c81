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
  const write = ({ level, fields, message }) => {
    if (option === undefined && level === 'warn' && onlyPrintsWarnings() && stderr.isPipe()) {
      return stderr.tryWrite(`(node:${process.pid}) Roster: ${toText(fields, message)}\n`);
    }
    if (streamsOf(option).some((stream) => stream.writableNeedDrain)) {
      return false;
    }
    logger[level](fields, message);
    return true;
  };
  return new LogQueue((line) => stderr.withoutBlocking(() => write(line)));
}

// Whether process.emitWarning() would do nothing but print a warning in the usual way.
function onlyPrintsWarnings() {
  const listeners = process.listeners('warning');
  const hasOnlyNodesListener = listeners.length === 1 && listeners[0].name === 'onWarning';
  const flags = [...process.execArgv, process.env.NODE_OPTIONS].join(' ');
  return hasOnlyNodesListener && !/--(disable|redirect|trace)-warning/.test(flags);
}

// The streams to which a logger writes, as far as they are known.
function streamsOf(option) {
  if (option === undefined) {
    return [process.stderr];
  }
  return option === console ? [process.stdout, process.stderr] : [];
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
