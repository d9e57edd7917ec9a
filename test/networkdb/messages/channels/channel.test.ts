import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { gather, talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

const KEY = new Uint8Array(32).fill(7);

const CLUSTERS: Readonly<Record<string, NetworkDBOptions>> = {
  'without keys': {},
  'with keys': { encryption: { keys: [KEY] } },
  'on the memberlist wire': { wire: 'memberlist', encryption: { keys: [KEY] } },
};

for (const [cluster, config] of Object.entries(CLUSTERS)) {
  // @shows messages-1
  slow(
    `${cluster} every other member gets each message once, in order, with its sender`,
    async () => {
      await simulate({ seed: 1, nodes: 3, config }, async (world) => {
        const [first, second, third] = await talkers(world);
        await first!.channel.publish('a');
        await first!.channel.send('n3', 'b');
        await first!.channel.publish('c');
        await second!.channel.publish('d');
        await world.until(() => third!.heard.length === 4);
        await world.sleep(1_000);
        assert.deepEqual(first!.heard, ['n2: d']);
        assert.deepEqual(second!.heard, ['n1: a', 'n1: c']);
        const ofFirst = third!.heard.filter((line) => line.startsWith('n1'));
        assert.deepEqual(ofFirst, ['n1: a', 'n1: b', 'n1: c']);
        assert.equal(third!.heard.length, 4);
      });
    },
  );
}

slow('multi-megabyte messages arrive intact and in order with small ones', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first, second] = await talkers(world);
    const watch = second!.node.db.network('n')!.channel('files').watch();
    const files = first!.node.db.network('n')!.channel('files');
    const large = Uint8Array.from({ length: 3_000_000 }, (_, i) => (i * 7919) >>> 3);
    const sent = [Uint8Array.of(1), large, new Uint8Array(0), Uint8Array.of(2), large.subarray(1)];
    await Promise.all(sent.map((bytes) => files.publish(bytes)));
    for (const bytes of sent) {
      const { value } = await watch.next();
      assert.ok(value !== undefined && Buffer.compare(value.message, bytes) === 0);
    }
  });
});

test('text of any script and length arrives unchanged', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first, second] = await talkers(world);
    const texts = [0, 1, 500, 511, 512, 513, 9_000].flatMap((n) => [
      '€'.repeat(4 * n),
      'añ😀'.repeat(n),
    ]);
    for (const text of texts) await first!.channel.publish(text);
    await world.until(() => second!.heard.length === texts.length);
    assert.deepEqual(
      second!.heard,
      texts.map((text) => `n1: ${text}`),
    );
  });
});

test('channels are isolated, and every watch of a channel receives its messages', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first, second] = await talkers(world);
    const other = gather(second!.node.db.network('n')!.channel('other').watch());
    const again = gather(second!.channel.watch());
    await first!.channel.publish('x');
    await world.until(() => second!.heard.length === 1);
    assert.deepEqual([other, again], [[], ['n1: x']]);
  });
});

test('a key rotation reopens streams without losing or duplicating messages', async () => {
  const next = new Uint8Array(32).fill(8);
  await simulate({ seed: 1, nodes: 2, config: { encryption: { keys: [KEY] } } }, async (world) => {
    const [first, second] = await talkers(world);
    const { channel } = first!;
    const clusters = world.nodes.map(({ db }) => db.keyring);
    await channel.publish('old key');
    await world.until(() => second!.heard.length === 1);
    for (const cluster of clusters) cluster.add(next);
    for (const cluster of clusters) cluster.use(next);
    await channel.publish('new key');
    for (const cluster of clusters) cluster.remove(KEY);
    await channel.publish('old key gone');
    await world.until(() => second!.heard.length === 3);
    await world.sleep(1_000);
    assert.deepEqual(second!.heard, ['n1: old key', 'n1: new key', 'n1: old key gone']);
  });
});

for (const when of ['while it is open', 'during its handshake']) {
  test(`a link carries nothing once its key is removed ${when}`, async () => {
    const config = { encryption: { keys: [KEY] }, probe: { intervalMs: false } } as const;
    await simulate({ seed: 1, nodes: 2, config }, async (world) => {
      const [first, second] = await talkers(world);
      if (when === 'during its handshake') world.clog(second!.node, first!.node, 300, 'oneWay');
      await first!.channel.publish('before');
      await world.sleep(100);
      const heard = [...second!.heard];
      const { keyring } = first!.node.db;
      const next = new Uint8Array(32).fill(8);
      keyring.add(next);
      keyring.use(next);
      keyring.remove(KEY);
      await first!.channel.publish('after');
      await second!.channel.publish('after');
      await world.sleep(3_000);
      assert.deepEqual([first!.heard, second!.heard], [[], heard]);
    });
  });
}

test('a watch that starts aborted rejects once and is not subscribed', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first, second] = await talkers(world);
    const watch = second!.channel.watch({ signal: AbortSignal.abort() });
    await first!.channel.publish('x');
    await world.until(() => second!.heard.length === 1);
    assert.equal(watch.bufferedCount, 0);
    await assert.rejects(watch.next(), { name: 'AbortError' });
    assert.equal((await watch.next()).done, true);
  });
});

test('a list in place of the options is refused, because the message would reach every watch', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const channel = (await world.node('n1').db.joinNetwork('app')).channel('chat');
    await assert.rejects(async () => channel.publish(Uint8Array.of(1), ['private'] as never), {
      code: 'ERR_ARGUMENT_INVALID',
    });
  });
});
