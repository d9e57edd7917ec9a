// A member counts as a holder only if its answer covers every write of the flush, and only while it keeps its tables.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { programOf } from '../../../../testkit/released-program.ts';
import type { Table } from '../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../src/networkdb/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';
import { BareOutboxes } from '../spread/outboxes/bare-outboxes.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { counted, fill, memberOf, withMembers } from '../spread/outboxes/members.ts';

type Run = Parameters<typeof withMembers>[1];

const LARGE = 'x'.repeat(3_000);
const TIMEOUT = { code: 'ERR_TIMEOUT' };

/** With `bulk-only`, a large write reaches a member only through a flush or a comparison. */
const BULK_ONLY = { tables: { bulkSyncIntervalMs: false, oversize: 'bulk-only' } } as const;

function leasesOf({ network }: Member): Table<string> {
  return network.table('leases', utf8(), { ttlMs: 60_000 });
}

// @shows flush-1
test('a polled member that lacks a write and the one that overwrote it is no holder', async () => {
  await withMembers(3, async (world, [a, b, c]) => {
    for (const { node } of [a, b]) world.cut(node, c.node, 'both', 'streams');
    a.lasting.set('key', LARGE);
    await world.until(() => b.lasting.has('key'));
    b.lasting.set('key', `${LARGE} of b`);
    await world.until(() => a.lasting.get('key') !== LARGE);
    const fields = { timeoutMs: 3_000, holders: [b.node.name], missing: [c.node.name] };
    await assert.rejects(a.network.flush({ timeoutMs: 3_000 }), { ...TIMEOUT, fields });
    world.heal();
    await a.network.flush();
    assert.equal(c.lasting.get('key'), `${LARGE} of b`);
  });
});

slow('a polled member that lacks a touch is no holder', async () => {
  await withMembers(3, async (world, [a, b, c]) => {
    leasesOf(b).set('key', LARGE);
    await b.network.flush();
    for (const { node } of [a, b]) world.cut(node, c.node, 'both', 'streams');
    leasesOf(a).touch('key', { ttlMs: 600_000 });
    await assert.rejects(a.network.flush({ timeoutMs: 3_000 }), TIMEOUT);
  });
});

test('a member that this node cannot dial confirms an overwritten write that it got from others', async () => {
  await withMembers(3, async (world, [a, b, c]) => {
    world.cut(a.node, c.node, 'both', 'streams');
    a.lasting.set('key', 'first');
    await world.until(() => b.lasting.has('key'));
    b.lasting.set('key', LARGE);
    await b.network.flush();
    assert.deepEqual((await a.network.flush({ timeoutMs: 2_000 })).missing, []);
  });
});

slow(
  'a polled member is sent the overwrite of a member that has failed, which it would never fetch',
  async () => {
    const run: Run = async (world, [a, b, c]) => {
      world.network.refusesLinks = true;
      world.partition([[c.node]]);
      await world.until(() => [a, b].every(({ network }) => network.peers().length === 2));
      a.table.set('key', 'first');
      await world.until(() => b.table.has('key'));
      b.table.set('key', 'second');
      b.table.set('unrelated', 'value');
      await world.until(() => a.table.has('unrelated'));
      // An earlier flush takes the latest writes, which would otherwise travel with the poll.
      await a.network.flush({ members: 1 });
      b.node.crash();
      await world.until(() => a.network.peers().length === 1);
      await world.sleep(30_000);
      world.heal();
      await world.until(() => a.network.peers().length === 2);
      assert.deepEqual((await a.network.flush({ timeoutMs: 5_000 })).holders, [c.node.name]);
      assert.equal(c.node.db.stats().tables.entries, 1);
    };
    await withMembers(3, run, BULK_ONLY);
  },
);

slow(
  'a member of the last release confirms an overwritten write once it has the winner',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    await withMembers(2, async (world, [a, b]) => {
      world.createDb = create;
      const old = await memberOf(await world.spawn());
      await world.sleep(3_000);
      world.partition([[old.node]], 'streams');
      a.lasting.set('key', LARGE);
      await world.until(() => b.lasting.has('key'));
      b.lasting.set('key', `${LARGE} of b`);
      await world.until(() => a.lasting.get('key') !== LARGE);
      await assert.rejects(a.network.flush({ timeoutMs: 1_000 }), TIMEOUT);
      world.heal();
      assert.deepEqual((await a.network.flush()).missing, []);
      assert.equal(old.lasting.get('key'), `${LARGE} of b`);
    });
  },
);

