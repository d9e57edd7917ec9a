import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';

import { diagnostics } from '../../../../src/tools/diagnostics/index.ts';
import type { NetworkDB } from '../../../../src/index.ts';
import { slow } from '../../../support/slow.ts';
import { memberOf, withMembers } from '../spread/outboxes/members.ts';

const handlers = new WeakMap<NetworkDB, ReturnType<typeof diagnostics>>();

function readiness(db: NetworkDB): number {
  const handler = handlers.getOrInsertComputed(db, () => diagnostics(db));
  let status = 0;
  const response = { writeHead: (code: number) => (status = code), end: () => undefined };
  handler({ method: 'GET', url: '/ready', headers: {}, socket: {} }, response);
  return status;
}

// @shows joins-3
test('a join that no member answers warns, and the tables arrive later', async () => {
  await withMembers(2, async (world, [a, b]) => {
    a.lasting.set('checkout', 'off');
    const node = await world.spawn();
    await world.sleep(1_000);
    for (const other of [a, b]) world.cut(node, other.node, 'both', 'streams');
    const warnings: string[] = [];
    node.db.on('warning', ({ code }) => warnings.push(code));
    const joining = memberOf(node);
    await node.db.network('prod')?.firstSync;
    assert.ok(warnings.includes('WARN_SYNC_INCOMPLETE'));
    await world.sleep(60_000);
    assert.equal(readiness(node.db), 503);
    world.heal();
    await world.until(() => readiness(node.db) === 200, { withinMs: 30_000 });
    assert.equal((await joining).lasting.get('checkout'), 'off');
  });
});

slow(
  'a join does not warn if one member has sent the tables, or if there is none to ask',
  async () => {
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
  },
);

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

slow('a joiner does not warn of the entries of an owner that failed before it came', async () => {
  await withMembers(2, async (world, [a, b]) => {
    for (let key = 0; key < 300; key += 1) a.network.table('owned').set(`${key}`, Uint8Array.of(1));
    await a.network.flush();
    a.node.crash();
    await world.until(() => b.node.db.members().length === 1);
    const joiner = await memberOf(await world.spawn());
    await world.sleep(5_000);
    const { counters } = joiner.node.db.stats().tables;
    assert.ok((counters['tables.early.dropped'] ?? 0) >= 300);
    assert.deepEqual(joiner.warnings, []);
  });
});

slow('a joiner gets all tables over an uplink of 1 Mbit/s, without a warning', async () => {
  await withMembers(1, async (world, [a]) => {
    for (let key = 0; key < 8; key += 1)
      a.network.table('large').set(`${key}`, randomBytes(1_000_000));
    await world.sleep(5_000);
    world.network.setBandwidth(a.node.host, 125_000);
    const joiner = await memberOf(await world.spawn());
    assert.equal(joiner.network.table('large').size, 8);
    assert.deepEqual([...a.warnings, ...joiner.warnings], []);
  });
});
