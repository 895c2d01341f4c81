// What the conformance suite does not reach.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import dns from 'node:dns/promises';
import { EventEmitter, on, once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import os from 'node:os';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, NotOwner, Throwaway, Worker, shardFor } from 'roster-client';

const GROUP = 'night crew',
  TEXT = 'page "4"\n\\ é';

async function start(t) {
  const node = await Throwaway.start();
  t.after(() => node.close());
  await node.client.createShards('bots', ['alice', 'bob']);
  return node;
}

async function next(items, isWanted = () => true) {
  const { value } = await items.next();
  return isWanted(value) ? value : next(items, isWanted);
}

test('owners are seen, and a flushed offset outlasts a session', async (t) => {
  const node = await start(t),
    { client } = node;
  const events = new EventEmitter(),
    starts = on(events, 'start'),
    watch = client.watch(GROUP);
  assert.deepEqual(await next(watch), {});
  const worker = new Worker(
    client,
    GROUP,
    ['bots'],
    async (shard) => {
      if (shard.name === 'alice') {
        const { offset, text, timeMs } = shard;
        let isRight = await shard.flush();
        shard.save(7);
        isRight &&= await shard.flush();
        shard.save(6);
        isRight &&= !(await shard.flush());
        shard.save(7, TEXT, 1700);
        shard.reportLoad(1.5);
        events.emit('start', offset, text, timeMs, isRight && (await shard.flush()));
      }
      await shard.sleep(3600000);
    },
    { address: 'here:80', sessionMs: 300000 },
  );
  const running = worker.run();
  try {
    assert.deepEqual(await next(starts), [0, '', undefined, true]);
    assert.deepEqual(await next(watch, (o) => o['bots/bob']), await next(client.watch(GROUP)));
    await client.deleteShards('bots', ['bob']);
    assert.deepEqual(Object.keys(await next(watch, (o) => !o['bots/bob'])), ['bots/alice']);
    const owner = await client.owner(GROUP, 'bots/alice');
    assert.equal(owner.address, 'here:80');
    await node.expire(owner.member);
    assert.deepEqual(await next(starts), [7, TEXT, 1700, true]);
  } finally {
    worker.stop();
    await running;
  }
  assert.equal(await client.owner(GROUP, 'bots/alice'), undefined);
});

test('work that fails, or finishes an open shard, is called again', async (t) => {
  const calls = { alice: [], bob: [] },
    { client } = await start(t);
  await client.createShards('bots', ['carol']);
  const worker = new Worker(
    client,
    GROUP,
    ['bots'],
    async (shard) => {
      if (shard.name === 'carol') {
        // Work is called again with a response, which must not be held.
        while (await shard.sleep(100)) await shard.flush();
        return;
      }
      calls[shard.name].push(performance.now());
      if (calls.alice.length > 1 && calls.bob.length > 1) worker.stop();
      if (shard.name === 'alice') throw new Error('a test');
      shard.finish();
    },
    { sessionMs: 300000 },
  );
  await worker.run();
  for (const [first, second] of Object.values(calls)) assert.ok(second - first > 900);
});

test('what is saved after a release is not flushed', async (t) => {
  const { client } = await start(t),
    events = new EventEmitter();
  const alices = on(events, 'alice'),
    bobs = on(events, 'bob');
  const worker = new Worker(
    client,
    GROUP,
    ['bots'],
    async (shard) => {
      events.emit(shard.name, shard);
      await shard.sleep(Infinity);
    },
    { sessionMs: 300000 },
  );
  const running = worker.run(),
    [alice] = await next(alices),
    [bob] = await next(bobs),
    said = [];
  await client.deleteShards('bots', ['bob']);
  await next(client.watch(GROUP), (owners) => !owners['bots/bob']);
  for (const shard of [alice, bob]) {
    shard.save(1);
    said.push(await shard.flush());
  }
  worker.stop();
  await running;
  assert.deepEqual(said, [true, false]);
});

test('a rejected offset does not undo a finish', async (t) => {
  const said = [],
    worker = new Worker(
      (await start(t)).client,
      GROUP,
      ['bots'],
      async (shard) => {
        shard.save(2);
        await shard.flush();
        shard.finish();
        shard.save(1);
        said.push((await shard.flush()) || shard.isMine());
        worker.stop();
      },
      { sessionMs: 300000 },
    );
  await worker.run();
  assert.equal(said[0], false);
});

