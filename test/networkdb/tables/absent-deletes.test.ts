// What `delete()` does to a key that the member does not hold.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table, TableOptions } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { joinAll } from '../copies/readiness/replicas.ts';

const LASTING = { lifetime: 'network' } as const;
const EXPIRING = { ...LASTING, ttlMs: 600_000 };

/** What a member may hold of a key that its readers do not see. */
const PASTS: Record<string, (table: Table<string>) => unknown> = {
  nothing: () => undefined,
  'a tombstone': (table) => (table.set('k', 'old'), table.delete('k')),
  'an expired entry': (table) => table.set('k', 'old', { ttlMs: 100 }),
};

async function tablesOf(world: World, options: TableOptions) {
  const tables = (await joinAll(world)).map((network) => network.table('t', utf8(), options));
  return tables as [Table<string>, Table<string>];
}

function changesOf(table: Table<string>): string[] {
  const kinds: string[] = [];
  void (async () => {
    for await (const { kind } of table.watch()) kinds.push(kind);
  })();
  return kinds;
}

for (const [options, past] of [
  [LASTING, 'nothing'],
  [LASTING, 'a tombstone'],
  [EXPIRING, 'an expired entry'],
] as const) {
  // @shows convergence-10
  test(`a lasting delete beats an earlier write that has not arrived, on a member that holds ${past}`, async () => {
    await simulate({ nodes: 2, checks: true, network: { latencyMs: 20 } }, async (world) => {
      const [writer, deleter] = await tablesOf(world, options);
      PASTS[past]!(deleter);
      await world.sleep(2_000);
      const changes = [writer, deleter].map(changesOf);
      writer.set('k', 'earlier');
      await world.sleep(10);
      assert.equal(deleter.delete('k'), false);
      await world.node('n2').db.network('prod')!.flush();
      assert.equal(writer.get('k'), undefined);
      await world.sleep(5_000);
      assert.deepEqual([writer.get('k'), deleter.get('k')], [undefined, undefined]);
      assert.deepEqual(changes, [['create', 'delete'], []]);
    });
  });
}

test('the delete of a key that nobody has is no event, and a later write beats it', async () => {
  await simulate({ nodes: 2, checks: true, network: { latencyMs: 20 } }, async (world) => {
    const [writer, deleter] = await tablesOf(world, LASTING);
    const changes = [writer, deleter].map(changesOf);
    deleter.delete('never');
    deleter.delete('k');
    await world.sleep(10);
    writer.create('k', 'later');
    await world.sleep(2_000);
    assert.deepEqual([writer.get('k'), deleter.get('k')], ['later', 'later']);
    assert.deepEqual(changes, [['create'], ['create']]);
  });
});

test('an absent key gets no tombstone in an owned table, or from a delete that throws', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('prod');
    assert.equal(network.table('owned', utf8()).delete('k'), false);
    const lasting = network.table('lasting', utf8(), LASTING);
    assert.throws(() => lasting.delete('k', { ifPresent: false }), { code: 'ERR_ENTRY_NOT_FOUND' });
    assert.equal(world.node('n1').db.stats().tables.tombstones, 0);
  });
});
