// The budget of `limits.maxBytes` for tombstones and expired stubs.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { TableOptions } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';
import { joinAll } from '../copies/readiness/replicas.ts';

const limits = { maxBytes: 10_000 };
const KINDS: Record<string, TableOptions> = {
  owned: {},
  lasting: { lifetime: 'network' },
  expired: { ttlMs: 5 },
};

/** Keys of 500 bytes, of which the budget holds 20. */
function keysOf(round: number, length: number): string[] {
  return Array.from({ length }, (_, at) => `${round}-${at}`.padEnd(500, '.'));
}

for (const [kind, options] of Object.entries(KINDS)) {
  test(`${kind} entries that have ended stay within a budget of their own, and spare other tables`, async () => {
    await simulate({ nodes: 1, config: { limits } }, async (world) => {
      const { db } = world.node('n1');
      const warnings: string[] = [];
      db.on('warning', ({ code, fields }) => warnings.push(`${code} ${String(fields['option'])}`));
      const network = await db.joinNetwork('prod');
      const [flags, jobs] = [
        network.table('flags', utf8()),
        network.table('jobs', utf8(), options),
      ];
      for (let at = 0; at < 30; at += 1) {
        flags.set(`${at}`, 'on');
        flags.delete(`${at}`);
      }
      for (const key of keysOf(0, 100)) {
        jobs.set(key, '');
        if (kind !== 'expired') jobs.delete(key);
        await world.sleep(10);
      }
      assert.equal(db.stats().tables.tombstones, 30 + 19);
      assert.deepEqual(warnings, kind === 'expired' ? [] : ['WARN_LIMIT limits.maxBytes']);
      flags.set('large', 'x'.repeat(9_990));
    });
  });
}

for (const kind of ['owned', 'lasting'] as const) {
  slow(
    `no ${kind} entry returns when deletes use up the budget faster than they spread`,
    async () => {
      const config = { limits, tables: { route: 'gossip' } } as const;
      await simulate(
        { nodes: 4, config, network: { latencyMs: 5, jitterMs: 10 } },
        async (world) => {
          const tables = (await joinAll(world)).map((one) => one.table('t', utf8(), KINDS[kind]));
          const [owner, deleter] = [tables[0]!, tables[1]!];
          for (let round = 0; round < 20; round += 1) {
            const keys = keysOf(round, 15);
            for (const key of keys) owner.set(key, '');
            await world.until(() => keys.every((key) => deleter.has(key)));
            for (const key of keys) deleter.delete(key);
            await world.until(() => owner.size < 5);
          }
          await world.sleep(20_000);
          for (const [at, { db }] of world.nodes.entries())
            assert.deepEqual([tables[at]!.size, db.stats().tables.tombstones], [0, 20]);
        },
      );
    },
  );
}

for (const [kind, options] of Object.entries({
  'expired lasting': { lifetime: 'network', ttlMs: 1_000 },
  'expired owned': { ttlMs: 1_000 },
  'deleted owned': {},
  'deleted lasting': { lifetime: 'network' },
} satisfies Record<string, TableOptions>)) {
  slow(`members keep the same ${kind} entries within the budget, so repairs end`, async () => {
    for (const seed of seedsUpTo(3)) {
      await simulate({ seed, nodes: 3, config: { limits } }, async (world) => {
        const tables = (await joinAll(world)).flatMap((network) =>
          ['a', 'b'].map((name) => network.table(name, utf8(), options)),
        );
        for (let at = 0; at < 150; at += 1) {
          const [table, key] = [
            tables[(at * seed) % 5]!,
            `${at}`.padEnd(50 + ((at * 37) % 400), '.'),
          ];
          table.set(key, '');
          if (!('ttlMs' in options)) table.delete(key);
          await world.sleep(at % 3 === 0 ? 200 : 0);
        }
        await world.sleep(60_000);
        const dialled = () =>
          world.nodes.map(({ db }) => db.stats().membership.counters['streams.dialled'] ?? 0);
        const before = dialled();
        await world.sleep(20_000);
        // Only the exchange of member lists, every 30 s, needs a stream.
        assert.ok(
          dialled().every((count, at) => count - before[at]! <= 1),
          `seed ${seed}`,
        );
        const counts = world.nodes.map(({ db }) => db.stats().tables.tombstones);
        assert.equal(new Set(counts).size, 1, `seed ${seed}: ${counts.join()}`);
      });
    }
  });
}

test('dropping an expired entry warns only while an older value of its key could return', async () => {
  await simulate({ nodes: 1, config: { limits } }, async (world) => {
    const { db } = world.node('n1');
    const jobs = (await db.joinNetwork('prod')).table('jobs', utf8(), { ttlMs: 5 });
    let warnings = 0;
    db.on('warning', () => (warnings += 1));
    for (const [round, ttlMs] of [8, 60_000].entries()) {
      for (const key of keysOf(round, 40)) {
        jobs.set(key, 'older', { ttlMs });
        jobs.set(key, '');
        await world.sleep(10);
      }
      assert.equal(warnings, round);
    }
  });
});

test('a tombstone that the budget evicts at once pushes out no other', async () => {
  await simulate({ nodes: 1, config: { limits: { maxBytes: 1_000 } } }, async (world) => {
    const { db } = world.node('n1');
    const table = (await db.joinNetwork('prod')).table('t', utf8(), { lifetime: 'network' });
    // The last would have to push out more than one write may.
    for (const key of [...Array.from({ length: 300 }, (_, at) => `${100 + at}`), 'k'.repeat(900)]) {
      table.set(key, '');
      table.delete(key);
    }
    assert.equal(db.stats().tables.tombstones, 300);
  });
});

/** How many tombstones a member at `maxBytes` still fetches after a minute beside one without that limit. */
async function stillFetched(keyLengths: readonly (readonly number[])[]): Promise<number> {
  const { value } = await simulate({ nodes: 1 }, async (world) => {
    const { db } = await world.spawn({ config: { limits: { maxBytes: 1_000 } } });
    db.on('warning', () => undefined);
    const [unlimited] = await joinAll(world);
    for (const [name, lengths] of keyLengths.entries()) {
      for (const [key, length] of lengths.entries()) {
        unlimited!.table(`t${name}`).set(`${key}`.padEnd(length), new Uint8Array(0));
        unlimited!.table(`t${name}`).delete(`${key}`.padEnd(length));
      }
    }
    const fetched = (): number => db.stats().tables.counters['tables.comparisons.fetched'] ?? 0;
    await world.sleep(60_000);
    const before = fetched();
    await world.sleep(30_000);
    return fetched() - before;
  });
  return value;
}

test('tombstones of unequal sizes do not push each other out in a circle', async () => {
  const keyLengths = [
    [251, 21, 251],
    [381, 191, 241, 121, 191],
  ];
  assert.equal(await stillFetched(keyLengths), 0);
});

slow('repairs stop fetching tombstones, whatever their sizes', async () => {
  for (const seed of seedsUpTo(30)) {
    const random = new SeededRandom(seed);
    const some = <T>(make: () => T): T[] =>
      Array.from({ length: 2 + randomBelow(random, 5) }, make);
    const keyLengths = some(() => some(() => 1 + randomBelow(random, 500)));
    assert.equal(await stillFetched(keyLengths), 0, `seed ${seed}`);
  }
});
