// A stop that hands a large table over on an uplink far below 1 Mbit/s.
import assert from 'node:assert/strict';

import { utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const ENTRIES = 1_000;

for (const [nodes, bytesPerSecond] of [
  [2, 10_000],
  [4, 20_000],
] as const) {
  slow(
    `a hand-over among ${nodes} members at ${bytesPerSecond} B/s gets nobody failed`,
    async () => {
      await simulate({ nodes }, async (world) => {
        const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
        const [own, ...others] = networks.map((it) =>
          it.table('t', utf8(), { lifetime: 'network' }),
        );
        const failed: string[] = [];
        for (const { db } of world.nodes) db.on('fail', ({ name }) => failed.push(name));
        await world.sleep(3_000);
        const { db, host, runtime } = world.node('n1');
        world.network.setBandwidth(host, bytesPerSecond);
        for (let at = 0; at < ENTRIES; at += 1) {
          const numbers = Array.from({ length: 30 }, () => runtime.random.uint32().toString(36));
          own!.set(`key-${at}`, numbers.join(''));
        }
        await db.stop();
        await world.until(() => others.every(({ size }) => size === ENTRIES));
        assert.deepEqual(failed, []);
      });
    },
  );
}