test('work that notices a pause before the timer does is called again at once', async (t) => {
  const { client } = await start(t),
    { uptime } = os,
    attempt = client.attempt.bind(client);
  const waits = [];
  t.after(() => {
    os.uptime = uptime;
  });
  client.attempt = (method, path, heartbeat, ...rest) => {
    waits.push(JSON.parse(heartbeat).wait_ms);
    return attempt(method, path, heartbeat, ...rest);
  };
  const worker = new Worker(
    client,
    GROUP,
    ['bots'],
    (shard) => {
      if (shard.name === 'bob') return shard.sleep(Infinity);
      if (os.uptime !== uptime) return worker.stop();
      os.uptime = () => uptime() + 200; // The machine has slept.
    },
    { sessionMs: 300000 },
  );
  await worker.run();
  assert.equal(Math.max(...waits), 0);
});

async function until(condition) {
  while (!condition()) await sleep(10);
}

async function serve(t, handler, port = 0, host = '127.0.0.1') {
  const server = http.createServer(handler).listen(port, host);
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://${host}:${server.address().port}`;
}

// Records requests. It forwards them to the node, unless `override` is set.
async function startProxy(t, node) {
  const proxy = { requests: [] };
  proxy.url = await serve(t, async (request, response) => {
    const {
      method,
      url,
      headers: { authorization, ...headers },
    } = request;
    const body = (await request.toArray()).join('');
    proxy.requests.push({ method, url, authorization, ...JSON.parse(body || '{}') });
    if (proxy.override) return response.writeHead(proxy.override[0]).end(proxy.override[1]);
    http
      .request(`http://${node.workers}${url}`, { method, headers }, (upstream) =>
        upstream.pipe(response.writeHead(upstream.statusCode)),
      )
      .on('error', () => response.destroy())
      .end(body);
  });
  return proxy;
}

async function flushOften(shard) {
  while (await shard.sleep(100)) await shard.flush();
}

test('an invalid value fails only its call', async (t) => {
  const worker = new Worker(
    (await start(t)).client,
    GROUP,
    ['bots'],
    async (shard) => {
      worker.stop();
      for (const values of [
        [-1],
        [1, new Date()],
        [1, '\ud83d'],
        [1, '\0'],
        [1, '', 1700n],
        [1, 'é'.repeat(2048) + 'x'],
      ])
        assert.throws(() => shard.save(...values), /must/);
      for (const load of [1n, '1']) assert.throws(() => shard.reportLoad(load), /must/);
      shard.save(1, 'é'.repeat(2048));
      shard.reportLoad(NaN);
      await shard.flush();
    },
    { sessionMs: 300000 },
  );
  await worker.run();
  assert.ifError(worker.status().lastError);
});

test('shards are listed and synchronized', async (t) => {
  const { client } = await start(t),
    names = Array.from({ length: 4001 }, (_, i) => `s${i}`);
  await client.syncShards('new', names);
  assert.deepEqual(await client.listShards('new'), names.sort());
  assert.deepEqual(await client.syncShards('bots', ['bob', 'eve']), {
    created: ['eve'],
    deleted: ['alice'],
  });
  await assert.rejects(client.syncShards('bots', []), /allowEmpty/);
  assert.ok(await client.deleteShards('bots', ['bob'], { waitMs: 60000 }));
  assert.deepEqual((await client.syncShards('bots', [], { allowEmpty: true })).deleted, ['eve']);
});

