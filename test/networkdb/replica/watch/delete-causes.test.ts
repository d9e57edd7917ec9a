// A watch says why an entry has gone.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { DeleteCause, Network, Table, TableCodec } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slowAfterFirst } from '../../../support/slow.ts';

interface Scene {
  readonly world: World;
  readonly owner: SimNode;
  readonly table: Table<string>;
  readonly here: Network;
  readonly there: Network;
}

const TIMED = { ttlMs: 600_000 };
const PLACE = { name: 'owner', host: '10.0.9.1' };

const picky: TableCodec<string> = {
  encode: (value) => utf8().encode(value),
  decode: (bytes) => (bytes.length > 0 ? utf8().decode(bytes) : assert.fail('empty')),
};

const restart =
  (name: string) =>
  async ({ world, owner }: Scene): Promise<unknown> => {
    owner.crash();
    return (await world.spawn({ ...PLACE, name })).db.joinNetwork('prod');
  };

const TRIGGERS: Record<string, readonly [DeleteCause, (scene: Scene) => unknown]> = {
  'a partition': ['ownerFailed', ({ world, owner }) => world.partition([[owner]])],
  "the owner's delete": ['deleted', ({ table }) => table.delete('k')],
  "another member's delete": ['deleted', ({ here }) => here.table('t', utf8(), TIMED).delete('k')],
  'a deadline': ['expired', ({ table }) => table.set('k', 'v', { ttlMs: 1_000 })],
  'a value that the codec refuses': ['unreadable', ({ table }) => table.set('k', '')],
  'a crash': ['ownerFailed', ({ owner }) => owner.crash()],
  'a restart under its name': ['ownerFailed', restart('owner')],
  'a restart under another name': ['ownerFailed', restart('successor')],
  "the owner's stop": ['ownerLeft', ({ owner }) => owner.stop()],
  "the owner's leave": ['ownerLeft', ({ there }) => there.leave()],
  "the owner's leave and return": [
    'ownerLeft',
    ({ owner, there }) => (there.leave(), owner.db.joinNetwork('prod')),
  ],
  "the watcher's leave": ['left', ({ here }) => here.leave()],
};

const declare = slowAfterFirst();
for (const [what, [expected, trigger]] of Object.entries(TRIGGERS)) {
  declare(`after ${what}, the cause of the delete is ${expected}`, async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [here] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
      const owner = await world.spawn(PLACE);
      const there = await owner.db.joinNetwork('prod');
      const table = there.table('t', utf8(), TIMED);
      const heard: unknown[] = [];
      here!
        .table('t', picky, { ...TIMED, onUnreadable: () => undefined })
        .subscribe(
          (change) => change.kind === 'delete' && heard.push([change.cause, change.isExpired]),
          { local: true },
        );
      table.set('k', 'v');
      await world.sleep(2_000);
      await trigger({ world, owner, table, here: here!, there });
      await world.sleep(15_000);
      assert.deepEqual(heard, [[expected, expected === 'expired']]);
    });
  });
}

test('a lasting entry is deleted for the cause deleted, even by a successor of its writer', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const open = async ({ db }: SimNode) =>
      (await db.joinNetwork('prod')).table('t', utf8(), { lifetime: 'network' });
    const causes: DeleteCause[] = [];
    const watched = await open(world.node('n1'));
    watched.subscribe((change) => change.kind === 'delete' && causes.push(change.cause));
    const former = await world.spawn(PLACE);
    (await open(former)).set('k', 'v');
    await former.stop();
    (await open(await world.spawn(PLACE))).delete('k');
    await world.sleep(1_000);
    assert.deepEqual(causes, ['deleted']);
  });
});
