'use strict';
// TCP connections to a host name, by the rule "connect" of docs/reference/workers.md.

const dns = require('node:dns/promises');
const { once } = require('node:events');
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');
const { now } = require('./time');

const LOOKUP_WAIT_MS = 200; // After this, the previous addresses are used.
const ATTEMPT_DELAY_MS = 100;
const MAX_ATTEMPTS = 10;
const TIMEOUT_MS = 3000;

// A late answer serves as the lookup of the connections that are opened within this time. That
// covers the attempt which the request is making at another node when the answer arrives.
const LATE_ANSWER_VALIDITY_MS = 6000;

// Resolves to the addresses of the name.
async function lookUpHere(host) {
  const entries = await dns.lookup(host, { all: true });
  return entries.map(({ address }) => address);
}

// One resolution of a name. `settled` is a promise, which never rejects.
class Lookup {
  found = []; // until it has succeeded
  error;

  constructor(answer) {
    this.settled = answer.then(
      (found) => (this.found = found),
      (error) => (this.error = error),
    );
  }
}

class Dialer {
  addresses = []; // the last answer for the name, the preferred address first
  #pending; // Slow lookups would queue up in Node's thread pool, so dials share one.
  #isOverdue = false; // A request has given up waiting for the pending lookup.
  #lateUntil = -Infinity; // Until then, `addresses` is a late answer.
  #lookUp;

  // `lookUp` is a function like lookUpHere.
  constructor(host, lookUp) {
    this.host = host;
    this.isNumeric = net.isIP(host) !== 0;
    this.#lookUp = lookUp;
    if (this.isNumeric) {
      this.addresses = [host];
    }
  }

  // Moves the address to the end.
  demote(address = this.addresses[0]) {
    const index = this.addresses.indexOf(address);
    if (index >= 0) {
      this.addresses.splice(index, 1);
      this.addresses.push(address);
    }
  }

  // Keeps the answer of the pending lookup for the retry of a request that has given up on it.
  keepLateAnswer() {
    this.#isOverdue = this.#pending !== undefined;
  }

  hasLateAnswer() {
    return now() < this.#lateUntil;
  }

  dropLateAnswer() {
    this.#lateUntil = -Infinity;
  }

  // Resolves the name in the background. If that fails, the last answer stays.
  startLookup() {
    this.#pending ??= new Lookup(this.#resolve().finally(() => this.#endLookup()));
    return this.#pending;
  }

  #endLookup() {
    this.#pending = undefined;
    this.#isOverdue = false;
  }

  // Known addresses keep their order, since DNS servers shuffle them.
  async #resolve() {
    const found = await this.#lookUp(this.host);
    const rank = (address) => this.addresses.indexOf(address);
    this.addresses = [...found].sort((a, b) => rank(a) - rank(b));
    if (this.#isOverdue) {
      this.#lateUntil = now() + LATE_ANSWER_VALIDITY_MS;
    }
    return found;
  }

  // Waits until the lookup has succeeded, however slow it is.
  async awaitAnswer(lookup) {
    await lookup.settled;
    if (lookup.error) {
      throw lookup.error;
    }
  }

  // Waits briefly. A slow or failed lookup is an error only if there has never been an answer.
  async awaitAnyAddress(lookup) {
    await Promise.race([lookup.settled, delay(LOOKUP_WAIT_MS)]);
    if (this.addresses.length === 0) {
      throw lookup.error ?? new Error(`the lookup of ${this.host} is slow`);
    }
  }

  // Starts overlapping attempts, and resolves to the first { socket, address }. It tries an
  // address more than once, since a virtual address may lead to another machine each time.
  async dial(port) {
    const addresses = [...this.addresses];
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
          return { socket: outcome.socket, address: addresses[outcome.index] };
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
}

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

module.exports = { Dialer, Lookup, lookUpHere };
