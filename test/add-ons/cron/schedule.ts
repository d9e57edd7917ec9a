import type { CronCoordinator, CronOptions } from '../../../src/add-ons/cron/index.ts';
import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';

/*
 * Schedules a task on simulated members as node-cron does: each calls `shouldRun` at every full period
 * of its own clock. Records the runs that start.
 */

/** A run that began. */
export interface Fire {
  /** When it was due, in milliseconds since 1970. */
  readonly dueAt: number;
  readonly member: string;
  /** Virtual time at which it began. */
  readonly beganAt: number;
}

export class Schedule {
  readonly fires: Fire[] = [];
  readonly #world: World;
  readonly #options: CronOptions;

  constructor(world: World, options: CronOptions = {}) {
    this.#world = world;
    this.#options = options;
  }

  /** Joins the network and schedules the task on this member. */
  async start(node: SimNode): Promise<void> {
    this.#arm(node, cronCoordinator(await node.db.joinNetwork('prod'), this.#options));
  }

  /** The member that ran it last. */
  get holder(): string {
    return this.fires.at(-1)?.member ?? '';
  }

  /** Counts the starts of each run, except the last two, which may still be in progress. */
  counts(): Map<number, number> {
    const due = this.fires.map(({ dueAt }) => dueAt);
    const counts = new Map<number, number>();
    for (let at = Math.min(...due); at <= Math.max(...due) - 2 * PERIOD_MS; at += PERIOD_MS) {
      counts.set(at, due.filter((each) => each === at).length);
    }
    return counts;
  }

  /** Runs that did not begin exactly once. */
  faults(): [dueAt: number, count: number][] {
    return [...this.counts()].filter(([, count]) => count !== 1);
  }

  #arm(node: SimNode, coordinator: CronCoordinator): void {
    const { clock } = node.runtime;
    const now = clock.wallTime?.() ?? 0;
    const dueAt = (Math.floor(now / PERIOD_MS) + 1) * PERIOD_MS;
    clock.schedule(dueAt - now, () => {
      this.#arm(node, coordinator);
      void this.#fire(node.name, coordinator, dueAt);
    });
  }

  async #fire(member: string, coordinator: CronCoordinator, dueAt: number): Promise<void> {
    const isOurs = await coordinator.shouldRun(`report:${new Date(dueAt).toISOString()}`);
    if (isOurs) this.fires.push({ dueAt, member, beganAt: this.#world.now });
  }
}

export const PERIOD_MS = 1_000;
