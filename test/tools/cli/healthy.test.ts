// What must not make a cluster look sick.
import assert from 'node:assert/strict';

import type { JoinClusterOptions, JoinedCluster } from '../../../src/index.ts';
import { joinCluster, json, utf8 } from '../../../src/index.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { startCommand } from '../../support/command.ts';
import { slow } from '../../support/slow.ts';

const host = '127.0.0.1';

async function start(
  world: World,
  name: string,
  options: JoinClusterOptions = {},
): Promise<JoinedCluster> {
  const { runtime } = await new Promise<SimProcess>((resolve) => {
    world.start(name, (self) => resolve(self), { host });
  });
  return joinCluster(name, { runtime, bindAddress: host, allowUnencrypted: true, ...options });
}

slow("one project's status raises nothing in the other projects of its machine", async () => {
  await simulate({ seed: 1, checks: false }, async (world) => {
    const all = [
      await start(world, 'blog', { encryption: { keys: ['ab'.repeat(32)] } }),
      await start(world, 'wiki', { label: 'wiki' }),
      await start(world, 'shop'),
    ];
    const warnings: string[] = [];
    for (const { db } of all) db.on('warning', ({ message }) => warnings.push(message));
    const { ended, output } = startCommand(world, ['status'], { host });
    assert.equal(await ended, 0);
    assert.match(output(), /^shop: OK/);
    await world.sleep(5_000);
    assert.deepEqual(warnings, []);
    await Promise.all(all.map(({ db }) => db.stop()));
  });
});

slow('status shows unreadable values as notes, and no number of them hides a fault', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const { db, network } = await start(world, 'shop');
    const misread = (name: string): void => {
      network.table(name, utf8()).set('key', '{');
      network.table(name, json()).get('key');
    };
    misread('flags');
    const { ended, told } = startCommand(world, ['status'], { host });
    assert.equal(await ended, 0);
    assert.match(told.join(), /^note: .*the table flags reads as absent/);
    db.node.warnOfLimit('the queue is full', {});
    for (let at = 0; at < 40; at += 1) misread(`table-${at}`);
    assert.equal(await startCommand(world, ['status'], { host }).ended, 1);
    await db.stop();
  });
});