for (const how of ['restarts', 'fails and restarts', 'leaves and joins again'] as const) {
  slow(`the acknowledgement of a member that then ${how} no longer counts`, async () => {
    await withMembers(3, async (world, [a, b, c]) => {
      // The flush asks for more holders than there are, so it is still waiting when the member is back.
      await c.node.stop();
      a.lasting.set('key', LARGE);
      const flushed = a.network.flush({ members: 3, timeoutMs: 25_000 });
      const fields = { timeoutMs: 25_000, holders: [], missing: [b.node.name] };
      const rejected = assert.rejects(flushed, { ...TIMEOUT, fields });
      await world.sleep(200);
      let { node } = b;
      if (how === 'leaves and joins again') b.network.leave({ forget: true });
      else {
        node.crash();
        if (how !== 'restarts') await world.until(() => a.network.peers().length === 1);
        node = await world.spawn({ name: node.name, host: node.host, join: [a.node] });
      }
      world.cut(a.node, node, 'both', 'streams');
      const joining = node.db.joinNetwork('prod');
      await rejected;
      world.heal();
      await joining;
    });
  });
}

for (const kind of ['lasting', 'table'] as const) {
  slow(`a holder has applied deletes whose tombstones were evicted (${kind})`, async () => {
    const run: Run = async (world, [a, b]) => {
      fill(a[kind], 100);
      await a.network.flush();
      world.partition([[b.node]]);
      await world.until(() => a.network.peers().length === 1);
      for (let at = 0; at < 100; at += 1) a[kind].delete(`key-${at}`);
      await world.sleep(5_000);
      world.heal();
      await a.network.flush({ members: 1 });
      assert.equal(b[kind].size, 0);
    };
    await withMembers(2, run, { limits: { maxTombstones: 5 } });
  });
}

test('a write that is no longer stored when its turn in a queue comes is not taken for sent', () => {
  const node = new BareOutboxes();
  node.links.clogged.add('a');
  node.send('evicted', { number: 1 });
  node.run(6_000);
  assert.equal(node.outbox.progress.lastGap(1), 0);
  while (node.lane.take() !== null);
  assert.equal(node.outbox.progress.lastGap(1), 1);
});

test('members that keep different tombstones confirm, and evictions of confirmed deletes cost nothing', async () => {
  const run: Run = async (world, [a]) => {
    const b = await memberOf(await world.spawn({ config: { limits: { maxTombstones: 1_000 } } }));
    fill(a.lasting, 30);
    for (let at = 0; at < 25; at += 1) a.lasting.delete(`key-${at}`);
    assert.deepEqual((await a.network.flush()).holders, [b.node.name]);
    const before = counted([a], 'tables.comparisons.begun');
    a.lasting.delete('key-25');
    a.lasting.set('needs a reconciliation', LARGE);
    await a.network.flush();
    assert.deepEqual([b.lasting.size, counted([a], 'tables.comparisons.begun')], [5, before]);
  };
  await withMembers(1, run, { ...BULK_ONLY, limits: { maxTombstones: 5 } });
});

slow(
  'a holder no longer serves our earlier value after the member that overwrote our write has left',
  async () => {
    await simulate({ seed: 2, nodes: 3 }, async (world) => {
      const a = await memberOf(world.node('n1'));
      const b = await memberOf(world.node('n2'));
      const c = await memberOf(world.node('n3'));
      await world.sleep(1_000);
      a.table.set('key', 'earlier');
      await a.network.flush();
      world.partition([[c.node]]);
      a.table.set('key', 'later');
      await world.sleep(100);
      b.table.set('key', 'of b');
      await world.sleep(100);
      b.network.leave();
      await world.sleep(2_500);
      world.heal();
      assert.deepEqual((await a.network.flush()).holders, [c.node.name]);
      assert.equal(c.table.get('key'), undefined);
    });
  },
);
