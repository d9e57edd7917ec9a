import type { Worker } from '../../../testkit/shared-host.ts';
import { silentProgram } from '../../../testkit/shared-host.ts';
import type { Step } from '../run/script.ts';
import type { Machine } from './machine.ts';
import { DETECTION_MS } from './machine.ts';
import type { Episode } from './plan.ts';

/** Beyond this many processes, the oldest stops, because the cost of a run grows with their number. */
const MAX_WORKERS = 5;
const LAST_PORT = 7977;

/** What each kind of step does on a shared host. */
export const EPISODES: Readonly<Record<Episode, (machine: Machine, step: Step) => Promise<void>>> =
  {
    start,

    /** The bits of `other` choose who is paused. Before the start, the others may have had time to give them up. */
    async pause(machine, step) {
      const { workers, world } = machine;
      const leadMs = [0, 3_000, 2 * DETECTION_MS][step.key % 3] as number;
      const endsAt = world.now + leadMs + step.ms + 1;
      const paused = workers.filter((_, at) => ((step.other >> at) & 1) === 1);
      for (const { process } of paused) process.pause(endsAt - world.now);
      await world.sleep(leadMs);
      if (paused.some(({ name }) => name !== machine.service(step.node)))
        machine.count('host: starts beside a paused service');
      await machine.start(machine.service(step.node), step.key % 4 === 0 ? 2 : 1);
      await world.sleep(Math.max(0, endsAt - world.now));
    },

    async knock(machine, { node }) {
      const name = pick(machine, node)?.name;
      if (name !== undefined) await machine.startWithWrongKey(name);
    },

    /** In production, such a program gets the full wait. */
    async stray(machine, step) {
      if (machine.isProduction) return start(machine, step);
      const program = silentProgram(machine.world, LAST_PORT);
      await start(machine, step);
      program.crash();
      machine.count('host: starts beside a silent program');
    },

    async leave(machine, { node }) {
      await remove(machine, node)?.db.stop();
    },

    async crash(machine, { node }) {
      remove(machine, node)?.process.crash();
      await machine.world.sleep(DETECTION_MS);
    },
  };

/** Stops the oldest processes that are too many. */
export async function makeRoom(machine: Machine): Promise<void> {
  while (machine.workers.length > MAX_WORKERS) await remove(machine, 0)?.db.stop();
}

async function start(machine: Machine, { key, node }: Step): Promise<void> {
  await machine.start(machine.service(node), key % 4 === 0 ? 2 : 1);
}

function pick({ workers }: Machine, draw: number): Worker | undefined {
  return workers[draw % workers.length];
}

function remove(machine: Machine, draw: number): Worker | undefined {
  const worker = pick(machine, draw);
  machine.workers = machine.workers.filter((it) => it !== worker);
  return worker;
}
