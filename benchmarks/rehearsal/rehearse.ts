import { setTimeout as delay } from 'node:timers/promises';

import { Fleet, order, WEB_REPLICAS } from '../service/fleet.ts';
import type { Event, Versions } from './events.ts';
import { machinesFor } from './events.ts';
import { Meter } from './meter.ts';
import { returnOnce } from './returning.ts';
import type { Result } from './tally.ts';
import { Tally } from './tally.ts';
import { Visit } from './visit.ts';

/** What all sides of a run have in common. */
export interface Plan {
  readonly events: readonly Event[];
  readonly sessions: number;
  readonly workers: number;
  /** Whether the workers stay off the network of the sessions. */
  readonly areWorkersApart: boolean;
  /** New visitors a second. They arrive however long the answers take. */
  readonly rate: number;
  /** The folder with the installed packages. */
  readonly packages: string;
}

/** Earlier visitors who return, for each new one. */
const RETURNING = 15;
const THINK_MS = 1_000;
const WARM_UP_MS = 4_000;
/** Lets the requests that an event has delayed end before the next begins. */
const SETTLE_MS = 1_500;
const SAMPLE_MS = 100;

/** Starts the service on one side, and plays the events while visitors use it. */
export async function rehearse(versions: Versions, plan: Plan): Promise<Result> {
  const { events, sessions, workers, areWorkersApart } = plan;
  const side = areWorkersApart ? 'apart' : versions.current;
  const first = events[0]?.name === 'upgrade' ? versions.previous : versions.current;
  const machines = machinesFor(events, WEB_REPLICAS + workers);
  const fleet = new Fleet(first, plan.packages, { workers, machines, areWorkersApart });
  const takesJobs = (): boolean => workers === 0 || fleet.workers.length > 0;
  const site = { replicas: fleet.serving, takesJobs, tally: new Tally('start') };
  const tallies = [site.tally];
  const meter = new Meter();
  fleet
    .on('spawn', (pid) => meter.add(pid))
    .on('start', (tookMs) => site.tally.startsMs.push(tookMs))
    .on('stop', (tookMs) => site.tally.stopsMs.push(tookMs))
    .on('crash', (output) => site.tally.note('crash', output))
    .on('warning', (code, message) => site.tally.warnings.push({ code, message }));

  const playEvents = async (): Promise<void> => {
    await delay(WARM_UP_MS);
    for (const { name, play } of events) {
      console.error(`${side}: ${name}, after ${Math.round(process.uptime())} s`);
      tallies.push((site.tally = new Tally(name)));
      await play(fleet, versions);
      await delay(SETTLE_MS);
    }
  };
  const serve = async (): Promise<void> => {
    await order(await fleet.add(), { kind: 'fill', sessions });
    await fleet.complete();
    const visits: Promise<void>[] = [];
    const returns: Promise<void>[] = [];
    const arrive = (): void => {
      if (returns.length % RETURNING === 0)
        visits.push(new Visit(site, visits.length, THINK_MS).play());
      returns.push(returnOnce(site, returns.length, sessions));
    };
    await repeatDuring(playEvents(), 1_000 / plan.rate / RETURNING, arrive);
    await Promise.all([...visits, ...returns]);
  };
  await fleet.run(async () => {
    await repeatDuring(serve(), SAMPLE_MS, () => meter.sample(site.tally));
    const lost = (await order(fleet.serving.at(-1)!, { kind: 'count-lost', sessions })) as number;
    for (let count = 0; count < lost; count += 1) site.tally.note('lost session');
  });
  return { side, tallies };
}

function repeatDuring(work: Promise<void>, everyMs: number, act: () => unknown): Promise<void> {
  const timer = setInterval(act, everyMs);
  return work.finally(() => clearInterval(timer));
}
