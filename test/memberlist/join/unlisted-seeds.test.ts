import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Pod } from '../../../sim/scale/service.ts';
import { Service } from '../../../sim/scale/service.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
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

test('nobody dials the host of a member that has just left, although DNS lists it', async () => {
  await afterStop(async (world, service, host) => {
    const dials = countDials(service, host);
    await world.sleep(28_000);
    assert.equal(dials(), 0);
  });
});

test('a joiner that has found its cluster does not dial every port of an empty host', async () => {
  await afterStop(async (_world, service, host) => {
    const dials = countDials(service, host);
    await service.start(true, 0);
    assert.ok(dials() <= 2, `${dials()} dials`);
  });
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
