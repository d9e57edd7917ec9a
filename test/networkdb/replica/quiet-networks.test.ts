// The periodic work of a node does not visit the networks in which nothing has changed.
import assert from 'node:assert/strict';

import { utf8 } from '../../../src/index.ts';
import { Attachments } from '../../../src/networkdb/replica/peers/attachments.ts';
import { EntryStore } from '../../../src/networkdb/store/store.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

slow('idle members look at none of their networks for two minutes', async (t) => {
  await simulate({ nodes: 2, checks: false }, async (world) => {
    for (const { db, name } of world.nodes) {
      for (let at = 0; at < 20; at += 1)
        (await db.joinNetwork(`tenant-${at}`)).table('t', utf8()).set(name, 'up');
    }
    await world.sleep(40_000);
    const visits = {
      checksums: t.mock.method(EntryStore.prototype, 'checksumOf'),
      counts: t.mock.method(EntryStore.prototype, 'visibleCount'),
      members: t.mock.method(Attachments.prototype, 'holders'),
      attachments: t.mock.method(Attachments.prototype, 'held'),
      lists: t.mock.method(Attachments.prototype, 'ownList'),
    };
    await world.sleep(120_000);
    const made = Object.entries(visits).filter(([, { mock }]) => mock.callCount() > 0);
    assert.deepEqual(
      made.map(([name]) => name),
      [],
    );
  });
});
