'use strict';
// Sends requests to the leader, with failover.

const { Credentials, CredentialsError } = require('./credentials');
const { Dialer, lookUpHere } = require('./dialer');
const { Endpoint, Purpose, TimeoutError } = require('./endpoint');
const { requestError } = require('./errors');
const { toLogger, toQueuedLogger } = require('./logger');
const { now, sleep } = require('./time');

const DEFAULT_PORT = 9095;
const RETRY_MS = 10000; // A request is retried for this long.
const TIMEOUT_MS = 3000; // Per attempt, in addition to any long poll.
const MAX_WAIT_MS = 25000; // The longest long poll that a node allows.
const RETRY_DELAY_STEP_MS = 20;
const MAX_RETRY_DELAY_MS = 250;
const RESOLVE_INTERVAL_MS = 30000;

// Besides `body` and `signal`, a request has these options:
// - waitMs: how long the node may hold it as a long poll;
// - timeoutMs: how much longer an attempt may take;
// - purpose: a Purpose, by default JOIN_OR_CHANGE, unless the method is GET;
// - isFromRoster(body, status): tells a success from the 200 with which a proxy may respond.
// The result is { status, body }.
class Transport {
  nodes; // URLs, the presumed leader first
  lookUp = lookUpHere; // resolves the nodes' names
  #configured; // the URLs of the option `nodes`
  #failures = 0; // consecutive failed attempts
  #resolveAt = -Infinity; // when all names are next looked up
  #endpoints = new Map();

  constructor({ nodes, logger, ...credentials } = {}) {
    if (!Array.isArray(nodes) || nodes.length === 0) {
      throw new TypeError("the option nodes must be an array like ['roster-1:9095']");
    }
    this.logger = toLogger(logger);
    this.queuedLogger = toQueuedLogger(logger);
    this.credentials = new Credentials(credentials, this.queuedLogger);
    const scheme = this.credentials.areGiven ? 'https' : 'http';
    this.#configured = nodes.map((node) => urlOf(node, scheme));
    this.nodes = this.#configured;
  }

  // Returns a transport with its own connections and its own order of nodes, for heartbeats.
  // Otherwise a change of shards that fails for lack of DNS would lead them away from their leader.
  fork() {
    const { nodes, logger, queuedLogger, credentials } = this;
    const forked = new Transport({ nodes: this.#configured });
    return Object.assign(forked, { nodes, logger, queuedLogger, credentials });
  }

  // Looks up all names in the background, so that a later failover needs no DNS.
  resolveAllIfDue() {
    if (now() < this.#resolveAt) {
      return;
    }
    this.#resolveAt = now() + RESOLVE_INTERVAL_MS;
    for (const node of this.nodes) {
      const { dialer } = this.#endpointOf(node);
      if (!dialer.isNumeric) {
        dialer.startLookup();
      }
    }
  }

  // An object with the last answer for each node's name.
  get addresses() {
    const addressesOf = (node) => this.#endpointOf(node).dialer.addresses;
    return Object.fromEntries(this.nodes.map((node) => [node, addressesOf(node)]));
  }

  set addresses(answers) {
    for (const [node, addresses] of Object.entries(answers)) {
      this.#endpointOf(node).dialer.addresses = addresses;
    }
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
    const endpoint = this.#endpointOf(node);
    const purpose = purposeAt(endpoint, method, options.purpose);

    let address; // of the request's connection
    let message;
    let redirect;
    try {
      const request = { method, path, content, purpose, onAddress: (used) => (address = used) };
      const response = await endpoint.send(request, waitMs + timeoutMs, signal);
      const body = parse(response, isFromRoster);
      if (response.status === 401 || response.status === 421) {
        // Only this node may have a wrong clock, or not know the name.
        this.#failOver(node, endpoint, address);
      }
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
      if (error instanceof TimeoutError && purpose !== Purpose.RENEW) {
        endpoint.dialer.keepLateAnswer(); // All lookups may be slower than an attempt.
      }
      message = `${node}: ${error.message || error.code}`;
    }

    this.#failOver(node, endpoint, address, redirect);
    await this.#backOff(message, signal);
    return { status: 503, body: { message } };
  }

  close() {
    for (const endpoint of this.#endpoints.values()) {
      endpoint.close();
    }
    this.#endpoints.clear();
  }

  #endpointOf(node) {
    if (!this.#endpoints.has(node)) {
      const dialer = new Dialer(hostOf(node), (host) => this.lookUp(host));
      const isConfigured = this.#configured.includes(node);
      this.#endpoints.set(node, new Endpoint(node, this.credentials, dialer, isConfigured));
    }
    return this.#endpoints.get(node);
  }

  #failOver(failed, endpoint, address, redirect) {
    // Concurrent requests fail together. Only one of them may skip to the next address.
    if (this.#endpoints.get(failed) === endpoint) {
      this.#endpoints.set(failed, endpoint.next(address));
    }
    const others = this.nodes.filter((node) => node !== failed);
    // A late answer would expire before its node's turn.
    const answered = others.filter((node) => this.#endpointOf(node).dialer.hasLateAnswer());
    const nodes = [...answered, ...others, failed];
    if (redirect) {
      this.#endpointOf(redirect).noteRedirect();
      nodes.unshift(redirect);
    }
    this.nodes = [...new Set(nodes)];
  }

  async #backOff(message, signal) {
    const delayMs = Math.min(this.#failures * RETRY_DELAY_STEP_MS, MAX_RETRY_DELAY_MS);
    this.#failures++;
    // A few failures are normal during an election, and a long outage must not flood the log.
    if (this.#failures % 100 === 10) {
      this.queuedLogger.warn({ err: requestError(503, { message }) }, 'cannot reach a leader');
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

function hostOf(url) {
  try {
    return new URL(url).hostname.replace(/^\[|\]$/g, '');
  } catch {
    return url; // Each request to it fails, and says why.
  }
}

// Returns the Purpose whose rules apply to a request. With TLS, the certificate shows whose an
// address is.
function purposeAt(endpoint, method, purpose = Purpose.JOIN_OR_CHANGE) {
  const mayGoAnywhere = method === 'GET' || endpoint.hasTls;
  if (purpose === Purpose.JOIN_OR_CHANGE && mayGoAnywhere) {
    return Purpose.READ_OR_LEAVE;
  }
  return purpose;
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