test('a worker reports events and failures, and outlasts 403 and 502', async (t) => {
  const proxy = await startProxy(t, await start(t)),
    events = [],
    log = [];
  let token = 'old',
    calls = 0;
  const logger = { info: (line) => log.push(line), warn() {} };
  const client = new Client([proxy.url], { token: async () => token, logger });
  const worker = new Worker(
    client,
    GROUP,
    ['bots'],
    async (shard) => {
      if (shard.name === 'bob') await flushOften(shard);
      else if (calls++ === 0) throw new Error('bad \ud83d', { cause: new Error('refused') });
    },
    {
      sessionMs: 300000,
      onAssigned: (ids) => events.push(...ids.map((id) => `+${id}`)),
      onRevoked: (ids) => events.push(...ids.map((id) => `-${id}`)),
      onLeaderLost: () => events.push('lost'),
    },
  );
  const running = worker.run(),
    reports = () => proxy.requests.flatMap(({ failures }) => Object.values(failures));
  await until(() => reports().at(-1)?.count === 0);
  assert.equal(reports()[0].error, 'Error: bad ?; caused by Error: refused');
  assert.deepEqual([worker.status().healthy, worker.shards()], [true, ['bots/alice', 'bots/bob']]);
  proxy.override = [403, '{}'];
  await until(() => worker.status().lastError.status === 403);
  token = 'x'.repeat(10000);
  proxy.override = [502, '<html>'];
  await until(() => events.includes('lost'));
  proxy.override = null;
  worker.stop();
  await running;
  assert.deepEqual(events.sort(), ['+bots/alice', '+bots/bob', '-bots/alice', '-bots/bob', 'lost']);
  assert.match(log.join(), /joined.*assigned.*revoked.*left/);
  const leave = proxy.requests.find(({ method }) => method === 'DELETE');
  assert.equal(leave.authorization, `Bearer ${token}`);
  assert.doesNotMatch(leave.url, /cause/);
});

test('onLeaseExpired replaces the kill, after a warning', async (t) => {
  const proxy = await startProxy(t, await start(t)),
    log = [];
  const client = new Client([proxy.url], { logger: { info() {}, warn: (line) => log.push(line) } });
  let expired;
  const worker = new Worker(
    client,
    GROUP,
    ['bots'],
    async function hang(shard) {
      if (shard.name === 'bob' || !shard.isMine()) return;
      proxy.override = [503, '{}'];
      await until(() => expired);
      await sleep(300);
      proxy.override = null;
      worker.stop();
    },
    {
      sessionMs: 2000,
      onLeaseExpired: (ids) => {
        expired = ids;
      },
    },
  );
  await worker.run();
  assert.deepEqual(expired, ['bots/alice']);
  assert.match(log.join(), /bots\/alice has not stopped.*hang/s);
});

// Runs a worker on `count` shards of a fake node. `respond` may replace a heartbeat's response.
async function runAtFake(t, { count = 1, respond = () => {}, ...options }, work) {
  const ids = Array.from({ length: count }, (_, i) => `bots/${i}`);
  const each = (value) => Object.fromEntries(ids.map((id) => [id, value]));
  const url = await serve(t, async (request, response) => {
    const body = (await request.toArray()).join('');
    if (request.method === 'DELETE') return response.writeHead(204).end();
    if (body.length > 2 ** 20) return response.writeHead(413).end();
    const heartbeat = JSON.parse(body),
      [status, result] = respond(heartbeat) ?? [
        200,
        {
          version: 1,
          valid_ms: 300000,
          max_text_bytes: 8000,
          ...(heartbeat.leaving ? { release: each(1) } : { shards: each({ owner_epoch: 1 }) }),
        },
      ];
    await sleep(10);
    response.writeHead(status).end(JSON.stringify(result));
  });
  const worker = new Worker(new Client([url], options), GROUP, ['bots'], (s) => work(s, worker));
  await worker.run();
  return worker;
}

test('the limit of a text comes from the cluster', async (t) => {
  const ended = await runAtFake(t, {}, (shard, worker) => {
    worker.stop();
    shard.save(1, 'x'.repeat(8000));
    assert.throws(() => shard.save(1, 'x'.repeat(8001)), /8000 bytes/);
    shard.save(1, 'x'.repeat(7992), 1700);
    assert.throws(() => shard.save(1, 'x'.repeat(7993), 1700), /7992 bytes/);
  });
  assert.ifError(ended.status().lastError);
});

test('large offsets are sent in turn, and before their release', async (t) => {
  const count = 300,
    text = 'x'.repeat(8000),
    stored = new Map(),
    early = [],
    shards = [];
  const respond = ({ offsets, released, leaving }) => {
    for (const [id, { offset }] of Object.entries(offsets)) stored.set(id, offset);
    early.push(...Object.keys(released).filter((id) => stored.get(id) !== 2));
    if (!leaving) shards.forEach((shard) => shard.isMine() && shard.save(1, text));
  };
  await runAtFake(t, { count, respond }, async (shard, worker) => {
    shards.push(shard);
    shard.save(1, text);
    if ((await shard.flush()) && stored.size === count) worker.stop();
    await shard.sleep(Infinity);
    shard.save(2, text);
  });
  assert.deepEqual([early, [...stored.values()]], [[], Array(count).fill(2)]);
});

