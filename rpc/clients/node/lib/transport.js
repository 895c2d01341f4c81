'use strict';
// Sends requests to the leader, with failover.

const { Credentials, CredentialsError } = require('./credentials');
const { Endpoint } = require('./endpoint');
const { requestError } = require('./errors');
const { toLogger } = require('./logger');
const { sleep } = require('./time');

const DEFAULT_PORT = 9095;
const RETRY_MS = 10000; // A request is retried for this long.
const TIMEOUT_MS = 3000; // Per attempt, in addition to any long poll.
const MAX_WAIT_MS = 25000; // The longest long poll that a node allows.
const RETRY_DELAY_STEP_MS = 20;
const MAX_RETRY_DELAY_MS = 250;

// Besides `body` and `signal`, a request has these options:
// - waitMs: how long the node may hold it as a long poll;
// - timeoutMs: how much longer an attempt may take;
// - isFromRoster(body, status): tells a success from the 200 with which a proxy may respond.
// The result is { status, body }.
class Transport {
  nodes; // URLs, the presumed leader first
  #failures = 0; // consecutive failed attempts
  #endpoints = new Map();

  constructor({ nodes, logger, ...credentials } = {}) {
    if (!Array.isArray(nodes) || nodes.length === 0) {
      throw new TypeError("the option nodes must be an array like ['roster-1:9095']");
    }
    this.logger = toLogger(logger);
    this.credentials = new Credentials(credentials);
    const scheme = this.credentials.areGiven ? 'https' : 'http';
    this.nodes = nodes.map((node) => urlOf(node, scheme));
  }

  // Repeats the request until a leader responds. Rejects unless that is a success.
  async send(method, path, options = {}) {
    const { waitMs = 0, signal } = options;
    const deadline = performance.now() + RETRY_MS + waitMs;
    for (;;) {
      const { status, body } = await this.attempt(method, path, options);
      if (status < 300) {
        return { status, body };
      }
      signal?.throwIfAborted();
      if (status !== 503 || performance.now() > deadline) {
        throw requestError(status, body);
      }
    }
  }

  // Asks the first node. If that fails, the status is 503, and another node comes first.
  async attempt(method, path, options = {}) {
    const { waitMs = 0, timeoutMs = TIMEOUT_MS, signal, isFromRoster } = options;
    signal?.throwIfAborted();
    const content = JSON.stringify(options.body);
    const [node] = this.nodes;
    const endpoint = this.#endpoints.get(node) ?? new Endpoint(node, this.credentials);
    this.#endpoints.set(node, endpoint);

    let message;
    let redirect;
    try {
      const response = await endpoint.send(method, path, content, waitMs + timeoutMs, signal);
      const body = parse(response, isFromRoster);
      if (response.status !== 307 && response.status < 500) {
        this.#failures = 0;
        return { status: response.status, body };
      }
      message = `${node}: status ${response.status} ${body.message ?? ''}`;
      redirect = trustedRedirect(node, response.location, body);
    } catch (error) {
      signal?.throwIfAborted(); // The node is not at fault.
      if (error instanceof CredentialsError || /^ERR_OSSL_/.test(error.code)) {
        return { status: 401, body: { message: `unreadable credentials: ${error.message}` } };
      }
      message = `${node}: ${error.message || error.code}`;
    }

    this.#failOver(node, endpoint, redirect);
    await this.#backOff(message, signal);
    return { status: 503, body: { message } };
  }

  close() {
    for (const endpoint of this.#endpoints.values()) {
      endpoint.close();
    }
    this.#endpoints.clear();
  }

  #failOver(failed, endpoint, redirect) {
    // Concurrent requests fail together. Only one of them may skip to the next address.
    if (this.#endpoints.get(failed) === endpoint) {
      this.#endpoints.set(failed, endpoint.next());
    }
    const nodes = [...this.nodes.filter((node) => node !== failed), failed];
    if (redirect) {
      nodes.unshift(redirect);
    }
    this.nodes = [...new Set(nodes)];
  }

  async #backOff(message, signal) {
    const delayMs = Math.min(this.#failures * RETRY_DELAY_STEP_MS, MAX_RETRY_DELAY_MS);
    this.#failures++;
    // A few failures are normal during an election, and a long outage must not flood the log.
    if (this.#failures % 100 === 10) {
      this.logger.warn({ err: requestError(503, { message }) }, 'cannot reach a leader');
    }
    await sleep(delayMs, signal);
  }
}

function urlOf(node, defaultScheme) {
  let url = node.replace(/\/+$/, '');
  if (!url.includes('://')) {
    url = `${defaultScheme}://${url}`;
  }
  if (!/:\d+$/.test(url)) {
    url = `${url}:${DEFAULT_PORT}`;
  }
  return url;
}

function pathOf(...segments) {
  return `/v1/${segments.map(encodeURIComponent).join('/')}`;
}

// A response that is not Roster's, such as a proxy's page, counts as a failure of that node.
function parse({ status, text }, isFromRoster = () => true) {
  let body;
  try {
    body = { ...JSON.parse(text || '{}') };
  } catch {
    throw new Error(`status ${status} with a body that is not JSON`);
  }
  if (status < 300 && !isFromRoster(body, status)) {
    throw new Error(`status ${status} with a body that is not from Roster`);
  }
  return body;
}

// Credentials go only where a node sends them, and never from https to http.
function trustedRedirect(node, location, body) {
  const isFromNode = 'error_code' in body;
  if (!location || !isFromNode) {
    return undefined;
  }
  const { protocol, origin } = new URL(location);
  const isSafe = protocol === 'https:' || node.startsWith(protocol);
  return isSafe ? origin : undefined;
}

module.exports = { MAX_WAIT_MS, RETRY_MS, TIMEOUT_MS, Transport, pathOf };
