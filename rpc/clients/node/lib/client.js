'use strict';
// Client for the worker port: failover, shard management and owner lookup.

const { setTimeout: sleep } = require('node:timers/promises');
const { debuglog } = require('node:util');
const { Credentials, CredentialsError } = require('./credentials');
const { Endpoint } = require('./endpoint');
const { Router } = require('./router');

const RETRY_MS = 10000; // A request is retried for this long.
const TIMEOUT_MS = 3000; // Per attempt, in addition to any long poll.
const MAX_WAIT_MS = 25000; // The longest long poll that a node allows.
const WATCH_WAIT_MS = 5000; // Bounds how long a watch stays at an unresponsive node.
const MAX_NAMES = 4000; // This many names of the maximum length fit into a request.
const DEFAULT_LOGGER = {
  info: debuglog('roster'),
  warn: (message) => process.emitWarning(message, 'Roster'),
};

// How Roster's successful response to a request differs from a proxy's own.
const SUCCESSES = [
  [
    /^PUT \/v1\/groups\/[^/]+\/members\//,
    (result) => Number.isInteger(result.valid_ms) && Number.isInteger(result.version),
  ],
  [/^DELETE \/v1\/(groups\/[^/]+\/members|topics\/[^/]+\/shards)\//, (_, status) => status !== 200],
  [/^GET \/v1\/groups\/[^/]+\/owners/, (result) => 'owners' in result],
  [/^GET \/v1\/topics\/[^/]+\/shards$/, (result) => 'shards' in result],
  [/^POST \/v1\/topics\/[^/]+\/shards$/, (result) => 'created' in result],
];

const pathOf = (...parts) => `/v1/${parts.map(encodeURIComponent).join('/')}`;

class RosterError extends Error {
  constructor(status, result) {
    super(`${status}: ${result.message}`);
    this.status = status;
    this.error = result.error;
  }
}

class Client {
  #failures = 0;
  #endpoints = new Map();

  constructor(nodes, { logger = DEFAULT_LOGGER, ...credentials } = {}) {
    if (!Array.isArray(nodes) || nodes.length === 0) {
      throw new TypeError("nodes must be an array like ['roster-1:9095', 'roster-2:9095']");
    }
    this.logger = logger;
    this.credentials = new Credentials(credentials);
    const scheme = this.credentials.areGiven ? 'https' : 'http';
    this.nodes = nodes
      .map((node) => (node.includes('://') ? node : `${scheme}://${node}`))
      .map((url) => url.replace(/\/+$/, ''))
      .map((url) => (/:\d+$/.test(url) ? url : `${url}:9095`));
  }

  async createShards(topic, names) {
    await this.#changeShards(topic, 'create', names);
  }

  async deleteShards(topic, names, { waitMs } = {}) {
    await this.#changeShards(topic, 'delete', names);
    if (!waitMs) return false;
    const deadline = performance.now() + waitMs;
    for (let i = 0; i < names.length; ) {
      const left = Math.ceil(Math.min(Math.max(deadline - performance.now(), 0), MAX_WAIT_MS));
      const path = `${pathOf('topics', topic, 'shards', names[i])}?wait_ms=${left}`;
      const [status] = await this.#request('DELETE', path, undefined, left);
      if (status === 204) i++;
      else if (left === 0) return false;
    }
    return true;
  }

  async #changeShards(topic, action, names) {
    if (!Array.isArray(names)) throw new TypeError('names must be an array');
    for (let i = 0; i < names.length; i += MAX_NAMES) {
      const body = { [action]: names.slice(i, i + MAX_NAMES) };
      await this.call('POST', pathOf('topics', topic, 'shards'), body);
    }
  }

  async listShards(topic) {
    const names = [],
      path = pathOf('topics', topic, 'shards');
    for (let query = ''; ; ) {
      const { shards, next } = await this.call('GET', path + query).catch((error) => {
        if (error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
        return { shards: [] };
      });
      for (const { name, partition, phase = 'live' } of shards) {
        if (phase === 'live') names.push(name ?? String(partition));
      }
      if (!next) return names.sort();
      query = `?after=${encodeURIComponent(next)}`;
    }
  }

  async syncShards(topic, names, { allowEmpty = false } = {}) {
    if (!Array.isArray(names)) throw new TypeError('names must be an array');
    if (names.length === 0 && !allowEmpty) {
      throw new RangeError(`an empty list deletes all shards of ${topic}: pass allowEmpty`);
    }
    const wanted = new Set(names),
      existing = new Set(await this.listShards(topic));
    const created = [...wanted].filter((name) => !existing.has(name));
    const deleted = [...existing].filter((name) => !wanted.has(name));
    await this.createShards(topic, created);
    await this.deleteShards(topic, deleted);
    return { created, deleted };
  }

  async owner(group, shard) {
    const result = await this.call('GET', pathOf('groups', group, 'owners', ...shard.split('/')));
    return result.owners[shard];
  }

  async *watch(group, { signal } = {}) {
    const path = `${pathOf('groups', group, 'owners')}?wait_ms=${WATCH_WAIT_MS}`;
    let owners, cluster, version; // A version has a meaning only within its cluster.
    while (!signal?.aborted) {
      const known = new URLSearchParams({ cluster: cluster ?? '', version: version ?? 0 });
      const [status, result] = await this.attempt(
        'GET',
        `${path}&${known}`,
        undefined,
        WATCH_WAIT_MS + TIMEOUT_MS,
        signal,
      );
      if (status !== 200 && status !== 503) throw new RosterError(status, result);
      if (status === 503 || (result.cluster === cluster && result.version === version)) continue;
      const merged = 'since' in result ? { ...owners, ...result.owners } : result.owners;
      owners = Object.fromEntries(Object.entries(merged).filter(([, owner]) => owner));
      ({ cluster, version } = result);
      yield { ...owners };
    }
  }

  router(group) {
    return new Router(this, group);
  }

  async call(method, path, body) {
    return (await this.#request(method, path, JSON.stringify(body), 0))[1];
  }

  async #request(method, path, content, waitMs) {
    for (const deadline = performance.now() + RETRY_MS + waitMs; ; ) {
      const [status, result] = await this.attempt(method, path, content, waitMs + TIMEOUT_MS);
      if (status < 300) return [status, result];
      if (status !== 503 || performance.now() > deadline) throw new RosterError(status, result);
    }
  }

  // Asks the first node. If that fails, the status is 503, and another node comes first.
  async attempt(method, path, content, timeoutMs = TIMEOUT_MS, signal = undefined) {
    const [node] = this.nodes;
    const endpoint = this.#endpoints.get(node) ?? new Endpoint(node, this.credentials);
    this.#endpoints.set(node, endpoint);
    let message,
      redirects = [];
    try {
      const response = await endpoint.send(method, path, content, timeoutMs, signal);
      const result = parse(`${method} ${path.split('?')[0]}`, response);
      if (response.status !== 307 && response.status < 500) {
        this.#failures = 0;
        return [response.status, result];
      }
      message = `${node}: status ${response.status} ${result.message ?? ''}`;
      // A port with TLS redirects plain requests to https.
      // Credentials go only where a node sends them, and never from https to http.
      const to = 'code' in result && response.location && new URL(response.location);
      if (to && (to.protocol === 'https:' || node.startsWith(to.protocol))) redirects = [to.origin];
    } catch (error) {
      if (signal?.aborted) return [503, { message: 'aborted' }];
      if (error instanceof CredentialsError || /^ERR_OSSL_/.test(error.code)) {
        return [401, { message: `unreadable credentials: ${error.message}` }];
      }
      message = `${node}: ${error.message || error.code}`;
    }
    if (this.#endpoints.get(node) === endpoint) this.#endpoints.set(node, endpoint.next());
    this.nodes = [
      ...new Set([...redirects, ...this.nodes.filter((other) => other !== node), node]),
    ];
    await sleep(Math.min(20 * this.#failures++, 250));
    if (this.#failures % 100 === 10) this.logger.warn(`cannot reach a leader: ${message}`);
    return [503, { message }];
  }
}

// A response that is not Roster's, such as a proxy's page, counts as a failure of that node.
function parse(request, { status, text }) {
  let result;
  try {
    result = { ...JSON.parse(text || '{}') };
  } catch {
    throw new Error(`status ${status} with a body that is not JSON`);
  }
  const isForeign = ([pattern, isValid]) => pattern.test(request) && !isValid(result, status);
  if (status < 300 && SUCCESSES.some(isForeign)) {
    throw new Error(`status ${status} with a body that is not from Roster`);
  }
  return result;
}

module.exports = { RETRY_MS, TIMEOUT_MS, MAX_WAIT_MS, Client, RosterError, pathOf };