test('the final offsets after 410 are retried', async (t) => {
  const count = 100,
    stored = new Set(),
    statuses = [410, 503];
  const respond = ({ version, offsets }) => {
    if (statuses.length === 0) Object.keys(offsets).forEach((id) => stored.add(id));
    if (version) return [statuses.shift() ?? 410, {}];
  };
  await runAtFake(t, { count, respond }, async (shard, worker) => {
    await shard.sleep(Infinity);
    shard.save(1, 'x'.repeat(8000));
    worker.stop();
  });
  assert.equal(stored.size, count);
});

test('a hung token provider does not stall requests', async (t) => {
  const tokens = ['first'],
    proxy = await startProxy(t, await start(t));
  const client = new Client([proxy.url], { token: () => tokens.pop() ?? new Promise(() => {}) });
  for (let i = 0; i < 3; i++) await client.listShards('bots');
  assert.equal(proxy.requests.at(-1).authorization, 'Bearer first');
});

test("a proxy's own 200 acknowledges nothing", async (t) => {
  const responses = [[200], [200, { ok: true }], [200, null], [204], undefined];
  const respond = ({ offsets }) => offsets['bots/0'] && responses.shift();
  await runAtFake(t, { respond }, (shard, worker) => {
    shard.save(1);
    worker.stop();
  });
  assert.equal(responses.length, 0);
  const proxy = await serve(t, (_, response) => response.end()),
    node = await start(t);
  await new Client([proxy, node.workers]).createShards('new', ['eve']);
  assert.deepEqual(await new Client([proxy, node.workers]).listShards('new'), ['eve']);
});

test('a hung handover is reported while the lease lasts', async (t) => {
  const log = [],
    logger = { info() {}, warn: (line) => log.push(line) };
  await runAtFake(t, { logger }, async (_, worker) => {
    worker.stop();
    await sleep(6000); // Timers fire in order, so the warning comes first.
  });
  assert.match(log.join(), /bots\/0 has not stopped/);
});

test('many names are created and deleted in batches', async (t) => {
  const proxy = await startProxy(t),
    client = new Client([proxy.url]);
  proxy.override = [200, '{"created": 0, "deleted": 0}'];
  await client.createShards('bots', Array(4001).fill('a'));
  await client.deleteShards('bots', Array(4001).fill('a'));
  assert.deepEqual(
    proxy.requests.map((r) => (r.create ?? r.delete).length),
    [4000, 1, 4000, 1],
  );
});

test('a worker whose name is taken ends', async (t) => {
  const { client } = await start(t),
    [first, second] = [1, 2].map(
      () => new Worker(client, GROUP, ['bots'], flushOften, { name: 'a', sessionMs: 300000 }),
    );
  const ousted = assert.rejects(first.run(), { error: 'FENCED_INSTANCE_ID' });
  await until(() => first.status().healthy);
  await Promise.all([second.run(), ousted.finally(() => second.stop())]);
  assert.deepEqual([first.status().state, second.status().state], ['failed', 'stopped']);
});

test('a watch moves past the silent and the stale address of a name', async (t) => {
  const port = (await start(t)).workers.split(':')[1];
  await serve(t, () => {}, port, '127.0.0.2');
  await serve(t, (_, response) => response.writeHead(503).end(), port, '127.0.0.3');
  t.mock.method(dns, 'lookup', async () => [2, 3, 1].map((i) => ({ address: `127.0.0.${i}` })));
  assert.deepEqual(await next(new Client([`localhost:${port}`]).watch(GROUP)), {});
  assert.equal(dns.lookup.mock.callCount(), 3);
});

test('work that sleeps for ever wakes when it must stop', async (t) => {
  const { client } = await start(t),
    slept = [];
  const worker = new Worker(
    client,
    GROUP,
    ['bots'],
    async (shard) => {
      if (shard.name === 'alice') slept.push(await shard.sleep(Infinity));
      else await shard.sleep(50).then(() => worker.stop());
    },
    { sessionMs: 300000 },
  );
  await worker.run();
  assert.deepEqual(slept, [false]);
});

