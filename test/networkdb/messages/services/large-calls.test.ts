// Large requests and replies on a slow uplink: what may pass them, and what happens when their caller gives up.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Service } from '../../../../src/index.ts';
import { json } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { createMemoryRuntime, simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../../testkit/released.ts';
import { talkers } from '../../../support/channels.ts';
import { atMost } from '../../../support/costs.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';

interface Order {
  readonly padding?: string;
  readonly replyBytes?: number;
  readonly afterMs?: number;
}

interface Scene {
  readonly world: World;
  /** The service on n1, which calls n2. */
  readonly service: Service<Order, string>;
  /** The length of the padding of each request that n2 has begun to handle. */
  readonly handled: readonly number[];
  /** What the member with the slow uplink has sent since it became slow. */
  readonly sentBytes: () => number;
}

/** Runs a test in which one of two members sends at 1 Mbit/s. */
async function withSlow(name: 'n1' | 'n2', run: (scene: Scene) => Promise<void>): Promise<void> {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    await world.spawn({ name: 'n2', config: { limits: { maxStreamMessageBytes: 3_100_000 } } });
    const [service, served] = (await talkers(world)).map(({ node }) =>
      node.db.network('n')!.service<Order, string>('s', json()),
    );
    const handled: number[] = [];
    served!.serve(async ({ padding = '', replyBytes = 0, afterMs = 0 }) => {
      handled.push(padding.length);
      await world.sleep(afterMs);
      return 'x'.repeat(replyBytes);
    });
    const { db, host } = world.node(name);
    const total = (): number => db.stats().membership.counters['streams.sentBytes'] ?? 0;
    const before = total();
    world.network.setBandwidth(host, 125_000);
    await run({ world, service: service!, handled, sentBytes: () => total() - before });
  });
}

const padded = (length: number): Order => ({ padding: 'x'.repeat(length) });

slow('a request whose caller gives up half way is not sent further, and does not run', async () => {
  await withSlow('n1', async ({ world, service, handled, sentBytes }) => {
    // More than the receiver's budget for reassembly, if it kept the halves.
    for (let round = 0; round < 6; round += 1) {
      const call = service.call('n2', padded(3_000_000), { timeoutMs: 1_000 });
      await assert.rejects(call, { code: 'ERR_TIMEOUT' });
    }
    await service.call('n2', padded(100_000), { timeoutMs: 3_000 });
    await world.sleep(10_000);
    assert.deepEqual(handled, [100_000]);
    atMost(sentBytes(), 1_200_000, 'bytes');
    assert.deepEqual(world.node('n1').db.stats().tables.links['n2']?.lanes, []);
  });
});

for (const { when, afterMs, maxBytes } of [
  { when: 'while it is being sent', afterMs: 0, maxBytes: 350_000 },
  { when: 'before a handler that ignores its signal returns', afterMs: 2_000, maxBytes: 10_000 },
]) {
  slow(`a reply stops using the uplink if its caller gives up ${when}`, async () => {
    await withSlow('n2', async ({ world, service, sentBytes }) => {
      const call = service.call('n2', { replyBytes: 1_000_000, afterMs }, { timeoutMs: 1_000 });
      await assert.rejects(call, { code: 'ERR_TIMEOUT' });
      await world.sleep(10_000);
      atMost(sentBytes(), maxBytes, 'bytes');
      assert.equal((await service.call('n2', { replyBytes: 100_000 })).length, 100_000);
    });
  });
}

slow('smaller replies pass a large one of the same service', async () => {
  await withSlow('n2', async ({ world, service }) => {
    const large = service.call('n2', { replyBytes: 1_500_000 });
    await world.sleep(1_000);
    for (const replyBytes of [10, 10_000, 70_000]) {
      await service.call('n2', { replyBytes }, { timeoutMs: 2_500 });
    }
    assert.equal((await large).length, 1_500_000);
  });
});

slow('a reconciliation does not give up a call whose large reply is still on its way', async () => {
  await withSlow('n2', async ({ world, service }) => {
    const large = service.call('n2', { replyBytes: 500_000 });
    await world.sleep(500);
    // The refusal of a request above the receiver's limit starts a reconciliation.
    await assert.rejects(service.call('n2', padded(3_500_000)), { code: 'ERR_CALL_REFUSED' });
    assert.equal((await large).length, 500_000);
  });
});

test("calls begin in their caller's order, whatever their size", async () => {
  await withSlow('n1', async ({ service, handled }) => {
    const lengths = [300_000, 10, 10_000, 20];
    await Promise.all(lengths.map((length) => service.call('n2', padded(length))));
    assert.deepEqual(handled, lengths);
  });
});

slow(
  'a member of the last release skips an abandoned request or reply, and gets the next one whole',
  needs(LAST_RELEASE),
  async () => {
    const { NetworkDB } = await loadRelease(LAST_RELEASE);
    await simulate({ seed: 1, nodes: 1 }, async (world) => {
      const { db, host } = world.node('n1');
      const bindAddress = '10.9.0.1';
      const runtime = createMemoryRuntime({ network: world.network, host: bindAddress, seed: 1 });
      const old = await NetworkDB.create({ nodeName: 'old', bindAddress, runtime });
      await old.join([host]);
      const ours = (await db.joinNetwork('n')).service<string, string>('s', json());
      const theirs = (await old.joinNetwork('n')).service<string, string>('s', json());
      const signals: AbortSignal[] = [];
      ours.serve((request) => request.repeat(400_000));
      theirs.serve(async (request, { signal }) => {
        signals.push(signal);
        await world.sleep(1_000);
        return request;
      });
      await world.sleep(2_000);
      world.network.setBandwidth(host, 125_000);
      const [hasty, timedOut] = [{ timeoutMs: 500 }, { code: 'ERR_TIMEOUT' }];
      await assert.rejects(ours.call('old', 'a'.repeat(400_000), hasty), timedOut);
      assert.equal(await ours.call('old', 'b'.repeat(100_000)), 'b'.repeat(100_000));
      assert.deepEqual(
        signals.map(({ aborted }) => aborted),
        [false],
      );
      await assert.rejects(theirs.call('n1', 'c', hasty), timedOut);
      assert.equal(await theirs.call('n1', 'd'), 'd'.repeat(400_000));
      await old.close();
    });
  },
);
