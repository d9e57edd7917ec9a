// One member's start, stop or write opens few connections, however large its network is.
import assert from 'node:assert/strict';

import type { JoinClusterOptions } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import type { Pod } from '../../../testkit/service-fleet.ts';
import { ServiceFleet } from '../../../testkit/service-fleet.ts';
import { fullOnly, slow, smallOr } from '../../support/slow.ts';

async function withFleet<Result>(
  size: number,
  run: (fleet: ServiceFleet) => Promise<Result>,
): Promise<Result> {
  const { value } = await simulate({ seed: 1, network: { latencyMs: 0.5 } }, async (world) => {
    world.network.onPacket = null;
    const fleet = await ServiceFleet.grow(world, size, { allowUnencrypted: true });
    await world.sleep(2_500);
    return run(fleet);
  });
  return value;
}

/** The dials of a new member until a second after it is ready. It must have every member's instance by then. */
async function dialsOfStart(fleet: ServiceFleet, options?: JoinClusterOptions): Promise<number> {
  const pod = await fleet.start(0, options);
  for (const [service, instances] of pod.called) {
    const running = fleet.pods.filter((it) => it.service === service);
    assert.deepEqual([...instances.list()].sort(), running.map(({ name }) => name).sort());
  }
  assert.equal(pod.settings.size, fleet.pods[0]?.settings.size);
  await fleet.world.sleep(1_000);
  return pod.sent.dials;
}

async function dialsOf({ sent }: Pod, act: () => Promise<unknown>): Promise<number> {
  const { dials } = sent;
  await act();
  return sent.dials - dials;
}

const SIZES = smallOr([35], [35, 50]);

// @shows saving-27
slow(
  `a start, a flush and a stop open the same few connections among ${SIZES.join(' and ')} members`,
  async () => {
    const play = async (fleet: ServiceFleet) => {
      const start = await dialsOfStart(fleet);
      const [writer, leaver] = fleet.pods.slice(10) as [Pod, Pod];
      writer.settings.set('theme', 'dark');
      const flush = await dialsOf(writer, () => writer.network.flush());
      assert.ok(fleet.pods.every(({ settings }) => settings.get('theme') === 'dark'));
      const stop = await dialsOf(leaver, () => fleet.stop(leaver));
      assert.deepEqual([fleet.warnings, fleet.failed], [[], []]);
      return { start, flush, stop };
    };
    const plays = await Array.fromAsync(SIZES, (size) => withFleet(size, play));
    for (const event of ['start', 'flush', 'stop'] as const) {
      const counts = plays.map((dials) => dials[event]);
      const bound = Math.min(counts[0]! + 4, event === 'start' ? 24 : 4);
      assert.ok(counts.at(-1)! <= bound, `${event}: ${counts.join(' and ')} dials`);
    }
  },
);

slow('a start opens few connections whatever its options, and beside loss, pauses and writes', () =>
  withFleet(smallOr(40, 90), async (fleet) => {
    const { world } = fleet;
    const dials: Record<string, number> = {};
    dials['waits for seeds'] = await dialsOfStart(fleet, { silentSeeds: 'wait' });
    dials['existing network'] = await dialsOfStart(fleet, { existingNetworks: ['shop'] });

    world.setLinks({ lossRate: 0.03 });
    dials['loss'] = await dialsOfStart(fleet);
    world.setLinks({ lossRate: 0 });

    for (const { process } of fleet.pods.slice(...smallOr([9, 27], [20, 60]))) process.pause(150);
    dials['late answers'] = await dialsOfStart(fleet);

    for (const everyMs of smallOr([50], [50, 10])) {
      const write = (): void => fleet.pick().settings.set('setting-0', `${world.now}`);
      const stopWrites = (fleet.pods[0] as Pod).process.every(everyMs, write);
      await world.sleep(995);
      dials[`a setting every ${everyMs} ms`] = await dialsOfStart(fleet);
      stopWrites();
    }
    // While a write is always on its way, chance decides which members match: a start dials 20 to 45 of the 90.
    const boundOf = (situation: string): number => (situation.endsWith(' 10 ms') ? 48 : 28);
    assert.deepEqual(
      Object.entries(dials).filter(([situation, count]) => count > boundOf(situation)),
      [],
    );
  }),
);

slow('members that have flushed once do not all dial the next new member', () =>
  withFleet(40, async (fleet) => {
    for (const { name, network, settings } of fleet.pods) {
      settings.set(name, 'was here');
      await network.flush();
      await fleet.world.sleep(100);
    }
    const { dials } = fleet.sent;
    const own = await dialsOfStart(fleet);
    assert.ok(fleet.sent.dials - dials - own <= 16, `${fleet.sent.dials - dials - own} dials`);
  }),
);

fullOnly('no member is reported as failed when a third of 150 stop together', () =>
  withFleet(150, async (fleet) => {
    await Promise.all(fleet.pods.filter((_, at) => at % 3 === 2).map((pod) => fleet.stop(pod)));
    await fleet.untilAll(({ db }) => db.members().length === 100);
    assert.deepEqual([fleet.warnings, fleet.failed], [[], []]);
  }),
);
