import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../src/index.ts';
import type { Table, TableOptions } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { joinAll } from '../copies/readiness/replicas.ts';

/*
 * Shows the outcomes that "Rare cases" in `docs/reference/failures.md` admits. If one of these tests fails because the case has
 * been fixed, remove it from that page too.
 */

const LASTING = { lifetime: 'network' } as const;

/** Shortens the 30 minutes of the manual. */
const config = { tables: { reapEntryMs: 60_000 } };

type Tables = [Table<string>, Table<string>, ...Table<string>[]];

async function tablesOf(world: World, options: TableOptions = {}): Promise<Tables> {
  return (await joinAll(world)).map((network) => network.table('t', utf8(), options)) as Tables;
}

function valuesOf(tables: readonly Table<string>[]): (string | undefined)[] {
  return tables.map((table) => table.get('k'));
}

// @shows rare-1
test('a deleted entry shows if its owner returns and then does not answer for a second', async () => {
  await simulate({ nodes: 2, checks: true }, async (world) => {
    const [owner, reader] = await tablesOf(world);
    owner.set('k', 'deleted');
    await world.sleep(1_000);
    world.partition([['n1']]);
    await world.sleep(20_000);
    owner.delete('k');
    await world.sleep(10_000);
    world.node('n2').db.on('join', () => world.node('n1').pause(1_500));
    world.heal();
    await world.until(() => world.node('n2').db.members().length === 2);
    await world.sleep(900);
    assert.equal(reader.get('k'), undefined);
    await world.sleep(200);
    assert.equal(reader.get('k'), 'deleted');
    await world.sleep(2_000);
    assert.equal(reader.get('k'), undefined);
  });
});

// @shows rare-2
test('an entry that another member deleted returns if its owner was cut off for longer than reapEntryMs', async () => {
  await simulate({ nodes: 2, config }, async (world) => {
    const tables = await tablesOf(world);
    tables[0].set('k', 'deleted');
    await world.sleep(1_000);
    world.partition([['n1']]);
    assert.ok(tables[1].delete('k'));
    await world.sleep(90_000);
    world.heal();
    await world.sleep(40_000);
    assert.deepEqual(valuesOf(tables), ['deleted', 'deleted']);
  });
});

// @shows rare-4
test('an overwritten value returns if the overwriter crashes before the first owner has heard of it', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const tables = await tablesOf(world);
    tables[0].set('k', 'first');
    await world.sleep(1_000);
    world.partition([['n1']]);
    tables[1].set('k', 'second');
    await world.until(() => tables[2]!.get('k') === 'second');
    await world.sleep(20_000);
    const overwriter = world.node('n2');
    overwriter.crash();
    await world.sleep(20_000);
    await world.restart(overwriter, { join: [world.node('n3')] });
    await world.sleep(1_000);
    world.heal();
    await world.sleep(40_000);
    assert.deepEqual(valuesOf([tables[0], tables[2]!]), ['first', 'first']);
  });
});

// @shows rare-6
test('an earlier write wins if its clock was ahead', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    await world.spawn({ dateOffsetMs: 60_000 });
    const tables = await tablesOf(world, LASTING);
    world.partition([['n1']]);
    tables[1].set('k', 'earlier');
    await world.sleep(1_000);
    tables[0].set('k', 'later');
    world.heal();
    await world.sleep(10_000);
    assert.deepEqual(valuesOf(tables), ['earlier', 'earlier']);
  });
});

// @shows rare-5
test('a replaced entry returns if it was touched in a partition that outlasts the replacement', async () => {
  await simulate({ nodes: 2, config }, async (world) => {
    const tables = await tablesOf(world, { ...LASTING, ttlMs: 10_000 });
    tables[0].set('k', 'replaced');
    await world.sleep(1_000);
    world.partition([['n1']]);
    tables[0].touch('k', { ttlMs: 600_000 });
    tables[1].set('k', 'brief');
    await world.sleep(120_000);
    world.heal();
    await world.sleep(40_000);
    assert.deepEqual(valuesOf(tables), ['replaced', 'replaced']);
  });
});

// @shows rare-8
test('a healthy member fails for a moment if it is slow to refute when a partition heals', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const events: string[] = [];
    for (const event of ['fail', 'join'] as const)
      world.node('n1').db.on(event, ({ name }) => name === 'n2' && events.push(event));
    world.partition([['n3']]);
    // The verdict on `n2` is still in the gossip of `n3` when the partition heals.
    await world.until(() => world.node('n3').db.member('n2')?.state === 'dead', {
      withinMs: 120_000,
    });
    world.node('n2').pause(900);
    world.heal();
    await world.sleep(10_000);
    assert.deepEqual(events, ['fail', 'join']);
  });
});
