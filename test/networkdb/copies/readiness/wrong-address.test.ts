// A seed that answers, but advertises an address that leads elsewhere, and one that cannot answer over IPv6.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { JoinClusterOptions } from '../../../../src/index.ts';
import { joinCluster } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { readyWorker, Worker } from '../../../../testkit/shared-host.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';

/** Two machines that both advertise the second one's address, as two containers with 172.17.0.2 do. */
async function twins(world: World, more: JoinClusterOptions): Promise<Worker> {
  const [host, advertiseAddress] = ['10.7.0.2', '10.7.0.3'];
  await readyWorker(world, 'shop', { host, options: { advertiseAddress } });
  return new Worker(world, 'shop', { host: advertiseAddress, options: { seeds: [host], ...more } });
}

slow('a member stays joining beside a seed that has the same advertised address', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const fresh = await twins(world, {});
    await world.sleep(120_000);
    assert.equal(fresh.joined, null);
    const told = fresh.warnings.find(({ text }) => text.includes('both advertise 10.7.0.3:7946'));
    assert.ok(told !== undefined && told.afterMs < 1_000);
    assert.match(fresh.log, /WARN_JOINING.*10\.7\.0\.2 answers, but.*NETWORKDB_ADVERTISE/);
  });
});

slow("with silentSeeds 'ignore' it becomes ready, and says that it is alone and why", async () => {
  await simulate({ seed: 1 }, async (world) => {
    const fresh = await twins(world, { silentSeeds: 'ignore' });
    await fresh.ready;
    assert.match(fresh.log, /WARN_READY_ALONE.*10\.7\.0\.2 answers, but advertises/);
  });
});

slow('a member stays joining beside a seed that advertises a closed port', async () => {
  for (const seed of seedsUpTo(5)) {
    await simulate({ seed }, async (world) => {
      const [first, second] = ['10.7.0.2', '10.7.0.3'];
      const options = {
        advertisePort: 9100,
        seeds: [first, second],
      } as const;
      await readyWorker(world, 'shop', { host: first, options });
      const fresh = new Worker(world, 'shop', { host: second, options });
      await world.sleep(60_000);
      assert.equal(fresh.joined, null, `seed ${seed}`);
    });
  }
});

for (const [what, seeds, options, waits] of [
  ['another machine with only IPv6', ['fdaa::2', 'fdaa::3'], {}, true],
  ['one machine with IPv4 and one with IPv6', ['10.7.0.4', 'fdaa::3'], {}, true],
  ['only its own IPv6 addresses', ['fdaa::2', '::1'], {}, false],
  ['both addresses of each machine', ['10.7.0.2', 'fdaa::2', '10.7.0.3', 'fdaa::3'], {}, false],
  ['on IPv6, where it listens too', ['fdaa::3'], { bindAddress: '::' }, false],
  ['on IPv6, and silent ones are ignored', ['fdaa::3'], { silentSeeds: 'ignore' }, false],
] as const) {
  test(`a member with an IPv4 address ${waits ? 'waits' : 'starts at once'} if its seeds are ${what}`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      const host = '10.7.0.2';
      const { runtime } = world.start('new', () => undefined, { host });
      const { transport } = runtime;
      // A simulated machine has one address. This one gets a second, and finds every port closed.
      const interfaces = [
        ...transport.interfaceAddresses(),
        { host: 'fdaa::2', prefixBits: 112, isInternal: false },
      ];
      transport.interfaceAddresses = () => interfaces;
      const dial = transport.dial.bind(transport);
      transport.dial = (_to, handlers) => dial({ host, port: 9 }, handlers);
      const { db, network } = await joinCluster('shop', {
        ...{ runtime, seeds, advertiseAddress: host, bindPort: 7946, allowUnencrypted: true },
        waitForReady: false,
        ...options,
      });
      await world.sleep(waits ? 60_000 : 100);
      assert.equal(network.standing, waits ? 'joining' : 'ready');
      if (waits)
        assert.match(
          db.stats().tables.networks['shop']?.joiningReason ?? '',
          /fdaa::3 has only an IPv6.*NETWORKDB_ADVERTISE/,
        );
    });
  });
}
