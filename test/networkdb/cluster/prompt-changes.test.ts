import { test } from 'node:test';

import { utf8 } from '../../../src/index.ts';
import type { NetworkDB } from '../../../src/networkdb/index.ts';
import { simulate } from '../../../src/simulator/index.ts';

const tableOf = (db: NetworkDB) => db.network('app')?.table('t', utf8());
const listsThird = (db: NetworkDB): boolean => db.peers('app').some(({ name }) => name === 'n3');

test('each kind of change reaches a quiet cluster without waiting for a round of gossip', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const [first, third] = [world.node('n1').db, world.node('n3').db];
    const spreads = async (what: string, hasArrived: (db: NetworkDB) => boolean): Promise<void> => {
      await world.until(() => world.nodes.every(({ db }) => hasArrived(db)), {
        withinMs: 20,
        what,
      });
      await world.sleep(3_000);
    };
    const table = (await first.joinNetwork('app')).table('t', utf8());
    await world.node('n2').db.joinNetwork('app');
    table.create('old', '1');
    await world.sleep(3_000);

    await Promise.all([
      third.joinNetwork('app').then(() => tableOf(third)?.create('own', '1')),
      spreads('a join and its first write', (db) => listsThird(db) && tableOf(db)?.size === 2),
    ]);
    table.create('new', '1');
    await spreads('a create', (db) => tableOf(db)?.get('new') === '1');
    table.update('new', '2');
    await spreads('an update', (db) => tableOf(db)?.get('new') === '2');
    table.delete('new');
    await spreads('a delete', (db) => tableOf(db)?.has('new') === false);
    third.network('app')?.leave();
    await spreads('a leave', (db) => !listsThird(db) && tableOf(db)?.has('own') !== true);
  });
});
