import assert from 'node:assert/strict';
import { test } from 'node:test';

import { diagnostics } from '../../../../src/diagnostics/index.ts';
import type { NetworkDB } from '../../../../src/index.ts';
import { memberOf, withMembers } from '../outboxes/members.ts';

const handlers = new WeakMap<NetworkDB, ReturnType<typeof diagnostics>>();

function readiness(db: NetworkDB): number {
  const handler = handlers.get(db) ?? diagnostics(db);
  handlers.set(db, handler);
  let status = 0;
  const response = { writeHead: (code: number) => (status = code), end: () => undefined };
  handler({ method: 'GET', url: '/ready', headers: {}, socket: {} }, response);
  return status;
}

test('a join that no member answers warns, and the tables arrive later', async () => {
  await withMembers(2, async (world, [a, b]) => {
    a.lasting.set('checkout', 'off');
    const node = await world.spawn();
    await world.sleep(1_000);
    for (const other of [a, b]) world.cut(node, other.node, 'both', 'streams');
    const joiner = await memberOf(node);
    assert.equal(joiner.lasting.size, 0);
    assert.ok(joiner.warnings.includes('WARN_SYNC_INCOMPLETE'));
    await world.sleep(60_000);
    assert.equal(readiness(node.db), 503);
    world.heal();
    await world.until(() => readiness(node.db) === 200, { withinMs: 30_000 });
    assert.equal(joiner.lasting.get('checkout'), 'off');
  });
});

test('a join does not warn if one member has sent the tables, or if there is none to ask', async () => {
  await withMembers(2, async (world, [a, b]) => {
    a.lasting.set('checkout', 'off');
    await a.network.flush();
    const node = await world.spawn();
    await world.sleep(1_000);
    b.node.crash();
    const joiner = await memberOf(node);
    await node.db.joinNetwork('empty');
    assert.equal(joiner.lasting.get('checkout'), 'off');
    assert.deepEqual(joiner.warnings, []);
  });
});

test('a node whose peers all died before they sent the tables is ready, as the first of a new cluster', async () => {
  await withMembers(1, async (world, [a]) => {
    const node = await world.spawn();
    await world.sleep(1_000);
    a.node.crash();
    const { network } = await memberOf(node);
    await world.until(() => network.peers().length === 1);
    assert.equal(readiness(node.db), 200);
  });
});
