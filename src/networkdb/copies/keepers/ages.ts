import type { Uses } from '../../replica/context.ts';

/** A member that has been up for this long is no short job. */
const SETTLED_MS = 120_000;
/** Members that start within this time have the same age. */
const TOGETHER_MS = 1_000;

/** How long the other members have been up, at least. That is all that tells a service from a job. */
export class Ages {
  readonly #state: Uses<'clock' | 'nodes'>;
  readonly #upSince = new WeakMap<object, number>();
  readonly #startedAt: number;

  constructor(state: Uses<'clock' | 'nodes'>) {
    this.#state = state;
    this.#startedAt = state.clock.now();
  }

  arrived(member: string): void {
    const record = this.#state.nodes.get(member);
    if (record !== undefined) this.#upSince.set(record, this.#state.clock.now());
  }

  heardOfReady(member: string, readyMs: number): void {
    const record = this.#state.nodes.get(member);
    if (record !== undefined && readyMs > this.#ageOf(member))
      this.#upSince.set(record, this.#state.clock.now() - readyMs);
  }

  /** Those of some members that are new, and under half as old as the oldest. */
  newcomers(members: readonly string[]): Set<string> {
    const oldest = members.reduce((most, it) => Math.max(most, this.#ageOf(it)), 0);
    return new Set(members.filter((it) => this.#isNewBeside(it, oldest)));
  }

  /** Whether a member is new, and under half as old as this node. */
  seemsJob(member: string): boolean {
    return this.#isNewBeside(member, this.#state.clock.now() - this.#startedAt);
  }

  #isNewBeside(member: string, otherAgeMs: number): boolean {
    return this.#ageOf(member) < Math.min(otherAgeMs / 2, SETTLED_MS) - TOGETHER_MS;
  }

  #ageOf(member: string): number {
    const { clock, nodes } = this.#state;
    const record = nodes.get(member);
    return clock.now() - ((record && this.#upSince.get(record)) ?? clock.now());
  }
}
