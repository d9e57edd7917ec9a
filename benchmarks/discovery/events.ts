import type { Figures } from '../framework/bench.ts';
import type { Backend, Fleet } from './fleet.ts';
import type { RealFleet } from './real-fleet.ts';

/* What happens to a fleet. A run plays the events in this order, and replaces the backends that they end. */

/** The lists should change with these, or rest. */
export const LIST_EVENTS = [
  'start',
  'idle',
  'steady',
  'stop',
  'kill',
  'freeze',
  'check',
  'outage',
] as const;
export type ListEvent = (typeof LIST_EVENTS)[number];
/** In the further ones, checks and probes miss a fault, or see one that harms no request. */
export const EVENTS = [
  ...LIST_EVENTS,
  'slow',
  'errors',
  'unreachable',
  'database',
  'cut-off',
] as const;
export type EventName = (typeof EVENTS)[number];

/** How long the registry's server is down. */
export const OUTAGE_MS = 5_000;
/** How long the faults last that no list ends. */
export const FAULT_MS = 10_000;
/** Long enough for our gateways to declare the backends failed. */
export const CUT_OFF_MS = 15_000;
/** Longer than any side's lease or check. Moleculer never unlists a frozen or sick backend. */
const UNLISTED_LIMIT_MS = 12_000;
const WARM_UP = { roundMs: 1_000, maxRounds: 10 };
/** Requests flow for this long before an event, and after the lists are right. */
const MARGIN_MS = 300;
/** A fault comes up to this much later, so that it meets checks and probes in any phase. */
const PHASE_MS = 1_000;
/** The rest lets the news of the last start die down. The measured time holds a whole number of each side's checks and renewals. */
const IDLE = { restMs: 3_000, measuredMs: 10_000 };
/** By then, Node has compiled the busiest code and shrunk its heap. A whole minute also holds the rarer tasks. */
export const STEADY = { restMs: 120_000, measuredMs: 60_000 };

/** Each resolves to its figures. `start` adds a backend, and the faults each take one away. */
export const PLAY_ANYWHERE: Record<ListEvent, (fleet: Fleet) => Promise<Figures>> = {
  start: (fleet) =>
    underRequests(fleet, async () => {
      const backend = await fleet.load();
      const { joinMs, joinedAt } = await backend.start();
      fleet.healthy.push(backend);
      const listedMs = (await fleet.untilRight()) - joinedAt;
      const { importMs } = backend;
      const rightMs = (importMs || 0) + joinMs + listedMs;
      return { importMs, joinMs, listedMs, rightMs, cpuMs: await backend.cpuMs() };
    }),

  idle: (fleet) => idleCost(fleet, IDLE),
  steady: (fleet) => idleCost(fleet, STEADY),
  stop: (fleet) => fault(fleet, (victim) => victim.stop()),
  kill: (fleet) => fault(fleet, (victim) => victim.kill()),
  freeze: (fleet) => fault(fleet, (victim) => victim.freeze()),
  check: (fleet) => fault(fleet, (victim) => victim.become('sick')),

  /** A deploy goes on while the server is down: one backend starts, and another stops in order. */
  async outage(fleet) {
    const next = await fleet.load();
    return fault(fleet, async (victim) => {
      const restart = await fleet.killServer();
      fleet.healthy.push(next);
      await Promise.all([next.start(), victim.stop(), fleet.sleep(OUTAGE_MS).then(restart)]);
    });
  },
};

/** The further events need real requests. */
export const PLAY: Record<EventName, (fleet: RealFleet) => Promise<Figures>> = {
  ...PLAY_ANYWHERE,
  slow: (fleet) => hiddenFault(fleet, (victim) => victim.become('slow')),
  errors: (fleet) => hiddenFault(fleet, (victim) => victim.become('broken')),
  unreachable: (fleet) => hiddenFault(fleet, ({ port }) => fleet.hosts.block(port)),
  database: (fleet) =>
    lasting(fleet, FAULT_MS, () =>
      Promise.all(fleet.healthy.map((each) => each.become('slow check'))),
    ),
  'cut-off': (fleet) => lasting(fleet, CUT_OFF_MS, () => fleet.hosts.cutOffGateways()),
};

/** A process's first requests load and compile its HTTP client. So this sends rounds of them until one has no failure. */
export async function warmUp(fleet: Fleet): Promise<void> {
  for (let round = 0; round < WARM_UP.maxRounds; round += 1) {
    await fleet.beginRequests();
    await fleet.sleep(WARM_UP.roundMs);
    if ((await fleet.endRequests()).failed === 0) return;
  }
}

/** Measures what a second without requests costs. */
async function idleCost(fleet: Fleet, { restMs, measuredMs }: typeof IDLE): Promise<Figures> {
  await fleet.sleep(restMs);
  const [before, start] = [await fleet.usage(), fleet.now()];
  await fleet.sleep(measuredMs);
  const [after, seconds] = [await fleet.usage(), (fleet.now() - start) / 1_000];
  return {
    cpuMs: (after.cpuMs - before.cpuMs) / seconds,
    bytes: (after.bytes - before.bytes) / seconds,
    packets: (after.packets - before.packets) / seconds,
  };
}

/** Harms the oldest backend for a time. Then that one is replaced, so that no balancer still avoids one in the next event. */
async function hiddenFault(
  fleet: RealFleet,
  cause: (victim: Backend) => Promise<void>,
): Promise<Figures> {
  const victim = fleet.healthy[0]!;
  const figures = await lasting(fleet, FAULT_MS, () => cause(victim));
  fleet.retired.push(fleet.healthy.shift()!);
  return figures;
}

/** Measures a fault for a fixed time, and mends it. */
async function lasting(
  fleet: RealFleet,
  ms: number,
  cause: () => Promise<unknown>,
): Promise<Figures> {
  await fleet.sleep(PHASE_MS * fleet.random());
  const figures = await underRequests(fleet, async () => {
    await cause();
    await fleet.sleep(ms - MARGIN_MS);
    return {};
  });
  await fleet.hosts.heal();
  await Promise.all(fleet.healthy.map((each) => each.become('well')));
  return { ...figures, ...(await postsAfterwards(fleet)) };
}

/** Does something to the oldest backend, and measures until no gateway lists it. */
async function fault(fleet: Fleet, cause: (victim: Backend) => unknown): Promise<Figures> {
  await fleet.sleep(PHASE_MS * fleet.random());
  const victim = fleet.healthy[0]!;
  const figures = await underRequests(fleet, async () => {
    const start = fleet.now();
    fleet.healthy.shift();
    await cause(victim);
    const endedMs = fleet.now() - start;
    return { rightMs: (await fleet.rightWithin(UNLISTED_LIMIT_MS)) - start, endedMs };
  });
  victim.thaw();
  const posts = await postsAfterwards(fleet);
  victim.kill();
  return { ...figures, ...posts };
}

/** A backend may still run a POST that its caller has given up. */
async function postsAfterwards(fleet: Fleet): Promise<Figures> {
  await fleet.sleep(MARGIN_MS);
  return fleet.posts.take();
}

/** Adds the number of failed requests to the figures of some work. @throws Error if no request succeeds */
async function underRequests(fleet: Fleet, work: () => Promise<Figures>): Promise<Figures> {
  fleet.posts.take();
  await fleet.beginRequests();
  await fleet.sleep(MARGIN_MS);
  const figures = await work();
  await fleet.sleep(MARGIN_MS);
  const { sent, failed, timedOut } = await fleet.endRequests();
  if (failed === sent) throw new Error(`none of ${sent} requests has succeeded`);
  return { ...figures, sent, failed, timedOut };
}
