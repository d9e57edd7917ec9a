// How batches reach members, joiners and keepers, also full ones and those of 3.0.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../src/simulator/index.ts';
import { programOf, TODAY } from '../../../testkit/released-program.ts';
import { hasRelease } from '../../../testkit/released.ts';
import { slow } from '../../support/slow.ts';
import { joinAll, lasting, MINUTE_MS, pairAt, recordBytes, setPair } from './scene.ts';

// @shows batches-2
test('a member that refuses a record takes none of its writes from a repair', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    await world.spawn({ config: { limits: { maxValueBytes: 1_000 } } });
    const [here, there] = await joinAll(world);
    setPair(here, 'large', 'x'.repeat(600));
    await assert.rejects(here.flush({ timeoutMs: 5_000 }), { code: 'ERR_TIMEOUT' });
    assert.ok(world.node('n1').db.stats().tables.counters['tables.comparisons.sent']);
    assert.deepEqual(pairAt(there, 'large'), [undefined, undefined]);
  });
});

// @shows batches-2
test('a full member takes a batch whole or not at all, and needs no room for one that adds nothing', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    await world.spawn({ config: { limits: { maxEntries: 3 } } });
    const [here, full] = await joinAll(world);
    for (const key of ['a', 'b']) setPair(here, key);
    await here.flush();
    here.batch(() => {
      lasting(here, 'keys').delete('a');
      lasting(here, 'keys').set('moved', 1);
    });
    await here.flush();
    here.batch(() => {
      lasting(here, 'keys').set('b', 2);
      lasting(here, 'keys').set('c', 2);
    });
    await assert.rejects(here.flush({ timeoutMs: 3_000 }), { code: 'ERR_TIMEOUT' });
    assert.deepEqual(Object.fromEntries(lasting(full, 'keys')), { b: 1, moved: 1 });

    here.batch(() => ['a', 'b'].map((key) => lasting(here, 'accounts').delete(key)));
    await here.flush();
    assert.deepEqual(Object.fromEntries(lasting(full, 'keys')), { b: 2, c: 2, moved: 1 });
  });
});

test('a flush of one table waits for the batches that write to it', async () => {
  await simulate({ nodes: 2, network: { latencyMs: 20 } }, async (world) => {
    const [here, there] = await joinAll(world);
    for (const value of ['first', 'x'.repeat(300_000)]) {
      setPair(here, 'a', value);
      await here.flush({ tables: ['keys'] });
      assert.ok(lasting(there, 'keys').get('a') === value);
    }
  });
});

for (const end of ['leave', 'forget', 'stop'] as const)
  for (const ttlMs of [undefined, MINUTE_MS])
    slow(
      `a ${end} hands a large batch over whole to a member that has missed it (ttlMs ${ttlMs})`,
      async () => {
        const config = { tables: { oversize: 'bulk-only' } } as const;
        await simulate({ nodes: 2, config }, async (world) => {
          const [here, there] = await joinAll(world);
          const [ours, theirs] = [lasting(here, 'usage', ttlMs), lasting(there, 'usage', ttlMs)];
          const sizes = new Set<number>();
          theirs.subscribe(() => sizes.add(theirs.size));
          const warnings: string[] = [];
          world.node('n1').db.on('warning', ({ code }) => warnings.push(code));
          // Even the list of their keys takes several items of a link.
          here.batch(() => {
            for (let at = 0; at < 2_000; at += 1) ours.set(`${at}`.padEnd(400), 1);
          });
          if (end === 'stop') await world.node('n1').stop();
          else here.leave({ forget: end === 'forget' });
          await world.sleep(3_000);
          assert.deepEqual([[...sizes], warnings], [[2_000], []]);
        });
      },
    );

slow(
  'no warning, figure or trace names the table of the records when a member is behind',
  async () => {
    const lines: string[] = [];
    const trace = { writes: true };
    await simulate({ nodes: 2, config: { compression: false }, trace }, async (world) => {
      const [here] = await joinAll(world);
      const { db, host } = world.node('n1');
      db.on('warning', ({ message, fields }) => lines.push(message + JSON.stringify(fields)));
      world.network.setBandwidth(host, 20_000);
      for (let at = 0; at < 50; at += 1) setPair(here, `${at}`, 'x'.repeat(10_000));
      await world.sleep(20_000);
      lines.push(JSON.stringify(db.stats()), ...world.trace.lines().map(({ text }) => text));
    });
    assert.match(
      lines.join(),
      /n2 is \d+ s behind the batches on network api.*writes api\/keys\/0 /s,
    );
    assert.deepEqual(
      lines.filter((it) => /(0|0\})batches/.test(JSON.stringify(it))),
      [],
    );
  },
);

