'use strict';
// The connections to one URL, until a request fails.

const http = require('node:http');
const https = require('node:https');
const tls = require('node:tls');
const { Lookup } = require('./dialer');
const { abortable, now } = require('./time');

const IDLE_TIMEOUT_MS = 60000;

// A redirect confirms a numeric address for the connections that are opened within this time. It
// must end, since the agent replaces a closed connection without any request failing.
const REDIRECT_VALIDITY_MS = 3000;

// Where a request may go, by the rule "address" of docs/reference/workers.md. Without TLS, an
// address that the lookup for its connection did not return is only remembered. A node of another
// cluster may have it by now.
const Purpose = Object.freeze({
  JOIN_OR_CHANGE: 'change', // It must not use a remembered address, so it waits for the lookup.
  READ_OR_LEAVE: 'read', // It may use one, and waits for the lookup if there is none.
  RENEW: 'renew', // It may use one, and never waits for a slow lookup.
});

// The Lookup of each socket without TLS. It may confirm the socket's address late.
const lookups = new WeakMap();

// The address that was dialed for each socket, with or without TLS.
const addresses = new WeakMap();

function isRemembered(socket) {
  const lookup = lookups.get(socket);
  return lookup !== undefined && !lookup.found.includes(addresses.get(socket));
}

// Rejects unless a response other than a success came from a confirmed address.
async function requireConfirmed(socket, status, purpose) {
  if (purpose === Purpose.READ_OR_LEAVE) {
    await lookups.get(socket)?.settled; // The node may be faster than DNS that works.
  }
  if (isRemembered(socket)) {
    throw new Error(`status ${status} at an address that no lookup has confirmed`);
  }
}

class TimeoutError extends Error {}

class Endpoint {
  #url;
  #credentials;
  #isConfigured; // Otherwise it is known from a redirect.
  #redirectedAt = -Infinity;
  #agent;

  constructor(url, credentials, dialer, isConfigured) {
    this.#url = url;
    this.#credentials = credentials;
    this.dialer = dialer;
    this.#isConfigured = isConfigured;
    this.hasTls = !/^http:/i.test(url);
    const { Agent } = this.hasTls ? https : http;
    this.#agent = new Agent({ keepAlive: true, timeout: IDLE_TIMEOUT_MS });
    this.#agent.createConnection = (options, done) => {
      this.#connect(options).then((socket) => done(null, socket), done);
    };
  }

  // Closes the idle connections. Running requests continue.
  close() {
    this.#agent.maxFreeSockets = 0;
    for (const socket of this.#idleSockets()) {
      socket.destroy();
    }
  }

  // Returns the endpoint to use after this one has failed. `address` is that of the connection
  // that failed, if there was one. It need not be the name's first, since lookups add new ones.
  next(address) {
    this.close();
    this.dialer.demote(address);
    this.dialer.dropLateAnswer();
    return new Endpoint(this.#url, this.#credentials, this.dialer, this.#isConfigured);
  }

  noteRedirect() {
    this.#redirectedAt = now();
  }

  // The timeout also covers name resolution and the token provider.
  // At a remembered address, any response but a success is an error.
  // onAddress(address) is called when the request has a connection.
  async send({ method, path, content, purpose, onAddress }, timeoutMs, signal) {
    const controller = new AbortController();
    const abort = () => controller.abort(new TimeoutError('the request timed out'));
    const timer = setTimeout(abort, timeoutMs);
    signal?.addEventListener('abort', abort);
    try {
      const exchange = this.#exchange(
        path,
        { method, purpose, signal: controller.signal },
        content,
        onAddress,
      );
      return await abortable(exchange, controller.signal);
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    }
  }

  async #exchange(path, options, content, onAddress) {
    const url = new URL(this.#url + path);
    options.headers = {
      'Content-Type': 'application/json',
      'User-Agent': 'roster-node',
      ...(await this.#credentials.headers()),
    };
    options.agent = this.#agent;
    let request;
    if (this.hasTls) {
      request = https.request(url, { ...options, ...this.#credentials.tlsOptions() });
    } else {
      // A request takes an idle socket right now, or else dials its own.
      if (options.purpose === Purpose.JOIN_OR_CHANGE) {
        this.#closeRemembered();
      }
      request = http.request(url, options);
    }
    request.on('socket', (socket) => onAddress(addresses.get(socket)));
    const response = await new Promise((resolve, reject) => {
      request.on('response', resolve).on('error', reject).end(content);
    });
    const { socket } = response;
    const text = Buffer.concat(await response.toArray()).toString();
    if (response.statusCode >= 300) {
      await requireConfirmed(socket, response.statusCode, options.purpose);
    }
    return { status: response.statusCode, location: response.headers.location, text };
  }

  #idleSockets() {
    return Object.values(this.#agent.freeSockets).flat();
  }

  #closeRemembered() {
    for (const socket of this.#idleSockets().filter(isRemembered)) {
      socket.destroy();
    }
  }

  // The configuration or a recent redirect takes the place of a lookup for a numeric address.
  #lookUp() {
    if (this.dialer.hasLateAnswer()) {
      return new Lookup(Promise.resolve([...this.dialer.addresses]));
    }
    if (!this.dialer.isNumeric) {
      return this.dialer.startLookup();
    }
    if (this.#isConfigured || now() < this.#redirectedAt + REDIRECT_VALIDITY_MS) {
      return new Lookup(Promise.resolve([this.dialer.host]));
    }
    const error = new Error('the address is only known from an earlier redirect');
    return new Lookup(Promise.reject(error));
  }

  // The agent passes the options of the request.
  async #connect({ host, port, purpose, servername, secureContext }) {
    const { dialer } = this;
    const lookup = this.#lookUp();
    const hasNothingElse = purpose === Purpose.READ_OR_LEAVE && dialer.addresses.length === 0;
    if (purpose === Purpose.JOIN_OR_CHANGE || hasNothingElse) {
      await dialer.awaitAnswer(lookup);
    } else {
      await dialer.awaitAnyAddress(lookup);
    }

    const { socket, address } = await dialer.dial(port);
    if (this.hasTls) {
      const tlsSocket = tls.connect({ socket, host, servername, secureContext });
      addresses.set(tlsSocket, address);
      return tlsSocket;
    }
    addresses.set(socket, address);
    lookups.set(socket, lookup);
    return socket;
  }
}

module.exports = { Endpoint, Purpose, TimeoutError };
