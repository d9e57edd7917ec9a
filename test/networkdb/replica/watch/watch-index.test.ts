import assert from 'node:assert/strict';

import type { Interest } from '../../../../src/networkdb/replica/watch/watch-index.ts';
import { WatchIndex } from '../../../../src/networkdb/replica/watch/watch-index.ts';
import { keyspacesOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { randomBelow, SeededRandom } from '../../../../src/runtime/index.ts';
import { slow } from '../../../support/slow.ts';

slow('the index finds exactly the watches that a scan finds, as they come and go', () => {
  const random = new SeededRandom(1);
  const pick = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)] as T;
  const texts = ['', 'a', 'ab', 'abc', 'b', 'a/', '😀', '😀b'];
  const keyspaces = [...keyspacesOf('m'), ...keyspacesOf('n')];
  const index = new WatchIndex<number>();
  const open = new Map<number, Interest>();
  for (let step = 0; step < 2_000; step += 1) {
    const watch = randomBelow(random, 60);
    if (open.delete(watch)) index.delete(watch);
    else {
      const interest = {
        keyspaces: pick([null, keyspacesOf('m'), [pick(keyspaces)]]),
        table: pick([null, 's', 't']),
        prefix: pick(texts),
      };
      open.set(watch, interest);
      index.add(watch, interest);
    }
    const location = { keyspace: pick(keyspaces), table: pick(['s', 't']), key: pick(texts) };
    const wanting = [...open].filter(
      ([, each]) =>
        (each.keyspaces?.includes(location.keyspace) ?? true) &&
        (each.table ?? location.table) === location.table &&
        location.key.startsWith(each.prefix),
    );
    assert.deepEqual(index.find(location).toSorted(), wanting.map(([each]) => each).sort());
  }
  for (const watch of open.keys()) index.delete(watch);
  assert.deepEqual([index.size, keyspaces.filter((keyspace) => index.follows(keyspace))], [0, []]);
});
