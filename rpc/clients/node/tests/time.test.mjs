import assert from 'node:assert/strict';
import os from 'node:os';
import { test } from 'node:test';
import { internal, until } from './helpers.mjs';

const { now } = internal('time.js');

// Both other clocks stand still, unless the test moves them.
function freezeClocks(t) {
  const clocks = { wallMs: Math.random(), monotonicS: 0, uptimeS: 1 };
  t.mock.method(Date, 'now', () => clocks.wallMs);
  t.mock.method(process, 'uptime', () => clocks.monotonicS);
  t.mock.method(os, 'uptime', () => clocks.uptimeS);
  return clocks;
}

test('the uptime is read once in a millisecond', (t) => {
  freezeClocks(t);
  assert.deepEqual([now(), now(), now()], [1000, 1000, 1000]);
  assert.equal(os.uptime.mock.callCount(), 1);
});

test('the first reading after a suspend is right', (t) => {
  const clocks = freezeClocks(t);
  now();
  clocks.wallMs += 60000;
  clocks.uptimeS += 60;
  assert.equal(now(), 61000);
});

test('the clock runs under fake timers', { timeout: 60000 }, async (t) => {
  t.mock.method(Date, 'now', () => 0);
  t.mock.method(performance, 'now', () => 0);
  t.mock.method(process.hrtime, 'bigint', () => 0n);
  const start = now();
  await until(() => now() > start);
});
