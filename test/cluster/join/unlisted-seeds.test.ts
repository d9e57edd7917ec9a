import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Pod } from '../../../sim/scale/service.ts';
import { Service } from '../../../sim/scale/service.ts';
import { UnlistedSeeds } from '../../../src/cluster/join/unlisted-seeds.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate, VirtualClock } from '../../../src/simulator/index.ts';
import { LAST_RELEASE, hasRelease } from '../../../testkit/released.ts';
import { programOf } from '../../../testkit/released-program.ts';
import { slow } from '../../support/slow.ts';

/** Runs a service of six pods, of which one has just stopped. DNS goes on listing it. */
async function afterStop(
  run: (world: World, service: Service, host: string) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1 }, async (world) => {
    const service = new Service(world);
    await service.grow(6, () => true);
    const old = service.pods[2] as Pod;
    await service.stop(old);
    await run(world, service, old.process.host);
  });
}

function countDials(service: Service, to: string): () => number {
  let count = 0;
  service.onDial = (host) => (count += Number(host === to));
  return () => count;
}

async function untilAllList(world: World, { pods }: Service, withinMs: number): Promise<void> {
  await world.until(() => pods.every(({ db }) => db.member('lone') !== undefined), { withinMs });
}

slow('nobody dials the host of a member that has just left, although DNS lists it', async () => {
  await afterStop(async (world, service, host) => {
    const dials = countDials(service, host);
    await world.sleep(28_000);
    assert.equal(dials(), 0);
  });
});

slow('a joiner that has found its cluster does not dial every port of an empty host', async () => {
  await afterStop(async (_world, service, host) => {
    const dials = countDials(service, host);
    await service.start(true, 0);
    assert.ok(dials() <= 2, `${dials()} dials`);
  });
});

test('no more members ping an unlisted seed among 640 than among 40', () => {
  for (const members of [40, 640]) {
    const hosts = Array.from({ length: members }, (_, at) => `10.0.${at >> 8}.${at & 255}`);
    const [seeds, starting] = [hosts.map((host) => ({ host, port: 7946 })), '10.9.0.1'];
    const records = seeds.map((address) => ({ address, state: 'alive' }));
    const seed = { host: starting, port: 7946 };
    let pings = 0;
    const context = {
      absent: { names: () => [] },
      config: { encryption: { keys: ['key'] }, bindPorts: null, probe: { timeoutMs: 500 } },
      endpoints: { find: () => undefined },
      local: { address: seeds[0] },
      pinger: { check: () => (pings += 1) },
      ports: {
        clock: new VirtualClock(),
        random: new SeededRandom(1),
        transport: { interfaceAddresses: () => [] },
      },
      seeds: { hosts: () => [...seeds, seed] },
      table: { all: () => records, memberCount: () => members },
    };
    // A tenth of the members search, each with a lot of its own.
    for (let searches = 0; searches < members / 10; searches += 1) {
      const { choose, isWanted } = new UnlistedSeeds(context as never, () => {}).forSearch();
      for (const to of choose([seed])) isWanted(to, to);
    }
    assert.ok(pings >= 1 && pings <= 8, `${pings} pings among ${members}`);
  }
});

for (const [where, bindPort, getsPackets, withinMs] of [
  ['on its second port within a minute', 7947, true, 61_000],
  ['on a high port', 7970, true, 150_000],
  ['without packets', 7946, false, 100_000],
] as const) {
  slow(`a seed that restarts without seeds is found ${where}`, async () => {
    await afterStop(async (world, service, host) => {
      if (!getsPackets) world.partition([[host]], 'packets');
      await world.spawn({ name: 'lone', host, join: false, config: { bindPort } });
      await untilAllList(world, service, withinMs);
    });
  });
}

const skip = !hasRelease(LAST_RELEASE);
slow('a ping finds such a seed of the last release too', { skip }, async () => {
  const { create } = await programOf(LAST_RELEASE);
  await afterStop(async (world, service, host) => {
    world.createDb = create;
    await world.spawn({ name: 'lone', host, join: false, config: { bindPort: 7947 } });
    await untilAllList(world, service, 61_000);
  });
});
