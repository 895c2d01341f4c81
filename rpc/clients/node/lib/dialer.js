'use strict';
// TCP connections to a host name, by the rule "connect" of docs/reference/workers.md.

const dns = require('node:dns/promises');
const { once } = require('node:events');
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');

const LOOKUP_WAIT_MS = 200; // After this, the previous addresses are used.
const ATTEMPT_DELAY_MS = 100;
const MAX_ATTEMPTS = 10;
const TIMEOUT_MS = 3000;

exports.Dialer = class Dialer {
  #addresses = []; // the preferred one first
  #lookup; // Slow lookups would queue up in Node's thread pool, so dials share one.

  // Moves the address to the end.
  demote(address = this.#addresses[0]) {
    const index = this.#addresses.indexOf(address);
    if (index >= 0) {
      this.#addresses.splice(index, 1);
      this.#addresses.push(address);
    }
  }

  // Known addresses keep their order, since DNS servers shuffle them.
  async #resolve(host) {
    const found = (await dns.lookup(host, { all: true })).map(({ address }) => address);
    this.#addresses = found.sort((a, b) => this.#addresses.indexOf(a) - this.#addresses.indexOf(b));
  }

  async dial(host, port) {
    this.#lookup ??= this.#resolve(host).finally(() => {
      this.#lookup = undefined;
    });
    if (this.#addresses.length === 0) {
      await this.#lookup;
    } else {
      // Once addresses are known, a slow or failed lookup does not matter.
      await Promise.race([this.#lookup.catch(() => {}), delay(LOOKUP_WAIT_MS)]);
    }
    return this.#connectToAny([...this.#addresses], port);
  }

  // Starts overlapping attempts, and resolves to the first connection. It tries an address more
  // than once, since a virtual address may lead to another machine each time.
  async #connectToAny(addresses, port) {
    const deadline = performance.now() + TIMEOUT_MS;
    const pending = new Map();
    let started = 0;
    try {
      while (performance.now() < deadline) {
        if (started < MAX_ATTEMPTS) {
          const index = started % addresses.length;
          const socket = net.connect({ host: addresses[index], port, noDelay: true });
          pending.set(socket, outcomeOf(socket, index));
          started++;
        }

        const outcome = await Promise.race([...pending.values(), delay(ATTEMPT_DELAY_MS)]);
        if (!outcome) {
          continue;
        }
        pending.delete(outcome.socket);
        if (!outcome.error) {
          for (const skipped of addresses.slice(0, outcome.index)) {
            this.demote(skipped);
          }
          return outcome.socket;
        }
        const hasTriedAll = started >= Math.min(addresses.length, MAX_ATTEMPTS);
        if (hasTriedAll && pending.size === 0) {
          throw outcome.error;
        }
      }
      throw new Error('the connection timed out');
    } finally {
      for (const socket of pending.keys()) {
        socket.destroy();
      }
    }
  }
};

// The loser of a race must not keep the process alive.
function delay(ms) {
  return sleep(ms, null, { ref: false });
}

async function outcomeOf(socket, index) {
  try {
    await once(socket, 'connect');
    return { socket, index };
  } catch (error) {
    return { socket, error };
  }
}
