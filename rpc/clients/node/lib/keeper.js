'use strict';
// The keeper, a second process. It kills a worker that works beyond its promise, and it tells the
// cluster when the worker is gone.
//
// It reads lines from a pipe: the time at which to kill (0: never), then the nodes.

const { spawn } = require('node:child_process');
const { writeSync } = require('node:fs');
const { createInterface } = require('node:readline');
const { firstLine } = require('./child');
const { Client } = require('./client');
const { now } = require('./clock');

const LOOK_MS = 100; // Timers stand still while the machine sleeps, so the keeper looks at the clock.

// The worker's end of the pipe.
exports.Keeper = class Keeper {
  static async start(client, farewell) {
    if (!__filename.endsWith('keeper.js')) {
      throw new Error('the keeper needs its own file: leave roster-client out of the bundle');
    }
    const program = 'require(process.argv[1]).keep(Number(process.argv[2]), process.argv[3])';
    const child = spawn(process.execPath, ['-e', program, __filename, process.pid, farewell], {
      stdio: ['pipe', 'pipe', 'inherit'], detached: true, env: { ...process.env, NODE_OPTIONS: '' },
    });
    await firstLine(child);
    return new Keeper(client, child);
  }

  constructor(client, child) {
    Object.assign(this, { client, child });
    child.on('exit', () => {
      if (child.killed) return;
      try {
        process.stderr._handle?.setBlocking?.(false); // A log that nobody reads must not hold us.
        writeSync(2, 'roster: the keeper is gone, so the worker ends\n');
      } finally {
        process.exit(1);
      }
    });
    this.killAt(0);
  }

  killAt(end) {
    const order = `${end} ${this.client.nodes.join(' ')}\n`;
    if (order !== this.lastOrder) this.child.stdin.write(order);
    this.lastOrder = order;
  }

  dismiss() {
    this.child.kill('SIGKILL');
  }
};

exports.keep = async (worker, farewell) => {
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, () => {});
  console.log('ready');
  let timer, verdict, end, nodes;
  const look = () => {
    if (now() < end) timer = setTimeout(look, Math.min(end - now(), LOOK_MS));
    else verdict = setImmediate(kill); // Node reads the pipe first, where a later time may wait.
  };
  const kill = () => {
    if (worker === 1) {
      process.exit(); // Nobody in a container can kill its first process. It ends when we do.
    } else if (process.ppid === worker) {
      process.kill(worker, 'SIGKILL');
      console.error('roster: the worker was killed, because it still worked when its promise ended');
    }
  };
  for await (const order of createInterface(process.stdin)) {
    end = parseFloat(order);
    nodes = order.split(' ').slice(1);
    clearTimeout(timer);
    clearImmediate(verdict);
    if (end > 0) timer = setTimeout(look);
  }
  clearTimeout(timer);
  if (!nodes) return;
  await new Client(nodes).call('DELETE', farewell).catch(({ message }) => {
    console.error(`roster: the shards of the dead worker wait for the session's end: ${message}`);
  });
};
