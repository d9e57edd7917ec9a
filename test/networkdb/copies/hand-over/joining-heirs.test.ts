import assert from 'node:assert/strict';

import type { Network, Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slowAfterFirst } from '../../../support/slow.ts';

function settingsOf(network: Network): Table<string> {
  return network.table('settings', utf8(), { lifetime: 'network' });
}

const variant = slowAfterFirst();
for (const joinerCount of [1, 3]) {
  for (const ending of ['stays', 'stops'] as const) {
    variant(
      `${joinerCount} joiners are ready only with the entries of the last holder, which leaves and ${ending}`,
      async () => {
        await simulate({ nodes: 1 + joinerCount, network: { latencyMs: 20 } }, async (world) => {
          const [holder, ...joiners] = world.nodes;
          const network = await holder!.db.joinNetwork('tenant');
          for (let at = 0; at < 200; at += 1) settingsOf(network).set(`${at}`, 'value');
          await world.sleep(2_000);
          const warnings: string[] = [];
          for (const { db } of world.nodes) db.on('warning', ({ code }) => warnings.push(code));
          const sizes = joiners.map(async ({ db }) => {
            const joined = await db.joinNetwork('tenant');
            await joined.ready({ timeoutMs: 3_000 });
            return settingsOf(joined).size;
          });
          await world.until(() => network.peers().length === world.nodes.length);
          network.leave();
          const stopped = ending === 'stops' ? holder!.db.stop() : null;
          assert.deepEqual(await Promise.all(sizes), Array<number>(joinerCount).fill(200));
          await stopped;
          assert.deepEqual(warnings, []);
        });
      },
    );
  }
}

for (const other of ['joining', 'ready'] as const) {
  variant(
    `a close right after a leave warns only without a ready member, beside a ${other} one`,
    async () => {
      await simulate({ nodes: 2, network: { latencyMs: 20 } }, async (world) => {
        const { db } = world.node('n1');
        const network = await db.joinNetwork('tenant');
        await world.sleep(2_000);
        const warnings: string[] = [];
        db.on('warning', ({ code }) => warnings.push(code));
        await world.node('n2').db.joinNetwork('tenant', { waitForSync: false });
        await world.until(() => network.peers().length === 2);
        if (other === 'ready') await world.sleep(1_000);
        settingsOf(network).set('checkout', 'off');
        network.leave();
        await db.close();
        assert.deepEqual(warnings, other === 'ready' ? [] : ['WARN_LASTING_LOST']);
      });
    },
  );
}

variant(
  'a member that leaves in a partition and stops warns of its delete of the last entry',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const { db } = world.node('n1');
      const [network] = await Promise.all(world.nodes.map((node) => node.db.joinNetwork('tenant')));
      await world.sleep(1_000);
      settingsOf(network!).set('token', 'valid');
      await network!.flush();
      const warnings: string[] = [];
      db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
      world.partition([['n1']]);
      settingsOf(network!).delete('token');
      network!.leave();
      await db.stop().catch(() => undefined);
      assert.match(warnings.join(), /WARN_LASTING_LOST .*none of the others \(n2\) has confirmed/);
    });
  },
);
