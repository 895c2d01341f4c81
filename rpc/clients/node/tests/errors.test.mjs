// The tree of the library's errors.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';

import * as roster from 'roster-client';

test('all errors share one root', () => {
  const names = Object.keys(roster).filter((name) => name.endsWith('Error'));
  const parents = names.map((name) => [name, Object.getPrototypeOf(roster[name]).name]);
  assert.deepEqual(Object.fromEntries(parents), {
    RosterError: 'Error',
    RequestError: 'RosterError',
    UnavailableError: 'RequestError',
    AuthenticationError: 'RequestError',
    AuthorizationError: 'RequestError',
    NameTakenError: 'RequestError',
    SyncConflictError: 'RequestError',
    ShardLostError: 'RosterError',
    OffsetRejectedError: 'RosterError',
    NotOwnerError: 'RosterError',
  });
});

// The client retries a 503 for ten seconds, so that case takes as long.
for (const [status, errorName, className] of [
  [400, 'INVALID_REQUEST', 'RequestError'],
  [401, undefined, 'AuthenticationError'],
  [403, 'GROUP_AUTHORIZATION_FAILED', 'AuthorizationError'],
  [503, undefined, 'UnavailableError'],
  [410, 'UNKNOWN_MEMBER_ID', 'RequestError'],
  [410, 'FENCED_INSTANCE_ID', 'NameTakenError'],
  [409, 'INVALID_UPDATE_VERSION', 'SyncConflictError'],
  [403, 'FENCED_INSTANCE_ID', 'NameTakenError'],
]) {
  test(`status ${status} with ${errorName ?? 'no name'} gives ${className}`, async (t) => {
    const server = createServer((_, response) => {
      response.writeHead(status).end(JSON.stringify({ error: errorName, message: 'why' }));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const client = new roster.Client({ nodes: [`127.0.0.1:${server.address().port}`] });
    t.after(async () => {
      await client.close();
      server.close();
    });

    await assert.rejects(client.call('GET', '/v1/groups/g/owners'), {
      constructor: roster[className],
      name: className,
      status,
      errorName,
    });
  });
}
