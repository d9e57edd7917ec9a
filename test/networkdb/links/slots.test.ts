import assert from 'node:assert/strict';
import { test } from 'node:test';

import { json } from '../../../src/index.ts';
import { Backoff } from '../../../src/networkdb/links/backoff.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { talker, talkers } from '../../support/channels.ts';
import { slow } from '../../support/slow.ts';

slow('open links leave the inbound streams free for joins and syncs', async () => {
  const config = { limits: { maxInboundStreams: 3 } };
  await simulate({ seed: 1, nodes: 6, config }, async (world) => {
    const [hub, ...others] = await talkers(world);
    hub!.node.db.network('n')!.table('t').set('key', Uint8Array.of(1));
    for (const { channel } of others) await channel.send('n1', 'hello');
    await world.sleep(5_000);
    assert.equal(hub!.heard.length, 5);
    const { limits } = hub!.node.db.stats().membership;
    assert.deepEqual([limits.maxInboundStreams.used, limits.maxInboundLinks.used], [0, 5]);
    const late = await talker(await world.spawn({ join: [hub!.node] }));
    assert.equal(late.node.db.network('n')!.table('t').size, 1);
  });
});

slow('calls do not fail because their dials met at a member with few inbound streams', async () => {
  const config = { limits: { maxInboundStreams: 3 } };
  await simulate({ seed: 1, nodes: 6, config, network: { latencyMs: 10 } }, async (world) => {
    const [hub, ...others] = (await talkers(world)).map(({ node }) =>
      node.db.network('n')!.service('s', json()),
    );
    hub!.serve((request) => request);
    await world.sleep(5_000);
    const replies = await Promise.all(others.map((service, at) => service.call('n1', at)));
    assert.deepEqual(replies, [0, 1, 2, 3, 4]);
  });
});

test('dials that failed long ago do not count against the next one', () => {
  const backoff = new Backoff();
  for (const now of [0, 5_000, 20_000, 35_000]) backoff.dialled(now);
  assert.equal(backoff.dialCount, 4);
  backoff.dialled(95_000);
  assert.equal(backoff.dialCount, 1);
});

slow('links beyond their own limit are refused until one closes', async () => {
  const config = { limits: { maxInboundLinks: 2 } };
  await simulate({ seed: 1, nodes: 4, config }, async (world) => {
    const [hub, ...others] = await talkers(world);
    for (const { channel } of others) {
      await channel.send('n1', 'hello');
      await world.sleep(1_000);
    }
    assert.deepEqual(hub!.heard, ['n2: hello', 'n3: hello']);
    assert.ok(hub!.node.db.stats().membership.counters['streams.rejected.links']! > 0);
    await others[0]!.node.stop();
    await world.sleep(5_000);
    assert.equal(hub!.heard.at(-1), 'n4: hello');
  });
});

slow('a stall of this process, at any step of a dial, does not fail the dial', async () => {
  for (let afterMs = 0; afterMs <= 40; afterMs += 10) {
    await simulate({ seed: 1, nodes: 2, network: { latencyMs: 10 } }, async (world) => {
      const [a, b] = await talkers(world);
      await a!.channel.send('n2', 'hello');
      await world.sleep(afterMs);
      // An overloaded process gets a turn now and then.
      for (let turn = 0; turn < 3; turn += 1) {
        a!.node.pause(2_000);
        b!.node.pause(2_010);
        await world.sleep(2_000);
      }
      await world.sleep(2_000);
      assert.deepEqual(b!.heard, ['n1: hello']);
      const { counters } = a!.node.db.stats().tables;
      assert.equal(counters['links.failedDials'] ?? 0, 0, `after ${afterMs} ms`);
    });
  }
});
