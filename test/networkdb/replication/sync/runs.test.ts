// Answers to a bulk sync that hold runs of table events.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/networkdb/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { programOf } from '../../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { counted, fill, memberOf } from '../spread/outboxes/members.ts';

const ENTRIES = 60;

function tablesOf({ lasting, network, table }: Member) {
  const sessions = network.table('sessions', utf8(), { lifetime: 'network', ttlMs: 600_000 });
  return [table, lasting, sessions] as const;
}

/** Two writers, of which the second has touched and deleted entries of the first. */
async function writersIn(world: World): Promise<Member[]> {
  const writers = [await memberOf(await world.spawn()), await memberOf(await world.spawn())];
  for (const [number, writer] of writers.entries()) {
    for (const table of tablesOf(writer))
      for (let at = 0; at < ENTRIES; at += 1) table.set(`schlüssel-${number}-${at}`, `${at}`);
    await world.sleep(2_000);
  }
  const [table, lasting, sessions] = tablesOf(writers[1] as Member);
  for (let at = 0; at < ENTRIES; at += 3) {
    table.delete(`schlüssel-1-${at}`);
    lasting.delete(`schlüssel-0-${at}`);
    sessions.touch(`schlüssel-0-${at}`);
  }
  await world.sleep(10_000);
  return writers;
}

async function assertCopied(world: World, writers: readonly Member[]): Promise<void> {
  const joiner = await memberOf(await world.spawn());
  const contentsOf = (member: Member) => tablesOf(member).map((table) => [...table.entries()]);
  assert.deepEqual(contentsOf(joiner), contentsOf(writers[0] as Member));
  await world.sleep(20_000);
  const all = [...writers, joiner];
  assert.equal(counted(all, 'tables.comparisons.begun'), 0);
  assert.deepEqual(joiner.warnings, []);
}

slow('a joiner gets owned, lasting, touched and deleted entries, and needs no repair', async () => {
  await simulate({ seed: 1 }, async (world) => assertCopied(world, await writersIn(world)));
});

slow('a joiner of the last release gets them too', needs(LAST_RELEASE), async () => {
  const { create } = await programOf(LAST_RELEASE);
  await simulate({ seed: 1 }, async (world) => {
    const writers = await writersIn(world);
    world.createDb = create;
    await assertCopied(world, writers);
  });
});

test('a copy does not repeat the names of owner, network and table for each entry', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const holder = await memberOf(await world.spawn());
    fill(holder.table, 500, 'x');
    const { table } = await memberOf(await world.spawn());
    assert.equal(table.size, 500);
    assert.ok(counted([holder], 'tables.sync.bytes') < 500 * 15);
  });
});
