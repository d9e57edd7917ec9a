// `WARN_NO_LINK` and `WARN_MEMBER_BEHIND` blame a firewall and load. Silence is no evidence of either.
import assert from 'node:assert/strict';

import { utf8 } from '../../../../../src/index.ts';
import type { World } from '../../../../../src/simulator/index.ts';
import { simulate } from '../../../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../../../support/slow.ts';

type Profile = 'lan' | 'wan';

/** Runs four members that keep writing values larger than a packet. @returns those warnings, as `code by>about` */
async function blamed(
  profile: Profile,
  seed: number,
  harm: (world: World, burst: () => void) => Promise<void>,
): Promise<string[]> {
  const seen = new Set<string>();
  const options = { seed, nodes: 4, config: { profile, compression: false } };
  await simulate({ ...options, network: { latencyMs: 40 } }, async (world) => {
    const tables = await Promise.all(
      world.nodes.map(async (node) => {
        const table = (await node.db.joinNetwork('prod')).table('states', utf8());
        node.every(500, () => table.set(node.name, `${world.now}`.padEnd(2_000)));
        node.db.on('warning', ({ code, fields }) => {
          if (code === 'WARN_NO_LINK' || code === 'WARN_MEMBER_BEHIND')
            seen.add(`${code} ${node.name}>${String(fields['node'])}`);
        });
        return table;
      }),
    );
    await world.sleep(5_000 + 370 * seed);
    await harm(world, () => {
      for (let at = 0; at < 100; at += 1) tables[0]!.set(`large ${at}`, 'x'.repeat(10_000));
    });
  });
  return [...seen].sort();
}

for (const profile of ['lan', 'wan'] as const) {
  slow(
    `no partition is blamed on load or a firewall, during it or after it (${profile})`,
    async () => {
      for (const seed of seedsUpTo(4)) {
        const warnings = await blamed(profile, seed, async (world) => {
          for (const lengthMs of [7_000, 18_000, 30_000]) {
            world.partition([['n3', 'n4']]);
            await world.sleep(lengthMs);
            world.heal();
            await world.sleep(20_000);
          }
        });
        assert.deepEqual(warnings, [], `seed ${seed}`);
      }
    },
  );

  slow(`blocked TCP is reported although packets are lost (${profile})`, async () => {
    const warnings = await blamed(profile, 1, async (world) => {
      let count = 0;
      world.network.dropPacket = () => (count += 1) % 20 === 0;
      world.partition([['n4']], 'streams');
      await world.sleep(45_000);
    });
    assert.ok(warnings.includes('WARN_NO_LINK n1>n4'), warnings.join());
    assert.deepEqual(
      warnings.filter((it) => !it.includes('n4')),
      [],
    );
  });
}

slow('a frozen member is blamed on neither', async () => {
  const warnings = await blamed('wan', 1, async (world) => {
    world.node('n4').pause(25_000);
    await world.sleep(40_000);
  });
  assert.deepEqual(warnings, []);
});

slow('a firewall between two members is reported, although it drops their pings too', async () => {
  const warnings = await blamed('lan', 1, async (world) => {
    world.cut('n1', 'n2');
    await world.sleep(60_000);
  });
  assert.deepEqual(warnings, ['WARN_NO_LINK n1>n2', 'WARN_NO_LINK n2>n1']);
});

for (const bytesPerSecond of [20_000, 125_000]) {
  slow(`an uplink of ${bytesPerSecond} bytes a second is reported`, async () => {
    const warnings = await blamed('lan', 1, async (world, burst) => {
      world.network.setBandwidth(world.node('n1').host, bytesPerSecond);
      burst();
      await world.sleep(20_000);
    });
    assert.ok(
      warnings.some((it) => it.startsWith('WARN_MEMBER_BEHIND n1>')),
      warnings.join(),
    );
  });
}
