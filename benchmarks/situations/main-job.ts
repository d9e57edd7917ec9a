import { randomBelow } from '../../src/runtime/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import type { Pod, Sent } from '../../testkit/service-fleet.ts';
import { ServiceFleet } from '../../testkit/service-fleet.ts';
import type { Figures } from '../framework/bench.ts';
import { check } from '../framework/bench.ts';

/*
 * What the events of a deploy cost a fleet of services. `dials` and `ownBytes` are those of the one member that acts.
 * `allDials` and `bytes` are what all members send until five seconds after all know, including their idle traffic,
 * and `bytes` is divided by their number.
 */

const KEY = new Uint8Array(32).fill(7);
const IDLE_MS = 10_000;
const AFTERMATH_MS = 5_000;
const BUSY_EVERY_MS = 100;

/** @param act - resolves when all members know of the event, with the member that acted */
async function measure(fleet: ServiceFleet, act: () => Promise<Pod | null>): Promise<Figures> {
  const { pods, sent, world } = fleet;
  const [all, beganAt] = [{ ...sent }, world.now];
  const before = new Map(pods.map((pod) => [pod, { ...pod.sent }]));
  const actor = await act();
  const ms = world.now - beganAt;
  await world.sleep(AFTERMATH_MS);
  const own = (pod: Pod, what: keyof Sent): number =>
    pod.sent[what] - (before.get(pod)?.[what] ?? 0);
  return {
    ms,
    allDials: sent.dials - all.dials,
    bytes: (sent.bytes - all.bytes) / pods.length,
    ...(actor && { dials: own(actor, 'dials'), ownBytes: own(actor, 'bytes') / pods.length }),
  };
}

async function start(fleet: ServiceFleet): Promise<Pod> {
  const pod = await fleet.start();
  check(pod.settings.size >= (fleet.pods[0]?.settings.size ?? 0), 'the settings at a new member');
  await fleet.untilListed(pod, true);
  return pod;
}

/** Replaces the instances of one service, a quarter at a time, as Kubernetes does by default. */
async function deploy(fleet: ServiceFleet): Promise<null> {
  const { world } = fleet;
  const old = fleet.pods.filter(({ service }) => service === 5);
  const surge = Math.ceil(old.length / 4);
  const replace = async (pod: Pod): Promise<void> => {
    await world.sleep(randomBelow(world.random, 2_000));
    await fleet.start(pod.service);
    await fleet.stop(pod);
  };
  while (old.length > 0) await Promise.all(old.splice(0, surge).map(replace));
  return null;
}

const EVENTS: Readonly<Record<string, (fleet: ServiceFleet) => Promise<Pod | null>>> = {
  start,
  async lossyStart(fleet) {
    fleet.world.setLinks({ lossRate: 0.01 });
    return start(fleet).finally(() => fleet.world.setLinks({ lossRate: 0 }));
  },
  async busyStart(fleet) {
    const { process, settings } = fleet.pick();
    const stopWrites = process.every(BUSY_EVERY_MS, () =>
      settings.set('setting-0', `${fleet.world.now}`),
    );
    // A write is on its way when the new member has its copy.
    await fleet.world.sleep(BUSY_EVERY_MS - 5);
    return start(fleet).finally(stopWrites);
  },
  async flush(fleet) {
    const writer = fleet.pick();
    writer.settings.set('setting-1', 'flushed');
    const { holders } = await writer.network.flush();
    const hasAll = fleet.pods.every(({ settings }) => settings.get('setting-1') === 'flushed');
    check(hasAll && holders.length === fleet.pods.length - 1, 'a flushed setting at every member');
    return writer;
  },
  async stop(fleet) {
    const pod = fleet.pick();
    await Promise.all([fleet.stop(pod), fleet.untilListed(pod, false)]);
    return pod;
  },
  deploy,
  async kill(fleet) {
    const pod = fleet.pick();
    fleet.kill(pod);
    await fleet.untilAll(({ network }) => !network.peers().includes(pod.name));
    check(
      fleet.failed.splice(0).every((name) => name === pod.name),
      'no other failure',
    );
    return null;
  },
};

/** The parts of the benchmark `scale` that {@link playMainJob} yields. */
export const MAIN_JOB_PARTS: readonly string[] = ['fleet', ...Object.keys(EVENTS)];

/** @returns the figures, each named after its part */
export async function playMainJob(size: number, parts: readonly string[]): Promise<Figures> {
  const figures: Record<string, number> = {};
  await simulate({ seed: 1, network: { latencyMs: 0.5 } }, async (world) => {
    world.network.onPacket = null;
    const fleet = await ServiceFleet.grow(world, size, { encryption: { keys: [KEY] } });
    await world.sleep(AFTERMATH_MS);
    const { bytes } = fleet.sent;
    await world.sleep(IDLE_MS);
    figures['fleet.idleBytes'] = (1_000 * (fleet.sent.bytes - bytes)) / IDLE_MS / size;
    for (const [part, act] of Object.entries(EVENTS)) {
      if (!parts.includes(part)) continue;
      const found = await measure(fleet, () => act(fleet));
      for (const [figure, value] of Object.entries(found)) figures[`${part}.${figure}`] = value;
      check(fleet.failed.length + fleet.warnings.length === 0, `no false alarm in the ${part}`);
    }
  });
  return figures;
}
