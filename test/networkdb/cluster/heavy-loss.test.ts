import assert from 'node:assert/strict';
import { test } from 'node:test';

import { losing } from '../../../sim/framework/loss.ts';
import { utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';
import { joinAll } from '../copies/readiness/replicas.ts';

/* The guarantees that hold under loss, on a network that loses the segments of TCP as well as packets. */

const KEYS = Array.from({ length: 40 }, (_, at) => `key-${String(at).padStart(2, '0')}`);

/** Every fourth value exceeds a packet, and so needs TCP. */
const valueOf = (at: number): string => 'v'.repeat(at % 4 === 0 ? 4_000 : 10);

// @shows convergence-2
test('with 25 % loss on UDP and TCP, every member gets every write', async () => {
  for (const seed of seedsUpTo(6)) {
    await simulate({ seed, nodes: 5 }, async (world) => {
      const tables = (await joinAll(world)).map((network) => network.table('t', utf8()));
      world.setLinks(losing(0.25));
      for (const [at, key] of KEYS.entries()) {
        tables[at % tables.length]!.set(key, valueOf(at));
        await world.sleep(60);
      }
      await world.until(() => tables.every(({ size }) => size === KEYS.length), {
        withinMs: 60_000,
      });
      for (const table of tables) {
        assert.deepEqual(
          [...table.values()],
          KEYS.map((_, at) => valueOf(at)),
        );
      }
    });
  }
});

// @shows joins-4
slow(
  'with 30 % loss on UDP and TCP, a joiner has every write of the members that respond',
  async () => {
    for (const seed of seedsUpTo(16)) {
      await simulate({ seed, nodes: 4 }, async (world) => {
        const tables = (await joinAll(world)).map((network) => network.table('t', utf8()));
        const { db } = await world.spawn();
        db.on('warning', () => undefined);
        world.setLinks(losing(0.3));
        for (const [at, key] of KEYS.entries()) tables[at % tables.length]!.set(key, valueOf(at));
        const copy = (await db.joinNetwork('prod')).table('t', utf8());
        // At this rate, all attempts of a dial can be lost. The joiner logs that, and goes on without that member.
        const trace = world.trace.toText();
        const responded = (name: string): boolean =>
          !new RegExp(`n5 .*a bulk sync failed \\(peer="${name}"`).test(trace);
        const due = KEYS.filter((_, at) => responded(`n${(at % tables.length) + 1}`));
        assert.ok(due.length > 0);
        assert.deepEqual(
          due.filter((key) => !copy.has(key)),
          [],
        );
        await world.until(() => copy.size === KEYS.length, { withinMs: 120_000 });
      });
    }
  },
);
