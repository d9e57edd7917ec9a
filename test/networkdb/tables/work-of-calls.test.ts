import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { KeyRange } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { workOf } from '../../support/work.ts';

test('count() and ownEntries() agree with a scan, whoever wrote most, and beside tombstones', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('shop')));
    const tables = networks.map((network) => network.table('t', utf8()));
    const ranges: KeyRange[] = [
      {},
      { limit: 2 },
      { prefix: 'k1' },
      { prefix: 'k10', reverse: true },
      { from: 'k2', to: 'k4', limit: 70 },
      { prefix: 'none' },
    ];
    const check = (): void => {
      for (const [at, table] of tables.entries()) {
        for (const range of ranges) {
          const all = [...table.entries({ ...range, limit: undefined })];
          const own = all.filter(({ owner }) => owner === `n${at + 1}`);
          assert.equal(table.count(range), all.slice(0, range.limit).length);
          assert.deepEqual([...table.ownEntries(range)], own.slice(0, range.limit));
        }
      }
    };
    check();
    networks[1]!.table('other', utf8()).set('k11', 'elsewhere');
    for (let n = 0; n < 400; n += 1) tables[n % 100 === 1 ? 1 : 0]!.set(`k${n}`, 'v');
    await world.sleep(1_000);
    check();
    tables[0]!.delete('k100');
    tables[1]!.delete('k101');
    await world.sleep(1_000);
    check();
  });
});

slow('count() and ownEntries() do no more work in a table that is ten times as large', async () => {
  const workAmong = (size: number) =>
    simulate({ nodes: 2 }, async (world) => {
      const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('shop')));
      const [many, few] = networks.map((network) => network.table('t', utf8()));
      for (let n = 0; n < size; n += 1) many!.set(`k${n}:`, 'v');
      few!.set('z', 'v');
      await world.sleep(2_000);
      const calls = {
        'count()': () => assert.equal(few!.count(), size + 1),
        'few own entries': () => assert.equal([...few!.ownEntries()].length, 1),
        'a short range': () => assert.equal([...many!.ownEntries({ prefix: 'k7:' })].length, 1),
      };
      const works = [];
      for (const [name, call] of Object.entries(calls)) {
        // The first read sorts what it meets.
        call();
        works.push({ name, work: await workOf(call) });
      }
      return works;
    });
  const [small, large] = [(await workAmong(300)).value, (await workAmong(3_000)).value];
  for (const [at, { name, work }] of large.entries())
    assert.ok(work > 0 && work < 2 * small[at]!.work, `${name}: ${small[at]!.work}, then ${work}`);
});
