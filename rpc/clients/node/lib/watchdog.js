'use strict';
// The watchdog, a second process. It kills a worker that works beyond its lease, and it deletes the
// member when the worker is gone or has left. A dead worker's descendants are killed before that.
//
// The watchdog sends GREETING when it is ready, and the worker sends nothing before that.
// An update on its channel has the time at which to kill or null, some of the shards whose lease
// ends then, and the nodes with their last addresses. It has `token` and `fileSecret` if one of
// them has changed. The last message of an orderly leave has `hasLeft`. The watchdog sends
// `hasDeleted` when a node has confirmed the leave. { session, isOpen } adds or removes the session
// of a detached child.
//
// The watchdog also resolves the nodes' names: it responds to { lookUp: host } with { host, found }
// or { host, error }. Node cannot cancel a lookup, and runs only two at once. In the worker's own
// process, silent ones would delay the application's lookups, and even process.exit().

const { fork } = require('node:child_process');
const { once } = require('node:events');
const { writeSync } = require('node:fs');
const { join } = require('node:path');
const { AbortTimer } = require('./abort-timer');
const { Descendants } = require('./descendants');
const stderr = require('./stderr');
const { abortable, now } = require('./time');

// Lookups may take half of the watchdog's threads, so five names never wait for each other.
const THREAD_POOL_SIZE = 10;

const STDERR_FD = 2;
const GREETING = 'roster-watchdog ready';
const GREETING_WARNING_MS = 10000; // The wait goes on, since a starved CPU can take longer.

// Throws if this process cannot have a watchdog.
function checkProcess() {
  // The application was run in place of the watchdog. Its worker would do the same, without end.
  if (process.env.ROSTER_LEAVE_PATH !== undefined) {
    throw new Error(
      'this process was started as a watchdog (ROSTER_LEAVE_PATH is set), so it starts no ' +
        'worker: run the application with node',
    );
  }
  if (isSingleExecutable()) {
    throw new Error(
      'a single executable cannot run the watchdog: run the application with node, and leave ' +
        'roster-client out of the bundle',
    );
  }
  // A bundle that is an ES module has no __filename.
  if (typeof __filename === 'undefined' || !__filename.endsWith('watchdog.js')) {
    throw new Error('the watchdog needs its own file: leave roster-client out of the bundle');
  }
}

// Such a program runs its application, whichever script it is given.
function isSingleExecutable() {
  if (process.versions.bun) {
    return globalThis.Bun.main.startsWith('/$bunfs/');
  }
  return require('node:sea').isSea();
}

// The worker's end of the channel.
class Watchdog {
  #child;
  #abortTimer; // only for PID 1, which the watchdog cannot kill
  #secrets = {}; // the last ones that were sent
  #lastUpdate; // as JSON, without the secrets
  #lastWrite; // a promise
  #lookups = new Map(); // for each pending host, the callbacks that take the response
  #isClosed = false;
  #hasDeleted = false;
  #detachedChildren;

  constructor(detachedChildren) {
    this.#detachedChildren = detachedChildren;
  }

  // Resolves to true when the watchdog is ready, or to false if the signal aborts before that.
  // `mayKill` is false if a callback replaces the kill.
  async start(leavePath, credentials, { mayKill, signal, warn }) {
    if (process.pid === 1 && mayKill) {
      this.#abortTimer = new AbortTimer();
      await this.#abortTimer.start(this.#endWorker);
    }
    this.#descendants().tagFromNowOn();
    let isReady = false;
    try {
      isReady = await this.#startProcess(leavePath, credentials, { signal, warn });
    } finally {
      if (!isReady) {
        this.#abortTimer?.close();
      }
    }
    return isReady;
  }

