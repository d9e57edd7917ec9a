// A browser follows a redirect as soon as it has the headers, which express-session sends without waiting for the store.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import type { Store } from './stores.ts';
import { data, storesOf } from './stores.ts';

/** Lets promises settle, as between two requests of one turn. */
async function endRequest(): Promise<void> {
  for (let count = 0; count < 20; count += 1) await Promise.resolve();
}

const CHANGES = [
  ['save', (store: Store) => store.set('s', data('bob')), 'bob'],
  ['logout', (store: Store) => store.destroy('s'), undefined],
] as const;

for (const [name, change, expected] of CHANGES) {
  for (const earlier of ['a save', 'a save and a message']) {
    test(`a ${name} that follows ${earlier} leaves before a slow request of the same turn`, async () => {
      await simulate({ nodes: 2 }, async (world) => {
        const [here, there] = await storesOf(world);
        const [news] = world.nodes.map(({ db }) => {
          const channel = db.network('web')!.channel('news', utf8());
          channel.subscribe(() => undefined);
          return channel;
        });
        for (let count = 0; count < 10; count += 1) await here.set('s', data(`ann ${count}`));
        await world.sleep(100);

        const calls: unknown[] = [here.set('other', data('tom'))];
        await endRequest();
        if (earlier !== 'a save') calls.push(news!.publish('hello'));
        calls.push(change(here));
        await endRequest();
        world.node('n1').pause(300);
        await world.sleep(20);
        assert.equal(await there.user('s'), expected);
        await Promise.all(calls);
      });
    });
  }
}
