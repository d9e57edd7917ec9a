import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow, slowAfterFirst } from '../../support/slow.ts';
import { LIFETIMES, open, openAll, PATH, total } from './expiring-tables.ts';

const detail = (table: Table<string> | undefined) => table?.get('k', { detail: true });

const variant = slowAfterFirst();
for (const lifetime of LIFETIMES) {
  slow(
    `a touch by any member moves the deadline everywhere, and nothing else: ${lifetime}`,
    async () => {
      await simulate({ nodes: 3, checks: true }, async (world) => {
        const all = await openAll(world, { lifetime });
        assert.equal(all[1]!.touch('k'), false);
        all[0]!.set('k', 'v'.repeat(3_000));
        await world.sleep(4_000);
        const expected = { ...detail(all[0]), expiresAt: world.date + 20_000 };
        assert.equal(all[1]!.touch('k', { ttlMs: 20_000 }), true);
        assert.equal(all[1]!.touch('k', { ttlMs: 1 }), true);
        await world.sleep(19_000);
        for (const table of all) assert.deepEqual(detail(table), expected);
        await world.sleep(1_001);
        for (const table of all) assert.equal(table.touch('k'), false);
        assert.equal(total(world, 'tables.ghosts.entries'), 0);
      });
    },
  );

  // @shows convergence-15
  variant(
    `a touch is void once a write or delete has replaced its version, whatever the clocks say: ${lifetime}`,
    async () => {
      for (const value of ['new', undefined]) {
        await simulate({ nodes: 3, checks: true }, async (world) => {
          const all = await openAll(world, { lifetime, ttlMs: 600_000 });
          all[0]!.set('k', 'old');
          await world.sleep(1_000);
          world.node('n2').setDateOffset(-120_000);
          world.node('n3').setDateOffset(120_000);
          world.partition([['n3']]);
          if (value === undefined) all[1]!.delete('k');
          else all[1]!.set('k', value);
          await world.sleep(500);
          assert.equal(all[2]!.touch('k', { ttlMs: 3_600_000 }), true);
          world.heal();
          await world.sleep(10_000);
          for (const table of all) assert.equal(table.get('k'), value);
        });
      }
    },
  );

  slow(`of two touches the later deadline wins, without a conflict: ${lifetime}`, async () => {
    await simulate({ nodes: 3, checks: true }, async (world) => {
      const all = await openAll(world, { lifetime });
      all[0]!.set('k', 'v');
      await world.sleep(1_000);
      const expected = { ...detail(all[0]), expiresAt: world.date + 90_000 };
      all[1]!.touch('k', { ttlMs: 90_000 });
      all[2]!.touch('k', { ttlMs: 60_000 });
      all[0]!.touch('k', { ttlMs: 30_000 });
      await world.sleep(5_000);
      for (const table of all) assert.deepEqual(detail(table), expected);
      assert.equal(total(world, 'tables.writeConflicts'), 0);
    });
  });

  slow(
    `a touch that arrives after the old deadline brings the entry back: ${lifetime}`,
    async () => {
      await simulate({ nodes: 3, checks: true }, async (world) => {
        const all = await openAll(world, { lifetime });
        all[0]!.set('k', 'v');
        await world.sleep(4_000);
        world.partition([['n3']]);
        all[2]!.touch('k', { ttlMs: 600_000 });
        await world.sleep(20_000);
        assert.equal(all[0]!.has('k'), false);
        world.heal();
        await world.until(() => all.every((table) => table.get('k') === 'v'), { withinMs: 60_000 });
      });
    },
  );
}

slow("a flush covers the touch of another member's entry, also if it was lost", async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const [a, b, c] = await openAll(world, { ttlMs: 600_000 });
    const keys = Array.from({ length: 300 }, (_, at) => `k${at}`);
    for (const key of keys) a!.set(key, 'v');
    await world.sleep(5_000);
    world.partition([['n3']]);
    b!.touch('k0', { ttlMs: 3_600_000 });
    await world.sleep(20_000);
    world.heal();
    const network = world.node('n2').db.network('prod')!;
    await world.until(() => network.peers().length === 3);
    await network.flush();
    assert.deepEqual(c!.get('k0', { detail: true }), b!.get('k0', { detail: true }));
  });
});

test('a touch is saved in the tables file', async () => {
  await simulate({ nodes: 1, config: { tables: { file: PATH } } }, async (world) => {
    const [table] = await openAll(world);
    table!.set('k', 'v');
    await world.sleep(2_000);
    table!.touch('k', { ttlMs: 600_000 });
    const expected = detail(table);
    await world.sleep(10_000);
    const node = world.node('n1');
    node.crash();
    assert.deepEqual(detail(await open((await world.restart(node)).db)), expected);
  });
});

test("with writers: 'owner', only the owner may touch", async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await openAll(world, { lifetime: 'owner', writers: 'owner' });
    a!.set('k', 'v');
    await world.sleep(1_000);
    assert.throws(() => b!.touch('k'), { code: 'ERR_ENTRY_NOT_OWNED' });
    assert.equal(a!.touch('k'), true);
  });
});

test('a watch reports a touch as an update, and says whether a delete was an expiry', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await openAll(world);
    const seen: unknown[] = [];
    void (async () => {
      for await (const change of b!.watch()) {
        if (change.kind === 'delete') seen.push(`expired: ${change.isExpired}`);
        else if (change.kind !== 'resync') seen.push(change.kind);
      }
    })();
    const steps = [
      () => a!.set('k', 'v'),
      () => a!.touch('k'),
      () => a!.delete('k'),
      () => a!.set('k', 'v', { ttlMs: 500 }),
      () => a!.set('k', 'v'),
      () => a!.set('k', 'v', { expiresAt: world.date }),
    ];
    for (const step of steps) {
      step();
      await world.sleep(1_000);
    }
    assert.deepEqual(seen, [
      ...['create', 'update', 'expired: false'],
      ...['create', 'expired: true', 'create', 'expired: true'],
    ]);
  });
});
