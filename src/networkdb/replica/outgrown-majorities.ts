import type { Uses } from './context.ts';

/*
 * Notices a `majorityOf` that was not raised when the service was scaled up. Both sides of a partition can then have a
 * majority. Only members that have been ready side by side for long are counted, so the extra replicas of a deploy are
 * not, however many follow each other, and neither is one that never gets ready.
 */

type Context = Uses<'attachments' | 'clock' | 'warn'>;

/** Longer than an old replica runs beside its successor. */
const SETTLED_MS = 900_000;
/** As long as `status` shows a note. */
const REPEAT_MS = 600_000;

/** How a network's majorities are asked for, and by how many members. */
interface Usage {
  /**
   * The least `majorityOf` of the latest calls. Earlier ones do not count, because a program may raise it while it
   * runs.
   */
  called: number;
  /** Whether a check has seen that number, so that the next call replaces it. */
  isChecked: boolean;
  readySince: ReadonlyMap<string, number>;
  warnedAt: number;
}

/** Warns of networks with so many members that both sides of a partition could have a majority. */
export class OutgrownMajorities {
  readonly #state: Context;
  readonly #networks = new Map<string, Usage>();

  constructor(state: Context) {
    this.#state = state;
  }

  noteCall(network: string, majorityOf: number): void {
    const usage = this.#networks.get(network);
    if (usage === undefined) {
      const first = { called: majorityOf, isChecked: false, warnedAt: -Infinity };
      return void this.#networks.set(network, { ...first, readySince: new Map() });
    }
    usage.called = usage.isChecked ? majorityOf : Math.min(usage.called, majorityOf);
    usage.isChecked = false;
  }

  /** Runs periodically. @param watched - gives the least `majorityOf` of a network's open watches */
  check(watched: (network: string) => number): void {
    const { attachments, clock, warn } = this.#state;
    const now = clock.now();
    for (const [network, usage] of this.#networks) {
      if (attachments.joined(network) === undefined) {
        this.#networks.delete(network);
        continue;
      }
      const ready = attachments
        .participants(network)
        .filter((it) => attachments.isReady(network, it));
      usage.readySince = new Map(ready.map((name) => [name, usage.readySince.get(name) ?? now]));
      usage.isChecked = true;
      const settled = [...usage.readySince.values()].filter((since) => now - since >= SETTLED_MS);
      const majorityOf = Math.min(usage.called, watched(network));
      const majority = Math.floor(majorityOf / 2) + 1;
      if (settled.length < 2 * majority || now - usage.warnedAt < REPEAT_MS) continue;
      usage.warnedAt = now;
      warn.majorityOutgrown({ network, members: ready.length, majorityOf });
    }
  }
}
