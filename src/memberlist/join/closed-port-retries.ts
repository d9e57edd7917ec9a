import type { Address, Timer } from '../../runtime/index.ts';
import { sample } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { withoutMembers } from '../members/endpoint-index.ts';
import type { SeedSurvey } from './seed-survey.ts';

/*
 * A node that has started a network beside seeds with closed ports may be wrong: a network policy that has yet to learn
 * its address hides the running members (`closed-port-seeds.ts`). The node reports ready, so a rollout goes on, and can stop
 * the last of them before the periodic check of the seeds. Waiting would slow every first start. So the node is ready,
 * and keeps asking. If a member answers, the clusters merge, and the node fetches the older one's tables.
 *
 * Only a new node is shut out in this way, so it does this once, however many networks it starts.
 */

type Context = Uses<'config' | 'ports' | 'table'> & { readonly seeds: SeedSurvey };

const PAUSE_MS = 1_000;
const ROUNDS = 30;
/** One answer is enough, so a round asks only this many of a large service's seeds. */
const MAX_ASKED = 8;

/** Asks the seeds with closed ports again, every second for half a minute. */
export class ClosedPortRetries {
  readonly #context: Context;
  readonly #ask: (seeds: readonly Address[]) => void;
  #timer: Timer | null = null;
  #mayBegin: boolean;

  constructor(context: Context, ask: (seeds: readonly Address[]) => void) {
    this.#context = context;
    this.#ask = ask;
    this.#mayBegin = context.config.rejoin.bootstrapIntervalMs !== false;
  }

  /** Does nothing if no seed's port is closed, or if the periodic check of the seeds is off. */
  begin(): void {
    if (!this.#mayBegin || this.#closedSeeds().length === 0) return;
    this.#mayBegin = false;
    this.#schedule(ROUNDS);
  }

  stop(): void {
    this.#mayBegin = false;
    this.#timer?.cancel();
  }

  #schedule(roundsLeft: number): void {
    const { clock, random } = this.#context.ports;
    this.#timer = clock.schedule(PAUSE_MS, () => {
      if (roundsLeft > 1) this.#schedule(roundsLeft - 1);
      const seeds = this.#closedSeeds();
      if (seeds.length > 0) this.#ask(sample(random, seeds, MAX_ASKED));
    });
  }

  #closedSeeds(): Address[] {
    return withoutMembers(this.#context.table, this.#context.seeds.closedSeeds());
  }
}
