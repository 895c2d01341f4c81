'use strict';
// The program of the watchdog, which watchdog.js describes. Its argument is the worker's pid.

const LOG_FD = 4; // It follows the channel, and is the last one that the worker passes on.

// This must come before any module that loads node:tls. Node then reads its CA files in a thread,
// whose descriptor looks like an inherited one.
require('./descriptors').closeInheritedAbove(LOG_FD);

const fs = require('node:fs');
const timers = require('node:timers/promises');
const { promisify } = require('node:util');
const { Descendants } = require('./descendants');
const { lookUpHere } = require('./dialer');
const { Purpose } = require('./endpoint');
const { FLUSH_TIMEOUT_MS } = require('./log-queue');
const { CLOCK_POLL_MS, now } = require('./time');
const { Transport } = require('./transport');
const { GREETING } = require('./watchdog');

const LOG_RETRY_MS = 20;
const EXIT_POLL_MS = 10;
const EXIT_POLL_COUNT = 100;
const KILL_ADVICE =
  'The likely cause is a blocked event loop, or else work that did not stop while no node was ' +
  'reachable, or within releaseTimeoutMs. Shorten such work, or raise sessionTimeoutMs or that timeout';

const workerPid = Number(process.argv[2]);
const state = { killAt: null, hasLeft: false, cause: 'crash' }; // Messages are merged into it.
const detachedSessions = new Set();
const descendants = new Descendants(workerPid, detachedSessions);
let poolCallCount = 0;
let logged = Promise.resolve(); // when all lines are written

async function enforceLease() {
  for (;;) {
    // The clock comes before the channel, which Node reads before an immediate. If this process
    // stalls, it thus finds the renewals that have arrived, and does not kill for an old lease.
    const time = now();
    await timers.setImmediate();

    // The pid of a dead worker may belong to another process by now.
    if (state.hasLeft || !process.connected || process.ppid !== workerPid) {
      return;
    }
    const leftMs = (state.killAt ?? Infinity) - time;
    if (leftMs <= 0) {
      await killWorker();
      return;
    }
    await timers.setTimeout(Math.min(leftMs, CLOCK_POLL_MS), undefined, { ref: false });
  }
}

async function killWorker() {
  log(`killed the worker, whose lease expired during work on ${state.shards}. ${KILL_ADVICE}`);
  if (workerPid === 1) {
    // Nobody in a container can kill its first process. It aborts itself: see abort-timer.js.
    await logged;
    process.exit();
  }
  process.kill(workerPid, 'SIGKILL');
  state.cause = 'watchdog';
  descendants.kill(); // The channel of a large worker ends only when its memory is freed.
}

// It does not wait for the reader.
function log(message) {
  logged = logged.then(() => writeLine(`roster: ${message}\n`));
}

// The log's mode is shared with the worker and its children, so it stays as it is. The write may
// therefore block, or fail while the pipe is full.
async function writeLine(line) {
  try {
    await inThreadPool(promisify(fs.write)(LOG_FD, line));
  } catch ({ code }) {
    if (code === 'EAGAIN') {
      await timers.setTimeout(LOG_RETRY_MS);
      await writeLine(line);
    }
  }
}

// Resolves when the message is on its way, or the worker is gone.
function tellWorker(message) {
  return new Promise((resolve) => process.send(message, resolve));
}

async function inThreadPool(call) {
  poolCallCount++;
  try {
    return await call;
  } finally {
    poolCallCount--;
  }
}

function lookUp(host) {
  return inThreadPool(lookUpHere(host));
}

async function lookUpForWorker(host) {
  try {
    tellWorker({ host, found: await lookUp(host) });
  } catch (error) {
    tellWorker({ host, error: error.message });
  }
}

function noteSession({ session, isOpen }) {
  if (isOpen) {
    detachedSessions.add(session);
  } else {
    detachedSessions.delete(session);
  }
}

// Resolves when the worker has left or is gone.
function serveWorker() {
  return new Promise((resolve) => {
    process.on('disconnect', resolve);
    process.on('message', (message) => {
      if (message.lookUp) {
        lookUpForWorker(message.lookUp);
        return;
      }
      if (message.session) {
        noteSession(message);
        return;
      }
      Object.assign(state, message);
      if (state.hasLeft) {
        resolve();
      }
    });
  });
}

// An exiting process ends its threads first, which closes the channel of a worker in one of them.
// Resolves to false if the process lives on.
async function awaitProcessExit() {
  for (let count = 0; count < EXIT_POLL_COUNT; count++) {
    if (descendants.areOrphaned()) {
      return true;
    }
    await timers.setTimeout(EXIT_POLL_MS);
  }
  return false;
}

async function deleteMember() {
  const { nodes, addresses, token, fileSecret, hasLeft, cause } = state;
  if (!nodes) {
    return; // No heartbeat was sent.
  }
  let path = process.env.ROSTER_LEAVE_PATH;
  if (!hasLeft) {
    path += `&cause=${cause}`;
  }
  const logger = { info() {}, warn: (_, message) => log(message) };
  try {
    const transport = new Transport({ nodes, token, logger });
    transport.lookUp = lookUp;
    transport.addresses = addresses;
    transport.credentials.fileSecret = fileSecret;
    const isFromRoster = (_, status) => status !== 200;
    await transport.send('DELETE', path, { purpose: Purpose.READ_OR_LEAVE, isFromRoster });
    await tellWorker({ hasDeleted: true });
  } catch ({ message }) {
    log(`could not leave, so shards move when the session expires: ${message}`);
    process.exitCode = 1;
  }
}

async function main() {
  // The worker reads this pipe, and Node may write to it after a crash, as with NODE_DEBUG.
  process.stderr.on('error', () => {});
  // A service manager signals all processes, and this one must end last.
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2']) {
    process.on(signal, () => {});
  }
  // An exit would wait for a pending lookup, or for a log that nobody reads.
  process.on('exit', () => {
    if (poolCallCount > 0) {
      process.kill(process.pid, 'SIGKILL');
    }
  });
  const served = serveWorker();
  enforceLease();
  process.send(GREETING);

  await served;
  // If only the worker's thread has ended, the process's other threads still need their children.
  if (!state.hasLeft && (await awaitProcessExit())) {
    await descendants.killAndWait();
  }
  await deleteMember();
  await Promise.race([logged, timers.setTimeout(FLUSH_TIMEOUT_MS)]);
  process.exit();
}

main();
