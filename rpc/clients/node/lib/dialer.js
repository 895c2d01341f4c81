'use strict';
// TCP connections to a host name, by the rule "connect" of docs/reference/workers.md.

const dns = require('node:dns/promises');
const { once } = require('node:events');
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');

const LOOKUP_WAIT_MS = 200; // After this, the previous addresses are used.
const ATTEMPT_DELAY_MS = 100,
  MAX_ATTEMPTS = 10,
  TIMEOUT_MS = 3000;

exports.Dialer = class Dialer {
  #addresses = []; // the preferred one first
  #lookup; // Slow lookups would queue up in Node's thread pool, so dials share one.

  demote(address = this.#addresses[0]) {
    this.#addresses.sort((a, b) => (a === address) - (b === address));
  }

  // Known addresses keep their order, since DNS servers shuffle them.
  async #resolve(host) {
    const found = (await dns.lookup(host, { all: true })).map(({ address }) => address);
    this.#addresses = found.sort((a, b) => this.#addresses.indexOf(a) - this.#addresses.indexOf(b));
  }

  async dial(host, port) {
    const delay = (ms) => sleep(ms, null, { ref: false });
    this.#lookup ??= this.#resolve(host).finally(() => {
      this.#lookup = undefined;
    });
    if (this.#addresses.length === 0) await this.#lookup;
    else await Promise.race([this.#lookup.catch(() => {}), delay(LOOKUP_WAIT_MS)]);
    const addresses = [...this.#addresses],
      pending = new Map();
    try {
      for (let started = 0, end = performance.now() + TIMEOUT_MS; performance.now() < end; ) {
        if (started < MAX_ATTEMPTS) {
          const i = started++ % addresses.length;
          const socket = net.connect({ host: addresses[i], port, noDelay: true });
          pending.set(
            socket,
            once(socket, 'connect').then(
              () => ({ socket, i }),
              (error) => ({ socket, error }),
            ),
          );
        }
        const result = await Promise.race([...pending.values(), delay(ATTEMPT_DELAY_MS)]);
        if (!result) continue;
        pending.delete(result.socket);
        if (!result.error) {
          for (const skipped of addresses.slice(0, result.i)) this.demote(skipped);
          return result.socket;
        }
        if (!pending.size && started >= Math.min(addresses.length, MAX_ATTEMPTS))
          throw result.error;
      }
      throw new Error('the connection timed out');
    } finally {
      for (const socket of pending.keys()) socket.destroy();
    }
  }
};
