import type { SimulateOptions, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { History } from '../history/history.ts';
import type { Outcome, RunOptions } from './outcome.ts';
import type { Program } from '../../../testkit/released-program.ts';
import type { Settings } from './settings.ts';

/* Runs the kinds of seed that check their own promises: `old/`, `host/`, `turnover/`, `shop/`, `tenants/`, `endings/`, `full/`, `machines/`, `keys/`, `batches/` and `liveness/`. */

const TRACE_LINES = 60;

/** A run has broken a promise. */
export class BrokenPromise extends Error {
  /** The name of the promise. */
  readonly promise: string;

  constructor(promise: string, text: string) {
    super(`${promise}: ${text}`);
    this.promise = promise;
  }
}

/** The processes of a run, and the counts of what happened to them. */
interface Cast {
  readonly world: World;
  readonly counts: Record<string, number>;
  count(what: string): void;
}

/** The cast of a run whose episodes each start their own processes. */
export class Stage implements Cast {
  readonly world: World;
  readonly settings: Settings;
  readonly counts: Record<string, number> = {};

  constructor(world: World, settings: Settings, program: Program) {
    this.world = world;
    this.settings = settings;
    world.createDb = program.create;
  }

  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times;
  }

  /** @throws BrokenPromise unless the promise is kept or skipped */
  check(promise: string, isKept: boolean, breach: string): void {
    if (!isKept && !this.settings.variant.skip.includes(promise))
      throw new BrokenPromise(promise, breach);
  }
}

/** How to play one seed. */
export interface Script<C extends Cast> {
  readonly simulation: SimulateOptions;
  readonly reapEntryMs: number;
  cast(world: World): C;
  live(cast: C): Promise<void>;
}

/** Plays a script to its end, or to the first broken promise. */
export async function runEpisodes<C extends Cast>(
  script: Script<C>,
  o: RunOptions,
): Promise<Outcome> {
  const state: { cast: C | null } = { cast: null };
  let failure: Error | null = null;
  try {
    await simulate(script.simulation, async (world) => {
      if (o.hashPackets !== true) world.network.onPacket = null;
      state.cast = script.cast(world);
      await script.live(state.cast);
    });
  } catch (error) {
    if (state.cast === null) throw error;
    failure = error as Error;
  }
  const cast = state.cast as C;
  const { counts, world } = cast;
  const promise = failure instanceof BrokenPromise ? failure.promise : null;
  if (promise !== null) cast.count(`broken: ${promise}`);
  cast.count('runs');
  const trace = failure === null && o.onEnd === undefined ? '' : world.trace.toText();
  const { reapEntryMs } = script;
  const conditions = { pushPullMs: 30_000, isPrompt: false, hasLinks: true, isCramped: false };
  o.onEnd?.(trace, new History({ reapEntryMs, ...conditions }));
  return {
    problem: (promise === null ? failure?.stack : failure?.message) ?? null,
    signature: promise ?? failure?.message.replace(/\d+/g, '#').slice(0, 100) ?? '',
    trace: trace.split('\n').slice(-TRACE_LINES).join('\n'),
    ...{ hash: world.trace.hash, virtualMs: world.now, calmMs: 0, calmShare: 0, counts },
  };
}
