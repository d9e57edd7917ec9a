// Channels with the real code of the last release.
import assert from 'node:assert/strict';

import { json } from '../../../../src/index.ts';
import type { CreateDb } from '../../../../src/simulator/process.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import type { Talker } from '../../../support/channels.ts';
import { gather, talker } from '../../../support/channels.ts';
import { programOf } from '../../../../testkit/released-program.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';

const config = { encryption: { keys: [new Uint8Array(32).fill(4)] } };

/** Starts a member with the given code, and joins it to the others. */
async function spawnWith(create: CreateDb, world: World, name = 'old'): Promise<SimNode> {
  world.createDb = create;
  const node = await world.spawn({ name, join: world.nodes });
  world.createDb = undefined;
  return node;
}

slow(
  'a slow reader makes a sender of the last release wait, and loses nothing',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    await simulate({ seed: 1, nodes: 1, config }, async (world) => {
      const watch = (await world.node('n1').db.joinNetwork('n')).channel('files').watch();
      const files = (await (await spawnWith(create, world)).db.joinNetwork('n')).channel('files');
      let readCount = 0;
      void (async () => {
        for (; (await watch.next()).done !== true; readCount += 1) await world.sleep(200);
      })();
      for (let i = 0; i < 100; i += 1) await files.publish(new Uint8Array(200_000));
      assert.ok(readCount > 50, `${readCount} were read`);
      await world.until(() => readCount === 100);
    });
  },
);

slow(
  'a rolling upgrade from the last release under load loses nothing between members that stay up',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    await simulate({ seed: 2, nodes: 0, config }, async (world) => {
      const running: Talker[] = [];
      for (const name of ['a', 'b', 'c', 'd'])
        running.push(await talker(await spawnWith(create, world, name)));
      await world.sleep(1_000);
      for (const [place, former] of [...running].entries()) {
        const staying = running.filter((each) => each !== former);
        const channels = staying.map(({ node }) =>
          node.db.network('n')!.channel(`step-${place}`, json()),
        );
        const heard = channels.map((channel) => gather(channel.watch()));
        const load = channels.map(async (channel) => {
          for (let i = 0; i < 300; i += 1) {
            await channel.publish(i);
            await world.sleep(20);
          }
        });
        await world.sleep(500);
        await former.node.stop();
        running[place] = await talker(await world.restart(former.node));
        await Promise.all(load);
        await world.sleep(1_000);
        for (const [index, lines] of heard.entries()) {
          for (const { node } of staying.filter((_, other) => other !== index)) {
            const expected = Array.from({ length: 300 }, (_, i) => `${node.name}: ${i}`);
            assert.deepEqual(
              lines.filter((line) => line.startsWith(node.name)),
              expected,
            );
          }
        }
        for (const { channel } of running) await channel.publish(`done ${place}`);
        await world.sleep(1_000);
        for (const each of running) {
          assert.equal(each.heard.filter((line) => line.endsWith(`done ${place}`)).length, 3);
        }
      }
      assert.deepEqual(Object.keys(running[0]!.node.db.stats().tables.links).sort(), [
        'b',
        'c',
        'd',
      ]);
    });
  },
);

slow(
  'a quick upgrade in place brings no old message behind a new one',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    await simulate({ seed: 1, nodes: 1, config }, async (world) => {
      const sender = await talker(world.node('n1'));
      const old = await talker(await spawnWith(create, world, 'old'));
      await sender.channel.publish('before');
      await world.until(() => old.heard.length === 1);
      const upgraded = await talker(await world.restart(old.node));
      await sender.channel.publish('after');
      await world.sleep(2_000);
      assert.deepEqual(upgraded.heard, ['n1: after']);
      assert.deepEqual(sender.lost, [
        { from: 'old', to: 'n1', reason: 'missed' },
        { from: 'n1', to: 'old', reason: 'gone' },
      ]);
    });
  },
);
