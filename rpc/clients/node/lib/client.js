'use strict';
// Calls to the workers' port of a cluster.

const http = require('node:http');
const https = require('node:https');
const { setTimeout: sleep } = require('node:timers/promises');
const credentials = require('./credentials');

const HEADERS = { 'Content-Type': 'application/json', 'User-Agent': 'roster-node' };
const ANSWER_MS = 3000; // A node has so long for an answer that it does not hold on purpose.
const HOLD_MS = 25000; // A node holds no answer for longer.

class Unreachable extends Error {}

class Refused extends Error {
  constructor(status, message) {
    super(`${status}: ${message}`);
    this.status = status;
  }
}

const pathOf = (...parts) => `/v1/${parts.map(encodeURIComponent).join('/')}`;

// Credentials go where requests go: only where a node sends them, never from https to http.
function leaderOf(node, reply, told) {
  const [scheme, , address] = reply.headers.location?.split('/') ?? [];
  const isSafe = told?.code !== undefined && ['https:', node.split('/')[0]].includes(scheme);
  return isSafe && `${scheme}//${address}`;
}

// The first repetition comes at once, since it usually goes to the leader.
const restAfter = (failures) => sleep(Math.min(20 * (failures - 1), 250));

class Client {
  #agent = new http.Agent({ keepAlive: true });
  #tlsAgent = new https.Agent({ keepAlive: true });
  #patienceMs;

  constructor(nodes, { patienceMs = 10000 } = {}) {
    if (!Array.isArray(nodes) || nodes.length === 0) {
      throw new TypeError("nodes must be a list like ['roster-1:9095', 'roster-2:9095']");
    }
    this.nodes = nodes.map(credentials.urlOf); // The first one is asked next.
    this.#patienceMs = patienceMs;
  }

  async createShards(topic, names) {
    await this.call('POST', pathOf('topics', topic, 'shards'), { create: names });
  }

  async deleteShards(topic, names) {
    await this.call('POST', pathOf('topics', topic, 'shards'), { delete: names });
  }

  async owner(group, shard) {
    const told = await this.call('GET', pathOf('groups', group, 'owners', ...shard.split('/')));
    return told.owners[shard];
  }

  async owners(group) {
    return (await this.call('GET', pathOf('groups', group, 'owners'))).owners;
  }

  async *watch(group, { signal } = {}) {
    let owners, version, query = '';
    while (!signal?.aborted) {
      let told;
      try {
        const path = pathOf('groups', group, 'owners') + query;
        told = await this.call('GET', path, undefined, query ? HOLD_MS : 0, signal);
      } catch (error) {
        if (error instanceof Unreachable || signal?.aborted) continue;
        throw error;
      }
      if (told.version === version) continue;
      version = told.version;
      query = `?version=${version}&wait_ms=${HOLD_MS}`;
      const merged = 'since' in told ? { ...owners, ...told.owners } : told.owners;
      owners = Object.fromEntries(Object.entries(merged).filter(([, owner]) => owner));
      yield { ...owners };
    }
  }

  async call(method, path, body, heldMs = 0, signal = undefined) {
    const deadline = performance.now() + this.#patienceMs;
    for (let attempts = 1; ; attempts++) {
      try {
        return await this.attempt(method, path, body, heldMs + ANSWER_MS, signal);
      } catch (error) {
        if (!(error instanceof Unreachable) || performance.now() > deadline) throw error;
        await restAfter(attempts);
      }
    }
  }

  // Asks one node. After Unreachable, the next attempt goes to another one.
  async attempt(method, path, body, timeout, signal) {
    const [node] = this.nodes;
    const content = JSON.stringify(body);
    let reply, told;
    try {
      const options = { method, headers: { ...HEADERS, ...credentials.headers() }, timeout, signal };
      const request = node.startsWith('http:')
        ? http.request(node + path, { ...options, agent: this.#agent })
        : https.request(node + path, { ...options, agent: this.#tlsAgent, ...credentials.tls() });
      request.setTimeout(timeout, () => request.destroy(new Error('no answer in time')));
      request.end(content);
      reply = await new Promise((resolve, reject) => {
        request.on('response', resolve).on('error', reject);
      });
      told = JSON.parse(Buffer.concat(await reply.toArray()).toString() || '{}');
    } catch (error) {
      signal?.throwIfAborted();
      this.#passOver(node);
      throw new Unreachable(`${node}: ${error.message}`);
    }
    if (reply.statusCode === 307 || reply.statusCode >= 500) {
      this.#passOver(node, leaderOf(node, reply, told));
      throw new Unreachable(`${node}: status ${reply.statusCode}`);
    }
    if (reply.statusCode >= 300) throw new Refused(reply.statusCode, told.message);
    return told;
  }

  #passOver(node, leader) {
    const nodes = [...this.nodes.filter((other) => other !== node), node];
    this.nodes = leader ? [...new Set([leader, ...nodes])] : nodes;
  }
}

module.exports = { ANSWER_MS, HOLD_MS, Client, Refused, Unreachable, pathOf, restAfter };
