// The tests in this folder cover what the conformance suite does not reach.

import { Console } from 'node:console';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, Worker } from 'roster-client';
import { Throwaway } from 'roster-client/testing';

export const GROUP = 'night crew'; // The space must be escaped in paths.
export const SILENT = { info() {}, warn() {} };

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
    body: { version: 0, topics: ['bots'], session_ms: 300000, address },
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

export async function serve(t, handler, port = 0, host = '127.0.0.1') {
  const server = http.createServer(handler).listen(port, host);
  t.after(() => server.close().closeAllConnections());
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

// Runs a worker on `count` shards of a scripted node, and rejects if the work throws.
// `respond` may replace a heartbeat's response with { status, body }.
export async function runScripted(t, { count = 1, respond, logger, ...options }, work) {
  const ids = Array.from({ length: count }, (_, i) => `bots/${i}`);
  const forAll = (value) => Object.fromEntries(ids.map((id) => [id, value]));
  const usualResponse = ({ leaving }) => {
    const body = { version: 1, valid_ms: 300000, max_text_bytes: 8000 };
    if (leaving) {
      body.release = forAll(1);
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