  async #startProcess(leavePath, credentials, { signal, warn }) {
    // The path has the member's secret, and every local user can read a command line.
    this.#child = fork(join(__dirname, 'watchdog-process.js'), [process.pid], {
      env: {
        ...process.env,
        ...credentials.environment(),
        NODE_OPTIONS: '',
        ROSTER_LEAVE_PATH: leavePath,
        UV_THREADPOOL_SIZE: THREAD_POOL_SIZE,
      },
      execArgv: [],
      detached: true,
      // Its log is our standard error, as its descriptor 4. As descriptor 2, the spawn would make
      // that blocking for us too, and a log that nobody reads would then stop the event loop.
      stdio: ['ignore', 'ignore', 'pipe', 'ipc', STDERR_FD],
    });
    this.#child.stderr?.on('data', (output) => warn(`the watchdog says: ${output}`));

    const warning =
      `the watchdog is not ready after ${GREETING_WARNING_MS / 1000} s, and the worker waits for ` +
      `it. Either the CPU is starved, or ${process.execPath} is not a plain node`;
    const timer = setTimeout(() => warn(warning), GREETING_WARNING_MS);
    try {
      await abortable(this.#awaitGreeting(), signal);
      stderr.open();
      this.#detachedChildren.watch((session, isOpen) => this.#send({ session, isOpen }));
      return true;
    } catch (error) {
      this.#child.off('exit', this.#endWorker);
      if (this.#child.pid !== undefined) {
        this.#child.kill('SIGKILL'); // No heartbeat was sent, so it has no member to delete.
        this.#child.stderr?.unref();
      }
      if (signal.aborted) {
        return false;
      }
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  // Other messages are skipped. An application that was run in place of the watchdog may well tell
  // its parent that it is ready.
  #awaitGreeting() {
    return new Promise((resolve, reject) => {
      const failure = new Error(`the watchdog did not start under ${process.execPath}`);
      const onMessage = (message) => {
        // After a cancelled start, a late greeting must not make the child's exit end the worker.
        if (message === GREETING && !this.#child.killed) {
          this.#child.off('message', onMessage);
          this.#child.on('exit', this.#endWorker).on('message', (next) => this.#receive(next));
          resolve();
        }
      };
      this.#child.on('error', reject).on('exit', () => reject(failure));
      this.#child.on('message', onMessage);
    });
  }

  // Sends nothing unless something has changed.
  update({ token, fileSecret, ...message }) {
    const update = JSON.stringify(message);
    const hasNewSecret = token !== this.#secrets.token || fileSecret !== this.#secrets.fileSecret;
    if (update === this.#lastUpdate && !hasNewSecret) {
      return;
    }
    this.#lastUpdate = update;
    this.#abortTimer?.set(message.killAt);
    if (hasNewSecret) {
      this.#secrets = { token, fileSecret };
      Object.assign(message, this.#secrets);
    }
    this.#send(message);
  }

  // Resolves to the addresses of the name.
  async lookUp(host) {
    if (this.#isClosed) {
      throw new Error('the watchdog has ended');
    }
    const { found, error } = await new Promise((resolve) => {
      this.#lookups.set(host, [...(this.#lookups.get(host) ?? []), resolve]);
      this.#send({ lookUp: host });
    });
    if (error) {
      throw new Error(error);
    }
    return found;
  }

  // Resolves when all updates have left this process. Node queues them while the channel is full.
  flushed() {
    return this.#lastWrite;
  }

  // Resolves to whether the watchdog has deleted the member within waitMs.
  async close(waitMs) {
    this.#isClosed = true;
    this.#abortTimer?.close();
    this.#child.off('exit', this.#endWorker);
    this.#send({ hasLeft: true });
    try {
      await once(this.#child, 'close', { signal: AbortSignal.timeout(Math.ceil(waitMs)) });
    } catch {
      // It still tries to delete the member, and can do so without this process.
      this.#child.unref();
      this.#child.channel?.unref();
      this.#child.stderr.unref();
    }
    // The next member must not wait for them.
    for (const host of this.#lookups.keys()) {
      this.#endLookups({ host, error: 'the watchdog has ended' });
    }
    return this.#hasDeleted;
  }

  // Without the watchdog, nothing would enforce the lease.
  #endWorker = () => {
    try {
      if (this.#abortTimer?.isDueAt(now())) {
        return; // The watchdog has said why, and that should be the last line.
      }
      // An exit would wait for the application's blocked threads, and end the timer before that.
      this.#abortTimer?.set(now());
      this.#descendants().kill();
      // A log that nobody reads must not hold us.
      const line = 'roster: the watchdog exited; stopping the worker\n';
      stderr.withoutBlocking(() => writeSync(STDERR_FD, line));
    } finally {
      this.#abortTimer?.awaitAbort();
      process.exit(1);
    }
  };

  #descendants() {
    return new Descendants(process.pid, this.#detachedChildren.sessions);
  }

  #receive(message) {
    if (message.hasDeleted) {
      this.#hasDeleted = true;
    } else {
      this.#endLookups(message);
    }
  }

  #endLookups(response) {
    for (const resolve of this.#lookups.get(response.host) ?? []) {
      resolve(response);
    }
    this.#lookups.delete(response.host);
  }

  #send(message) {
    this.#lastWrite = new Promise((resolve) => {
      this.#child.send(message, (error) => {
        // After an error the watchdog is gone. The worker is about to end, and must start nothing.
        if (!error) {
          resolve();
        }
      });
    });
  }
}

module.exports = { GREETING, Watchdog, checkProcess };