test('a flush gets small batches to a member without TCP', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [here, there] = await joinAll(world);
    world.cut('n1', 'n2');
    for (let at = 0; at < 30; at += 1) setPair(here, `${at}`, 'x'.repeat(300));
    await world.sleep(1_500);
    world.heal();
    world.cut('n1', 'n2', 'both', 'streams');
    await here.flush({ timeoutMs: 10_000 });
    assert.deepEqual(Object.fromEntries(there.tables()), { accounts: 30, keys: 30 });
  });
});

// @shows batches-4
test('past their own limit batches throw, deletes go on for as much again, and plain writes for ever', async () => {
  await simulate({ nodes: 1, config: { limits: { maxBatchBytes: 3_000 } } }, async (world) => {
    const [here] = await joinAll(world);
    const keys = lasting(here, 'keys');
    const full = { code: 'ERR_TABLES_FULL', message: /limits\.maxBatchBytes is 3000/ };
    const repeat = (run: () => void) => (): void => {
      for (let at = 0; at < 20; at += 1) run();
    };
    assert.throws(
      repeat(() => setPair(here, `${keys.size}`)),
      full,
    );
    assert.equal(keys.size, 4);
    here.batch(() => keys.delete('0'));
    assert.throws(
      repeat(() => here.batch(() => keys.delete('1'))),
      full,
    );
    keys.set('plain', 1);
    await world.sleep(900_000);
    setPair(here, 'later');
    assert.deepEqual([...keys.keys()], ['2', '3', 'later', 'plain']);
  });
});

test("a member ends its oldest records early if its peers' batches far exceed its limit", async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const small = await world.spawn({ config: { limits: { maxBatchBytes: 1_000 } } });
    const warnings: string[] = [];
    small.db.on('warning', ({ message }) => warnings.push(message));
    const [here, there] = await joinAll(world);
    for (let at = 0; at < 20; at += 1) setPair(here, `${at}`);
    await here.flush();
    assert.equal(lasting(there, 'keys').size, 20);
    assert.ok(recordBytes(small) <= 4_000);
    assert.match(warnings.join(), /maxBatchBytes.*end early/);
  });
});

// @shows batches-4
slow("a stream of batches uses none of a keeper's room, nor its room for batches", async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const limits = { maxKeptBytes: 5_000, maxEntries: 20, maxBytes: 40_000, maxBatchBytes: 90_000 };
    const keeper = await world.spawn({ config: { limits } });
    const here = await world.node('n1').db.joinNetwork('api');
    for (let at = 0; at < 200; at += 1) {
      setPair(here, 'hot', `${at}`.padEnd(200));
      await world.sleep(100);
    }
    assert.deepEqual((await here.flush()).holders, [keeper.name]);
    assert.equal(keeper.db.stats().tables.kept.entries, 2);
    setPair(await keeper.db.joinNetwork('own'), 'a');

    world.node('n1').crash();
    const next = await (await world.spawn({ join: [keeper.host] })).db.joinNetwork('api');
    assert.deepEqual(pairAt(next, 'hot'), Array(2).fill('199'.padEnd(200)));
  });
});

slow(
  'beside a member of 3.0, a batch is checked as one and sent singly, until that has gone',
  { skip: !hasRelease('3.0') },
  async () => {
    const [old, today] = await Promise.all([programOf('3.0'), programOf(TODAY)]);
    await simulate({ nodes: 1 }, async (world) => {
      world.createDb = old.create;
      const last = await world.spawn();
      const [here, there] = await joinAll(world);
      assert.throws(() => setPair(here, 'a', 'x'.repeat(600_000)), { code: 'ERR_VALUE_TOO_LARGE' });
      setPair(here, 'a');
      await here.flush();
      assert.deepEqual(Object.fromEntries(there.tables()), { accounts: 1, keys: 1 });
      assert.equal(recordBytes(world.node('n1')), 0);

      await last.stop();
      world.createDb = today.create;
      await (await world.spawn()).db.joinNetwork('api');
      setPair(here, 'b');
      assert.ok(recordBytes(world.node('n1')) > 0);
    });
  },
);
