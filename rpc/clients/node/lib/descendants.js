// @ts-check
'use strict';
// The processes that a worker has started, and that are to end with it. That excludes a daemon,
// which has its own session, and another worker, which has its own tag. A session that the work
// itself has opened is no daemon's: see detached-children.js.
//
// After a crash they have another parent, and they may have their own process group and
// environment. They are therefore tagged with a soft RLIMIT_RSS: Linux does not enforce that
// limit (getrlimit(2)), and preserves it across fork and exec.
// Python uses another limit, so that its tag stays on a child that runs this library.

const { spawnSync } = require('node:child_process');
const { existsSync, readFileSync, readdirSync, readlinkSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');

const PRLIMIT_PATHS = ['/usr/bin/prlimit', '/bin/prlimit'];
const PID_BITS = 22n; // proc(5), pid_max
const EXIT_POLL_MS = 2;

// The fields of /proc/PID/stat, counted from the one after the command.
// gVisor has that file, but may lack /proc/PID/limits.
const [STATE, SESSION, FLAGS, THREAD_COUNT, START_TIME, RSS_LIMIT] = [0, 3, 6, 17, 19, 22];
const PF_EXITING = 0x4;

class Descendants {
  #worker;
  #session = '';
  #detachedSessions;
  #tag = ''; // empty if they cannot be found

  /**
   * The worker and each of its watchdogs get the same tag.
   * @param {number} worker the pid of a process that still runs
   * @param {Set<number>} detachedSessions may change later
   */
  constructor(worker, detachedSessions) {
    this.#worker = worker;
    this.#detachedSessions = detachedSessions;
    const stat = statIfAlive(worker);
    if (stat && hasOwnProc()) {
      this.#session = stat[SESSION];
      // No other process has had this pid at this time.
      this.#tag = String((1n << 62n) | (BigInt(stat[START_TIME]) << PID_BITS) | BigInt(worker));
    }
  }

  // Tags the processes that the worker starts from now on. Node itself cannot set a limit.
  tagFromNowOn() {
    // Node's permission model may forbid a look at these paths, so each one is tried.
    for (const prlimit of PRLIMIT_PATHS) {
      if (this.#tag && statIfAlive(this.#worker)?.[RSS_LIMIT] !== this.#tag) {
        spawnSync(prlimit, [`--pid=${this.#worker}`, `--rss=${this.#tag}:`], { stdio: 'ignore' });
      }
    }
  }

  // A dying process closes its files before it has ended.
  areOrphaned() {
    const stat = statIfAlive(this.#worker);
    return !stat || (Number(stat[FLAGS]) & PF_EXITING) !== 0;
  }

  // Repeats the search, since a process may fork before it is killed.
  async killAndWait() {
    while (this.kill() > 0) {
      await sleep(EXIT_POLL_MS);
    }
  }

  // Returns how many processes it has signaled.
  kill() {
    let count = 0;
    for (const pid of this.#find()) {
      try {
        process.kill(pid, 'SIGKILL');
        count++;
      } catch {
        // It has ended, or belongs to another user.
      }
    }
    return count;
  }

  #find() {
    if (!this.#tag) {
      return [];
    }
    return listPids().filter((pid) => pid !== this.#worker && this.#includes(pid));
  }

  /** @param {number} pid */
  #includes(pid) {
    const stat = statIfAlive(pid);
    if (stat?.[RSS_LIMIT] !== this.#tag) {
      return false;
    }
    return stat[SESSION] === this.#session || this.#detachedSessions.has(Number(stat[SESSION]));
  }
}

// The ids of the sessions that have a living process.
function livingSessions() {
  // Node's permission model may hide /proc. No descendant can be found then.
  if (!statIfAlive(process.pid) || !hasOwnProc()) {
    return new Set();
  }
  return new Set(listPids().map((pid) => Number(statIfAlive(pid)?.[SESSION])));
}

function listPids() {
  return readdirSync('/proc').map(Number).filter(Number.isInteger);
}

// The /proc of another PID namespace has other numbers.
function hasOwnProc() {
  return existsSync('/proc/self') && readlinkSync('/proc/self') === String(process.pid);
}

/** @param {number} pid */
function statIfAlive(pid) {
  const text = read(`/proc/${pid}/stat`);
  // The command is in parentheses, and may contain any character.
  const stat = text.slice(text.lastIndexOf(')') + 2).split(' ');
  // The state is that of the first thread, which may exit before the others.
  const hasExited = text === '' || (stat[STATE] === 'Z' && stat[THREAD_COUNT] === '1');
  return hasExited ? undefined : stat;
}

/** @param {string} path */
function read(path) {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return ''; // The process has ended, or Node's permission model hides it.
  }
}

module.exports = { Descendants, livingSessions };
