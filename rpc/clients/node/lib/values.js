'use strict';
// Checks the arguments of a shard's methods, for both the real shard and the fake one.
// Each function throws, or returns the value to keep.

const DEFAULT_TEXT_MAX_BYTES = 4096; // until the cluster reports its limit

function checkSave(offset, options, textMaxBytes) {
  if (!Number.isSafeInteger(offset) || offset < 0) {
    throw new TypeError('offset must be a non-negative integer below 2^53');
  }
  if (typeof options !== 'object') {
    throw new TypeError('options must be an object like { text, timestampMs }');
  }
  const { text = '', timestampMs } = options;
  if (typeof text !== 'string' || /[\0\p{Surrogate}]/u.test(text)) {
    throw new TypeError('text must be a string without NUL or unpaired surrogates');
  }
  if (timestampMs !== undefined && !Number.isSafeInteger(timestampMs)) {
    throw new TypeError('timestampMs must be an integer, such as Date.now()');
  }

  // The cluster stores the time in front of the text.
  const prefix = timestampMs >= 0 ? `ts=${timestampMs} ` : '';
  const limit = textMaxBytes - prefix.length;
  if (Buffer.byteLength(text) > limit) {
    throw new RangeError(`text must have at most ${limit} bytes`);
  }
  return { offset, text, timestampMs };
}

function checkCursor(cursor, options) {
  // An empty text would make the next owner start over.
  if (typeof cursor !== 'string' || cursor === '') {
    throw new TypeError('cursor must be a string that is not empty');
  }
  if (typeof options !== 'object') {
    throw new TypeError('options must be an object like { timestampMs }');
  }
  return { text: cursor, timestampMs: options.timestampMs };
}

function checkLoad(load) {
  if (typeof load !== 'number') {
    throw new TypeError('load must be a number');
  }
  // A rate over no time is NaN or infinite. That is no reason to fail the work.
  return Number.isFinite(load) ? Math.min(load, Number.MAX_SAFE_INTEGER) : undefined;
}

function checkLag(lag) {
  if (!Number.isSafeInteger(lag)) {
    throw new TypeError('lag must be an integer below 2^53');
  }
  return Math.max(lag, 0);
}

function checkTimeLag(ms) {
  if (typeof ms !== 'number' || !Number.isSafeInteger(Math.round(ms))) {
    throw new TypeError('the time lag must be a number of milliseconds below 2^53');
  }
  return Math.max(Math.round(ms), 0);
}

module.exports = {
  DEFAULT_TEXT_MAX_BYTES,
  checkCursor,
  checkLag,
  checkLoad,
  checkSave,
  checkTimeLag,
};
