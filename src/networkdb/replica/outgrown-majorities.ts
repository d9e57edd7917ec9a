import type { Uses } from './context.ts';

/*
 * Notices a `majorityOf` that was not raised when the service was scaled up. Both sides of a partition can then have a
 * majority. Only members that have been ready for a long time are counted. That leaves out the extra replicas during a
 * deploy, even if many deploys follow each other, and any replica that never becomes ready.
 */

type Context = Uses<'attachments' | 'clock' | 'warn'>;

/**
 * A member counts once it has been ready for this long. In a deploy, an old replica and its successor overlap for less
 * time than this.
 */
const SETTLED_MS = 900_000;
/** The warning is repeated at this interval, which is how long `networkdb status` shows a note. */
const REPEAT_MS = 600_000;

/** For one network: the `majorityOf` that calls have passed, and since when each member has been ready. */
interface Usage {
  /**
   * The lowest `majorityOf` among the latest calls, which are those between two checks. Earlier calls do not count,
   * because a program may raise the number while it runs.
   */
  called: number;
  /** Whether `check()` has seen `called`. If so, the next call replaces that number, even with a higher one. */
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

  /**
   * Warns of each network that has outgrown its `majorityOf`. Runs periodically.
   *
   * @param watched - returns the lowest `majorityOf` among a network's open watches
   */
  check(watched: (network: string) => number): void {
    const { attachments, clock, warn } = this.#state;
    const now = clock.now();
    for (const [network, usage] of this.#networks) {
      if (attachments.joined(network) === undefined) {
        this.#networks.delete(network);
        continue;
      }
      const ready = attachments.members(network).filter((it) => attachments.isReady(network, it));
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
