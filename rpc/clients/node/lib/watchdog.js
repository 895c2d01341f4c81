'use strict';
// The watchdog, a second process. It kills a worker that works beyond its lease, and it deletes the
// member when the worker is gone or has left.
//
// Each message on its channel has the time at which to kill (0: never), the nodes, some of the
// running shards, and the token if it has changed. The last one of an orderly leave has `hasLeft`.

const { fork } = require('node:child_process');
const { once } = require('node:events');
const { writeSync } = require('node:fs');
const os = require('node:os');
const { Client } = require('./client');

// Timers stop during suspend, so the watchdog polls the clock.
const POLL_MS = 100;

// All processes share this clock, and it runs during suspend.
const now =
  process.platform === 'linux'
    ? () => os.uptime() * 1000
    : () => Number(process.hrtime.bigint() / 1000000n);

// The worker's end of the channel.
class Watchdog {
  #token;

  async start(leavePath, credentials) {
    if (!__filename.endsWith('watchdog.js')) {
      throw new Error('the watchdog needs its own file: leave roster-client out of the bundle');
    }
    // The path has the member's secret, and every local user can read a command line.
    this.child = fork(__filename, [process.pid], {
      env: {
        ...process.env,
        ...credentials.environment(),
        NODE_OPTIONS: '',
        ROSTER_LEAVE_PATH: leavePath,
      },
      execArgv: [],
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    await new Promise((resolve, reject) => {
      const failure = new Error(`the watchdog did not start under ${process.execPath}`);
      this.child.on('error', reject).on('exit', () => reject(failure));
      this.child.once('message', () => resolve(this.child.on('exit', endWorker)));
    });
  }

  update(end, shards, { nodes, credentials: { lastToken } }) {
    const token = lastToken === this.#token ? undefined : lastToken;
    this.#token = lastToken;
    // If the watchdog is gone, the worker ends anyway.
    this.child.send({ end, nodes, shards, token }, () => {});
  }

  async close(waitMs) {
    this.child.off('exit', endWorker).send({ hasLeft: true }, () => {});
    const signal = AbortSignal.timeout(Math.ceil(waitMs));
    await once(this.child, 'exit', { signal }).catch(() => {
      this.child.unref();
      this.child.channel?.unref();
    });
  }
}

function endWorker() {
  try {
    process.stderr._handle?.setBlocking?.(false); // A log that nobody reads must not hold us.
    writeSync(2, 'roster: the watchdog exited; stopping the worker\n');
  } finally {
    process.exit(1);
  }
}

async function watchdogMain(worker, leavePath) {
  let end = 0,
    cause = '&cause=crash',
    nodes,
    shards,
    token;
  const poll = () => {
    const time = now(); // The clock comes before the channel, which Node reads before an immediate.
    setImmediate(() => {
      if (!end || time < end || process.ppid !== worker) {
        setTimeout(poll, end > time ? Math.min(end - time, POLL_MS) : POLL_MS).unref();
      } else if (worker === 1) {
        process.exit(); // Nobody in a container can kill its first process. It ends when we do.
      } else {
        process.kill(worker, 'SIGKILL');
        cause = '&cause=watchdog';
        console.error(`roster: killed the worker, whose lease expired during work on ${shards}`);
      }
    });
  };
  poll();
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, () => {});
  process
    .on('message', (message) => {
      if (message.hasLeft) {
        cause = '';
        if (process.connected) process.disconnect();
      } else {
        ({ end, nodes, shards, token = token } = message);
      }
    })
    .send('ready');
  await once(process, 'disconnect');
  end = 0;
  if (!nodes) return;
  await new Client(nodes, { token }).call('DELETE', leavePath + cause).catch(({ message }) => {
    console.error(`roster: could not leave, so shards move when the session expires: ${message}`);
  });
}

if (require.main === module) watchdogMain(Number(process.argv[2]), process.env.ROSTER_LEAVE_PATH);
module.exports = { Watchdog, now };