test('a watchdog that does not start is an error, and the process lives on', async (t) => {
  const worker = new Worker((await start(t)).client, GROUP, ['bots'], assert.fail);
  const { execPath } = process;
  process.execPath = '/bin/false';
  await assert.rejects(worker.run(), /did not start/).finally(() => {
    process.execPath = execPath;
  });
});

test('an unknown option is an error at once', () => {
  for (const name of ['session', 'delta']) {
    const make = () => new Worker(null, GROUP, ['bots'], assert.fail, { [name]: 1 });
    assert.throws(make, new RegExp(`unknown option ${name}`));
  }
});

test('the port is 9095 unless one is named', () => {
  assert.deepEqual(new Client(['a', 'https://b/', '[::1]', 'http://[::1]:80/']).nodes, [
    'http://a:9095',
    'https://b:9095',
    'http://[::1]:9095',
    'http://[::1]:80',
  ]);
});

test('a lack of open files passes', () => {
  const program = `
    const client = new (require('roster-client').Client)(['a']);
    try { for (;;) fs.openSync('/dev/null'); } catch {}
    client.attempt('GET', '/leaderz').then((response) => fs.writeSync(1, JSON.stringify(response)));`;
  const said = execFileSync('prlimit', ['--nofile=64', process.execPath, '-e', program], {
    env: { ...process.env, ROSTER_TOKEN_FILE: '/dev/null' },
  });
  assert.match(String(said), /^\[503,.*EMFILE/);
});

test('a mistake ends the worker', async (t) => {
  const worker = new Worker((await start(t)).client, GROUP, ['bots'], assert.fail, {
    sessionMs: 1,
  });
  await assert.rejects(worker.run(), { status: 400, message: /session/ });
});

test('keys are hashed as by Kafka', () => {
  const lines = readFileSync('../conformance/shard_for.csv', 'utf8').trim().split('\n').slice(1);
  for (const [count, partition, key] of lines.map((line) => line.split(','))) {
    assert.equal(shardFor('t', key, Number(count)), `t/${partition}`);
  }
  assert.throws(() => shardFor('t', 'key', 0), RangeError);
});

test('a watch follows its group to a cluster with lower versions', async (t) => {
  const join = (node, address) =>
    node.client.call('PUT', `/v1/groups/crew/members/${randomUUID()}`, {
      version: 0,
      topics: ['bots'],
      session_ms: 300000,
      address,
    });
  const older = await start(t);
  await join(older, 'to:80');
  const newer = await start(t);
  await join(newer, 'from:80');
  const watch = new Client([newer.workers, older.workers]).watch('crew');
  assert.equal((await next(watch))['bots/alice'].address, 'from:80');
  await newer.close();
  assert.equal((await next(watch))['bots/alice'].address, 'to:80');
});

test('the router retries only a missing or wrong owner', async (t) => {
  const { client } = await start(t),
    router = client.router(GROUP),
    id = 'bots/alice';
  t.after(() => router.close());
  await assert.rejects(router.call(id, assert.fail, { timeoutMs: 0 }), NotOwner);
  const worker = new Worker(client, GROUP, ['bots'], (s) => s.sleep(3600000), {
    sessionMs: 300000,
  });
  const running = worker.run();
  t.after(() => worker.stop());
  let calls = 0;
  const epoch = await router.call(
    id,
    async (owner) => {
      if (++calls === 1 || !worker.shard(id, owner.owner_epoch)) throw new NotOwner();
      return owner.owner_epoch;
    },
    { timeoutMs: Infinity },
  );
  await assert.rejects(
    router.call(id, () => JSON.parse('')),
    SyntaxError,
  );
  assert.equal(worker.shard(id, epoch - 1), undefined);
  router.close();
  await assert.rejects(router.call(id, assert.fail), NotOwner);
  worker.stop();
  assert.equal(worker.shard(id, epoch), undefined);
  await running;
});

test('a drain without a deadline waits for a successor', async (t) => {
  const { client } = await start(t);
  const [old, next] = [Infinity, 0].map(
    (drainMs) =>
      new Worker(client, GROUP, ['bots'], (s) => s.sleep(3600000), { sessionMs: 300000, drainMs }),
  );
  const draining = old.run();
  while (old.shards().length === 0) await sleep(10);
  old.stop();
  await sleep(10); // A timer whose delay overflows fires after 1 ms.
  assert.equal(old.status().state, 'active');
  await Promise.all([next.run(), draining.then(() => next.stop())]);
});
