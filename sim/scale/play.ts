import { randomBelow } from '../../src/runtime/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import type { Traffic } from './service.ts';
import { Service } from './service.ts';

export const EVENTS = ['deploy', 'heal', 'start'] as const;

export interface ScaleOptions {
  /** A rolling deploy, the heal of even halves, or a start of all members within a tenth of a second. */
  readonly event: (typeof EVENTS)[number];
  readonly members: number;
  /** One in this many members registers an instance, and follows the others. */
  readonly instanceEvery: number;
  /** How many members a deploy replaces, a quarter of them at a time. */
  readonly replaced: number;
  /** How long the grown cluster rests. Its members' first periodic syncs come in a wave, which takes 30 s. */
  readonly restMs: number;
  /** How long the idle traffic is then measured. */
  readonly idleMs: number;
  readonly seed: number;
}

/**
 * What an event cost all members. Packets and bytes are above what they send while idle. Connections are all of that
 * time, because those of an idle cluster come in waves, and so have no rate that could be subtracted.
 */
export interface EventCost extends Traffic {
  /** From the end of the event until every member's lists were right. */
  readonly knownMs: number;
}

/** An idle member sends less than this in a second, and one that still gossips its cluster's start sends far more. */
const CALM_BYTES = 500;
const CALM_TRIES = 100;
const AFTERMATH_MS = 3_000;
/** Each side has declared the other failed by then, and most members are searching its hosts. */
const PARTITION_MS = 40_000;

/** Plays one event. @param atEnd - called while the members still run */
export async function playScale(o: ScaleOptions, atEnd?: () => void): Promise<EventCost> {
  const options = {
    seed: o.seed,
    network: { latencyMs: 0.5 },
    trace: { logLevel: 'none' },
  } as const;
  const { value } = await simulate(options, async (world) => {
    const service = new Service(world);
    const isInstance = (n: number): boolean => n % o.instanceEvery === 0;
    if (o.event !== 'start') {
      await service.grow(o.members, isInstance);
      await service.untilAllKnow();
      await world.sleep(o.restMs);
      await untilCalm(service);
    }
    const idle = await trafficOf(service, () => world.sleep(o.idleMs));
    if (o.event === 'heal') {
      const half = service.pods.filter((_, at) => at % 2 === 1);
      world.partition([half.map(({ process }) => process.host)]);
      await world.sleep(PARTITION_MS);
    }
    const events = {
      deploy: async () => {
        for (const olds = service.pods.slice(0, o.replaced); olds.length > 0;) {
          const batch = olds.splice(0, Math.ceil(o.replaced / 4));
          await Promise.all(batch.map((old) => service.replace(old)));
        }
      },
      heal: () => {
        world.heal();
        return Promise.resolve();
      },
      start: () =>
        Promise.all(
          Array.from({ length: o.members }, (_, n) =>
            service.start(isInstance(n), randomBelow(world.random, 100)),
          ),
        ),
    };
    const beganAt = world.now;
    let knownMs = 0;
    const all = await trafficOf(service, async () => {
      await events[o.event]();
      const endedAt = o.event === 'deploy' ? world.now : beganAt;
      await service.untilAllKnow();
      knownMs = world.now - endedAt;
      await world.sleep(AFTERMATH_MS);
    });
    atEnd?.();
    const above = (unit: keyof Traffic): number =>
      Math.round(all[unit] - (idle[unit] * (world.now - beganAt)) / o.idleMs);
    for (const { process } of service.pods) process.crash();
    return { dials: all.dials, packets: above('packets'), bytes: above('bytes'), knownMs };
  });
  return value;
}

async function untilCalm(service: Service): Promise<void> {
  for (let tries = 0; tries < CALM_TRIES; tries += 1) {
    const { bytes } = await trafficOf(service, () => service.world.sleep(AFTERMATH_MS));
    if (bytes / service.pods.length / (AFTERMATH_MS / 1_000) < CALM_BYTES) return;
  }
  throw new Error('the members do not come to rest');
}

async function trafficOf(service: Service, act: () => Promise<unknown>): Promise<Traffic> {
  const before = service.traffic;
  await act();
  const { bytes, dials, packets } = service.traffic;
  return {
    dials: dials - before.dials,
    packets: packets - before.packets,
    bytes: bytes - before.bytes,
  };
}
