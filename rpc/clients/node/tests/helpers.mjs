// The tests in this folder cover what the conformance suite does not reach.

import { Console } from 'node:console';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import { createRequire } from 'node:module';
import os from 'node:os';
import { dirname, join } from 'node:path';
import { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, Worker } from 'roster-client';
import { Throwaway } from 'roster-client/testing';

export const GROUP = 'night crew'; // The space must be escaped in paths.
export const SILENT = { info() {}, warn() {} };

// Loads a file of the library that the package does not export.
export function internal(file) {
  const require = createRequire(import.meta.url);
  return require(join(dirname(require.resolve('roster-client')), file));
}

// Returns a console that appends each message to the array.
export function consoleInto(log) {
  const write = (chunk, encoding, done) => {
    log.push(String(chunk).trimEnd());
    done();
  };
  return new Console(new Writable({ write }));
}

// Resolves to a node with the shards bots/alice and bots/bob.
export async function start(t) {
  const node = await Throwaway.start();
  t.after(() => node[Symbol.asyncDispose]());
  await node.client.createShards('bots', ['alice', 'bob']);
  return node;
}

export function idle(shard) {
  return shard.sleep(Infinity);
}

// Keeps heartbeats frequent, despite the long session.
export async function flushOften(shard) {
  while (await shard.sleep(100)) {
    await shard.flush();
  }
}

export function newWorker(client, options) {
  return new Worker({
    client,
    group: GROUP,
    topics: ['bots'],
    work: idle,
    sessionTimeoutMs: 300000,
    ...options,
  });
}

// Runs the worker for the duration of the action.
export async function whileRunning(worker, action) {
  const running = worker.run();
  try {
    await action();
  } finally {
    worker.stop();
    await running;
  }
}

// Adds a member that never releases a shard.
export function joinByHand(client, address) {
  const path = `/v1/groups/${encodeURIComponent(GROUP)}/members/${randomUUID()}`;
  return client.call('PUT', path, {
    body: { version: 0, topics: ['bots'], session_timeout_ms: 300000, address },
  });
}

// Resolves to the first truthy result of the condition.
export async function until(condition) {
  for (;;) {
    const result = await condition();
    if (result) {
      return result;
    }
    await sleep(10);
  }
}

// Returns a function that moves the library's clock forward by some seconds.
export function mockClock(t) {
  const { uptime } = os;
  let skippedS = 0;
  t.mock.method(os, 'uptime', () => uptime() + skippedS);
  return (seconds) => {
    skippedS += seconds;
    // The time of day passes in a real suspend too.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
  };
}

// Returns a promise with the function `open`, which resolves it.
export function gate() {
  const { promise, resolve } = Promise.withResolvers();
  return Object.assign(promise, { open: resolve });
}

export async function serve(t, handler, port = 0, host = '127.0.0.1') {
  const server = http.createServer(handler).listen(port, host);
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  await once(server, 'listening');
  return `http://${host}:${server.address().port}`;
}

// Resolves to a client, with its `log` and its `requests`. These go to a real node, unless
// `override` is set to { status, body }.
export async function startProxy(t, clientOptions) {
  const node = await start(t);
  const proxy = { requests: [], log: [] };
  const address = await serve(t, async (request, response) => {
    const { method, url } = request;
    const { authorization, ...headers } = request.headers;
    const body = await text(request);
    proxy.requests.push({ method, url, authorization, ...JSON.parse(body || '{}') });
    if (proxy.override) {
      response.writeHead(proxy.override.status).end(proxy.override.body);
      return;
    }
    http
      .request(`http://${node.workers}${url}`, { method, headers })
      .on('response', (upstream) => upstream.pipe(response.writeHead(upstream.statusCode)))
      .on('error', () => response.destroy())
      .end(body);
  });
  proxy.client = new Client({
    nodes: [address],
    logger: consoleInto(proxy.log),
    ...clientOptions,
  });
  return proxy;
}

// Resolves to a node whose responses a test can change at any time. It responds to each heartbeat
// with `status`, and with the fields of `body`, which at first assigns bots/alice under epoch 1.
// It keeps the `heartbeats`, and has a `client` whose warnings go to `warnings`.
export async function startFakeNode(t) {
  const node = {
    status: 200,
    body: { shards: { 'bots/alice': { owner_epoch: 1 } } },
    heartbeats: [],
    warnings: [],
    // Resolves when the worker has applied the response to a heartbeat sent after this call.
    // An earlier one may still be on its way here.
    async roundTrip() {
      const count = node.heartbeats.length;
      await until(() => node.heartbeats.length >= count + 3);
    },
  };
  node.url = await serve(t, async (request, response) => {
    const content = await text(request);
    if (request.method === 'DELETE') {
      response.writeHead(204).end();
      return;
    }
    node.heartbeats.push(JSON.parse(content));
    await sleep(10);
    const body = { version: 1, valid_ms: 300000, ...node.body };
    response.writeHead(node.status).end(JSON.stringify(body));
  });
  const logger = { info() {}, warn: (fields, message) => node.warnings.push(message) };
  node.client = new Client({ nodes: [node.url], logger });
  return node;
}

// Runs a worker on `count` shards of a scripted node, and rejects if the work throws.
// `respond` may replace a heartbeat's response with { status, body }.
export async function runScripted(t, { count = 1, respond, logger, ...options }, work) {
  const ids = Array.from({ length: count }, (_, i) => `bots/${i}`);
  const forAll = (value) => Object.fromEntries(ids.map((id) => [id, value]));
  const unreleased = forAll(1);
  const usualResponse = ({ leaving, released = {} }) => {
    const body = { version: 1, valid_ms: 300000, text_max_bytes: 8000 };
    if (leaving) {
      Object.keys(released).forEach((id) => delete unreleased[id]);
      body.shards = {};
      body.release = unreleased;
    } else {
      body.shards = forAll({ owner_epoch: 1 });
    }
    return { status: 200, body };
  };
  const url = await serve(t, async (request, response) => {
    const content = await text(request);
    if (request.method === 'DELETE') {
      response.writeHead(204).end();
    } else if (content.length > 2 ** 20) {
      response.writeHead(413).end();
    } else {
      const heartbeat = JSON.parse(content);
      const { status, body } = respond?.(heartbeat) ?? usualResponse(heartbeat);
      await sleep(10);
      response.writeHead(status).end(JSON.stringify(body));
    }
  });

  let failure;
  const worker = newWorker(new Client({ nodes: [url], logger }), {
    ...options,
    async work(shard) {
      try {
        await work(shard, worker);
      } catch (error) {
        failure = error;
        worker.stop();
      }
    },
  });
  await worker.run();
  if (failure) {
    throw failure;
  }
}
