'use strict';
// The public client: shard management and owner lookup.

const { requestError } = require('./errors');
const { Router } = require('./router');
const { syncShards } = require('./sync');
const { Topic, toNames, toRequires } = require('./topic');
const { Transport, pathOf } = require('./transport');

const WATCH_WAIT_MS = 5000; // Bounds how long a watch stays at an unresponsive node.

// The transport of each client, for workers. Applications cannot reach it.
const transports = new WeakMap();

class Client {
  #transport;

  constructor(options) {
    this.#transport = new Transport(options);
    transports.set(this, this.#transport);
  }

  async createShards(topicName, names, { requires, signal } = {}) {
    const topic = new Topic(this.#transport, topicName, signal);
    await topic.change('create', toNames(names), toRequires(requires));
  }

  async deleteShards(topicName, iterable, { wait = false, signal } = {}) {
    const topic = new Topic(this.#transport, topicName, signal);
    const names = toNames(iterable);
    await topic.change('delete', names);
    if (wait) {
      for (const name of names) {
        await topic.waitUntilDeleted(name);
      }
    }
  }

  async listShards(topicName, { signal } = {}) {
    const live = await new Topic(this.#transport, topicName, signal).liveNames();
    return [...live].sort();
  }

  async syncShards(topicName, list, { signal } = {}) {
    return syncShards(new Topic(this.#transport, topicName, signal), list, this.#transport.logger);
  }

  async owner(group, shardId, { signal } = {}) {
    const path = pathOf('groups', group, 'owners', ...shardId.split('/'));
    const { body } = await this.#transport.send('GET', path, { signal, isFromRoster: hasOwners });
    const entry = body.owners[shardId];
    return entry ? decodeOwner(entry) : undefined;
  }

  async *watch(group, { signal } = {}) {
    const path = pathOf('groups', group, 'owners');
    const options = { waitMs: WATCH_WAIT_MS, signal, isFromRoster: hasOwners };
    const owners = new Map();
    let last = {};
    for (;;) {
      const query = new URLSearchParams({
        wait_ms: WATCH_WAIT_MS,
        cluster: last.cluster ?? '',
        version: last.version ?? 0,
      });
      const { status, body } = await this.#transport.attempt('GET', `${path}?${query}`, options);
      if (status === 503) {
        continue;
      }
      if (status !== 200) {
        throw requestError(status, body);
      }
      // A version has a meaning only within its cluster.
      if (body.cluster !== last.cluster || body.version !== last.version) {
        last = body;
        applyOwners(owners, body);
        yield new Map(owners);
      }
    }
  }

  router(group) {
    return new Router(this, group, this.#transport.logger);
  }

  async call(method, path, { body, signal } = {}) {
    const response = await this.#transport.send(method, path, { body, signal });
    return response.body;
  }

  async close() {
    this.#transport.close();
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }
}

function hasOwners(body) {
  return 'owners' in body;
}

// An owner is frozen, since successive results of a watch share it.
function decodeOwner(entry) {
  return Object.freeze({
    ownerEpoch: entry.owner_epoch,
    memberId: entry.member_id,
    name: entry.name ?? undefined,
    address: entry.address ?? undefined,
  });
}

function applyOwners(owners, body) {
  const hasOnlyChanges = 'since' in body;
  if (!hasOnlyChanges) {
    owners.clear();
  }
  for (const [id, entry] of Object.entries(body.owners)) {
    if (entry) {
      owners.set(id, decodeOwner(entry));
    } else {
      owners.delete(id);
    }
  }
}

module.exports = { Client, transports };
