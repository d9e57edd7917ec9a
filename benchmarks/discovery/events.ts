import type { Figures } from '../framework/bench.ts';
import type { Backend, Fleet } from './fleet.ts';

/* What happens to a fleet. A run plays the events in this order, and replaces the backends that they end. */

export const EVENTS = ['start', 'idle', 'stop', 'kill', 'freeze', 'check', 'outage'] as const;
export type EventName = (typeof EVENTS)[number];

/** How long the registry's server is down. */
export const OUTAGE_MS = 5_000;
/** Requests flow for this long before an event, and after the lists are right. */
const MARGIN_MS = 300;
/** A fault comes up to this much later, so that it meets checks and probes in any phase. */
const PHASE_MS = 1_000;
/** The time for the news of the last start to die down. */
const REST_MS = 3_000;
/** It holds a whole number of each side's checks and renewals. */
const IDLE_MS = 10_000;

/** Each resolves to its figures. `start` adds a backend, and the faults each take one away. */
export const PLAY: Record<EventName, (fleet: Fleet) => Promise<Figures>> = {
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

  async idle(fleet) {
    await fleet.sleep(REST_MS);
    const [before, start] = [await fleet.usage(), fleet.now()];
    await fleet.sleep(IDLE_MS);
    const [after, seconds] = [await fleet.usage(), (fleet.now() - start) / 1_000];
    return {
      cpuMs: (after.cpuMs - before.cpuMs) / seconds,
      bytes: (after.bytes - before.bytes) / seconds,
      packets: (after.packets - before.packets) / seconds,
    };
  },

  stop: (fleet) => fault(fleet, (victim) => victim.stop()),
  kill: (fleet) => fault(fleet, (victim) => victim.kill()),
  freeze: (fleet) => fault(fleet, (victim) => victim.freeze()),
  check: (fleet) => fault(fleet, (victim) => victim.sicken()),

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

/** Does something to the oldest backend, and measures until no gateway lists it. */
async function fault(fleet: Fleet, cause: (victim: Backend) => unknown): Promise<Figures> {
  await fleet.sleep(PHASE_MS * fleet.random());
  const victim = fleet.healthy[0]!;
  const figures = await underRequests(fleet, async () => {
    const start = fleet.now();
    fleet.healthy.shift();
    await cause(victim);
    const endedMs = fleet.now() - start;
    return { rightMs: (await fleet.untilRight()) - start, endedMs };
  });
  victim.kill();
  return figures;
}

/** Adds the number of failed requests to the figures of some work. @throws Error if no request succeeds */
async function underRequests(fleet: Fleet, work: () => Promise<Figures>): Promise<Figures> {
  await fleet.beginRequests();
  await fleet.sleep(MARGIN_MS);
  const figures = await work();
  await fleet.sleep(MARGIN_MS);
  const { sent, failed, timedOut } = await fleet.endRequests();
  if (failed === sent) throw new Error(`none of ${sent} requests has succeeded`);
  return { ...figures, failed, timedOut };
}
