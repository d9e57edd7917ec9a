// Where the messages of a watch begin and end.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { bytes } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { gather, talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

test('a watch gets nothing that was published before it began, or on a topic that it has deleted', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const { channel } = (await talkers(world))[0]!;
    channel.watch({ local: true });
    const earlier = [channel.publish('first'), channel.publish('second')];
    const watch = channel.watch({ local: true, topics: ['kept', 'deleted'] });
    const heard = gather(watch);
    await Promise.all(earlier);
    watch.deleteTopic('deleted');
    for (const topic of ['deleted', 'kept']) await channel.publish(topic, { topics: [topic] });
    await world.sleep(100);
    assert.deepEqual(heard, ['n1: kept']);
  });
});

slow(
  'deleting a topic that a watch never had leaves the other watches of that topic alone',
  async () => {
    await simulate({ seed: 1, nodes: 2 }, async (world) => {
      const [sender, receiver] = await Promise.all(
        world.nodes.map(({ db }) => db.joinNetwork('n')),
      );
      const channel = receiver!.channel('c');
      const heard = gather(channel.watch({ topics: ['room'] }));
      channel.watch({ topics: [] }).deleteTopic('room');
      const routed = sender!.channel('c', bytes, { route: 'watchers' });
      for (const number of [1, 2]) {
        await world.sleep(1_000);
        await routed.publish(Uint8Array.of(number), { topics: ['room'] });
      }
      await world.sleep(1_000);
      assert.deepEqual(heard, ['n1: 1', 'n1: 2']);
    });
  },
);
