// Members without channel support, stalled members and stalled readers are reported and block no one else.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import { bytes } from '../../../../src/index.ts';
import { encodeNetworkEvent, GOSSIP_TYPE, wrapGossip } from '../../../../src/codec/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import { gather, talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

const NO_BYTES = new Uint8Array(0);

for (const [who, metadata] of [['Go', NO_BYTES]] as const) {
  slow(
    `a member running ${who} is reported and not dialled, and all others get the message`,
    async () => {
      const cluster = new DbCluster();
      const [a, b] = await cluster.spawnJoinedDbs(2);
      assert.ok(a && b);
      const networks: Network[] = [];
      for (const { db } of [a, b]) networks.push(await cluster.settle(db.joinNetwork('prod')));
      const old = await cluster.spawn(
        { nodeName: 'old' },
        { delegates: { user: { localMetadata: () => metadata } } },
      );
      await cluster.settle(old.member.join([a.host]));
      const joins = encodeNetworkEvent({ kind: 'join', time: 50, node: 'old', network: 'prod' });
      old.member.sendBestEffort(a.db.name, wrapGossip(GOSSIP_TYPE.networkEvent, joins));
      assert.ok(cluster.runUntil(() => networks[0]!.peers().includes('old'), 10_000));
      const heard = gather(networks[1]!.channel('c').watch());
      const [channel] = networks.map((network) => network.channel('c'));
      const dials = (): number => {
        const { counters } = old.member.stats();
        return (counters['streams.accepted'] ?? 0) - (counters['pushPulls.served'] ?? 0);
      };
      const accepted = dials();
      await assert.rejects(cluster.settle(channel!.publish(Uint8Array.of(1))), (error) => {
        const { code, fields } = error as { code: string; fields: { members: string[] } };
        assert.deepEqual([code, fields.members], ['ERR_CHANNEL_UNSUPPORTED', ['old']]);
        return true;
      });
      await assert.rejects(cluster.settle(channel!.send('old', Uint8Array.of(1))), {
        code: 'ERR_CHANNEL_UNSUPPORTED',
      });
      const warnings: string[] = [];
      a.db.on('warning', ({ message }) => warnings.push(message));
      const dropping = networks[0]!.channel('c', bytes, { onSlow: 'drop' });
      await cluster.settle(dropping.publish(Uint8Array.of(2)));
      cluster.runFor(1_000);
      await new Promise(setImmediate);
      assert.match(warnings.join(), /do not support channels: old/);
      assert.deepEqual(heard, [`${a.db.name}: 1`, `${a.db.name}: 2`]);
      assert.equal(dials(), accepted);
      await cluster.close();
    },
  );
}

// @shows messages-1
test('a stalled member blocks no one, and both sides report the lost messages', async () => {
  // Disable probes, which would declare the member dead first.
  const config = { probe: { intervalMs: false } } as const;
  await simulate({ seed: 1, nodes: 3, config }, async (world) => {
    const [first, second, third] = await talkers(world);
    await first!.channel.publish('before');
    await world.until(() => third!.heard.length === 1);
    third!.node.pause(14_000);
    let longestMs = 0;
    for (let i = 0; i < 200; i += 1) {
      const from = world.now;
      await first!.channel.publish(`${i}`);
      longestMs = Math.max(longestMs, world.now - from);
      await world.sleep(100);
    }
    await world.sleep(1_000);
    assert.equal(longestMs, 0);
    assert.equal(second!.heard.length, 201);
    assert.deepEqual(first!.lost, [{ from: 'n1', to: 'n3', reason: 'silent' }]);
    assert.deepEqual(third!.lost, [{ from: 'n1', to: 'n3', reason: 'missed' }]);
    // The sender cannot know that all of them waited in the connection.
    assert.deepEqual(third!.heard, second!.heard);
  });
});

slow('a slow reader makes its sender wait, and loses nothing', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first, second] = await talkers(world);
    const files = first!.node.db.network('n')!.channel('files');
    const watch = second!.node.db.network('n')!.channel('files').watch();
    const read: number[] = [];
    void (async () => {
      for await (const { message } of watch) {
        read.push(message[0]!);
        await world.sleep(100);
      }
    })();
    for (let i = 0; i < 100; i += 1) await files.publish(new Uint8Array(200_000).fill(i));
    assert.ok(read.length > 50, `${read.length} were read when the last was taken`);
    await world.until(() => read.length === 100);
    assert.deepEqual(read, [...read.keys()]);
    assert.deepEqual([...first!.lost, ...second!.lost], []);
  });
});

// @shows messages-10
test('an unread watch delays no other channel, and fails after 10 s, which its sender hears', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first, second] = await talkers(world);
    const forgotten = second!.node.db.network('n')!.channel('files').watch();
    const files = first!.node.db.network('n')!.channel('files');
    for (let i = 0; i < 30; i += 1) await files.publish(new Uint8Array(100_000));
    await first!.channel.publish('behind it');
    await world.until(() => second!.heard.length === 1, { withinMs: 100 });
    await world.sleep(11_000);
    await assert.rejects(forgotten.next(), { code: 'ERR_WATCH_OVERFLOW' });
    assert.deepEqual(
      [...first!.lost, ...second!.lost],
      [{ from: 'n1', to: 'n2', reason: 'unread' }],
    );
  });
});

slow('a broken stream triggers a probe, so a crash is detected quickly', async () => {
  const config = { probe: { intervalMs: 30_000 } };
  await simulate({ seed: 1, nodes: 4, config }, async (world) => {
    const [first, second, ...others] = await talkers(world);
    await first!.channel.send('n2', 'hello');
    await world.until(() => second!.heard.length === 1);
    second!.node.crash();
    const living = [first!, ...others];
    const isKnown = (): boolean => living.every(({ node }) => node.db.peers('n').length === 3);
    await world.until(isKnown, { withinMs: 2_000 });
  });
});
