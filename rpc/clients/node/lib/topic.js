'use strict';
// The requests for the shards of one topic.

const { MAX_WAIT_MS, pathOf } = require('./transport');

const MAX_NAMES = 4000; // This many names of the maximum length fit into a request.

class Topic {
  #transport;
  #path;

  constructor(transport, name, signal) {
    this.#transport = transport;
    this.#path = pathOf('topics', name, 'shards');
    this.name = name;
    this.signal = signal;
  }

  async version() {
    const page = await this.#readPage('?limit=1');
    return page.version;
  }

  async liveNames() {
    const names = new Set();
    let query = '';
    for (;;) {
      const page = await this.#readPage(query);
      for (const { phase, name, partition } of page.shards) {
        if (phase === undefined) {
          names.add(String(partition)); // The topic's shards are numbered.
        } else if (phase === 'live') {
          names.add(name);
        }
      }
      if (!page.next) {
        return names;
      }
      query = `?after=${encodeURIComponent(page.next)}`;
    }
  }

  // The action is 'create' or 'delete'.
  async change(action, names, requires) {
    for (let start = 0; start < names.length; start += MAX_NAMES) {
      await this.#transport.send('POST', this.#path, {
        body: { [action]: names.slice(start, start + MAX_NAMES), requires },
        signal: this.signal,
        isFromRoster: (result) => 'created_count' in result,
      });
    }
  }

  // Sends a whole list, and resolves to the response.
  async sync(body) {
    const response = await this.#transport.send('PUT', this.#path, {
      body,
      waitMs: MAX_WAIT_MS,
      signal: this.signal,
      isFromRoster: (result) => 'created' in result,
    });
    return response.body;
  }

  async waitUntilDeleted(name) {
    const path = `${this.#path}/${encodeURIComponent(name)}?wait_ms=${MAX_WAIT_MS}`;
    let response;
    do {
      response = await this.#transport.send('DELETE', path, {
        waitMs: MAX_WAIT_MS,
        signal: this.signal,
        isFromRoster: (_, status) => status !== 200,
      });
    } while (response.status !== 204);
  }

  // A missing topic has version 0 and no shards.
  async #readPage(query) {
    try {
      const response = await this.#transport.send('GET', this.#path + query, {
        signal: this.signal,
        isFromRoster: (body) => 'shards' in body,
      });
      return response.body;
    } catch (error) {
      if (error?.errorName === 'UNKNOWN_TOPIC_OR_PARTITION') {
        return { version: 0, shards: [] };
      }
      throw error;
    }
  }
}

// A string is iterable too, but is always a mistake.
function toArray(iterable) {
  if (typeof iterable === 'string' || !iterable?.[Symbol.iterator]) {
    throw new TypeError('the shards must be an array or another iterable');
  }
  return [...iterable];
}

function toNames(iterable) {
  const names = toArray(iterable);
  if (names.some((name) => typeof name !== 'string')) {
    throw new TypeError('the name of a shard must be a string');
  }
  return names;
}

// Returns undefined if there is no list, which keeps a shard's present requirements.
function toRequires(labels) {
  if (labels == null) {
    return undefined;
  }
  if (!Array.isArray(labels) || labels.some((label) => typeof label !== 'string')) {
    throw new TypeError('requires must be an array of strings');
  }
  return labels;
}

module.exports = { Topic, toArray, toNames, toRequires };
