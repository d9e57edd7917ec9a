import type { Timer } from '../../../runtime/index.ts';
import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import type { KeeperHooks } from '../keeper-hooks.ts';
import type { Router } from '../spread/router.ts';
import type { Confirmation, Confirmations } from './confirmations.ts';

/*
 * A flush of lasting writes also waits for the keepers, and for a first one that is still being asked. A keeper may
 * belong to another service, whose sickness must delay only itself. So the wait is short, and a keeper that was late is
 * not awaited again until a minute after it has caught up.
 */

type Context = Uses<'attachments' | 'clock' | 'life' | 'localName' | 'networks' | 'store'>;

interface Parts {
  readonly confirmations: Confirmations;
  readonly keepers: Pick<KeeperHooks, 'isRecruiting'>;
  readonly router: Pick<Router, 'numbers'>;
}

/** The longest that a flush waits for keepers. */
export const KEEPER_MS = 500;
/** A keeper that was late is not awaited for this long. */
export const PROBATION_MS = 60_000;

/** A keeper that has not caught up after this long is replaced. */
const BEHIND_MS = 5_000;
const NOBODY: ReadonlySet<string> = new Set();

/** The part that keepers play in one flush. */
export interface KeeperWait {
  /** Whether the flush has lasting writes. If not, it neither asks nor counts a keeper. */
  readonly involvesKeepers: boolean;
  /** Call this when the flush has enough members. @returns whether it must still wait */
  holdsUp(outcomes: Confirmation['outcomes']): boolean;
  /** @param hasResolved - whether the flush has succeeded */
  end(hasResolved: boolean): void;
}

const WITHOUT_KEEPERS: KeeperWait = {
  involvesKeepers: false,
  holdsUp: () => false,
  end: () => undefined,
};

/** Decides how long flushes wait for keepers. */
export class KeeperWaits {
  readonly #state: Context;
  readonly #parts: Parts;
  /** `flushedUpTo` is the number of the latest write that a flush of all tables has covered. */
  readonly #networks: PerNetwork<{
    flushedUpTo: number;
    readonly late: Set<string>;
    readonly behind: Set<string>;
  }>;

  constructor(state: Context, parts: Parts) {
    this.#state = state;
    this.#parts = parts;
    this.#networks = state.networks.untilLeave(() => ({
      flushedUpTo: 0,
      late: new Set(),
      behind: new Set(),
    }));
  }

  /** Whether a keeper has lately held up a flush. */
  isLate(network: string, keeper: string): boolean {
    return this.#networks.get(network)?.late.has(keeper) === true;
  }

  /** The keepers that have not confirmed a flush for seconds, so that they count as no copy. */
  behind(network: string): ReadonlySet<string> {
    return this.#networks.get(network)?.behind ?? NOBODY;
  }

  /** Call this when a flush begins. @param tables - undefined for all */
  begin(network: string, tables: readonly string[] | undefined): KeeperWait {
    const { attachments, clock, life, localName, store } = this.#state;
    const { confirmations, keepers, router } = this.#parts;
    const lastingUpTo = router.numbers.latestLasting(network);
    if (lastingUpTo === 0) return WITHOUT_KEEPERS;
    const known = this.#networks.of(network);
    const isLasting = (table: string): boolean =>
      keyspacesFor(network, 'network').some((it) => store.hasTable(it, table));
    const isFlushed =
      lastingUpTo <= known.flushedUpTo && lastingUpTo < router.numbers.latest(network);
    if (tables === undefined ? isFlushed : !tables.some(isLasting)) return WITHOUT_KEEPERS;
    const endsAt = clock.now() + KEEPER_MS;
    let timer: Timer | null = null;
    let isOverdue = false;
    const holdsUp = (outcomes: Confirmation['outcomes']): boolean => {
      const isOpen = (it: string): boolean =>
        it !== localName &&
        attachments.isKeeper(network, it) &&
        !outcomes.has(it) &&
        !known.late.has(it);
      const hasKeepers = attachments.holderCount(network) > attachments.memberCount(network);
      const open = hasKeepers ? attachments.holders(network).filter(isOpen) : [];
      if (open.length === 0 && !keepers.isRecruiting(network)) return false;
      if (isOverdue) {
        for (const keeper of open) this.#noteLate(network, keeper);
        return false;
      }
      // After a stall of this process, the answer may be waiting in the socket.
      timer ??= life.after(Math.max(0, endsAt - clock.now()), () => {
        timer = clock.afterPendingInput(() => {
          isOverdue = true;
          confirmations.reconsider(network);
        });
      });
      return true;
    };
    const end = (hasResolved: boolean): void => {
      timer?.cancel();
      if (hasResolved && tables === undefined)
        known.flushedUpTo = Math.max(known.flushedUpTo, lastingUpTo);
    };
    return { involvesKeepers: true, holdsUp, end };
  }

  #noteLate(network: string, keeper: string): void {
    const { attachments, life } = this.#state;
    const { behind, late } = this.#networks.of(network);
    late.add(keeper);
    // Other members may still reach it, so that it is never declared failed.
    const limit = life.after(BEHIND_MS, () => {
      behind.add(keeper);
      this.#parts.keepers.isRecruiting(network);
    });
    const catchUp: Confirmation = this.#parts.confirmations.create({
      network,
      scope: {},
      members: () => [keeper],
      onProgress: () => {
        const hasAnswered = catchUp.outcomes.has(keeper) || catchUp.hasExpiredAt(keeper);
        if (!hasAnswered && attachments.isKeeper(network, keeper)) return;
        catchUp.stop();
        limit.cancel();
        behind.delete(keeper);
        life.after(PROBATION_MS, () => late.delete(keeper));
      },
      onLeft: () => limit.cancel(),
    });
    catchUp.start();
  }
}
