import type { Timer } from '../../../runtime/index.ts';
import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';
import { distanceMs } from '../../replica/peers/distance.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import type { KeeperHooks } from '../keeper-hooks.ts';
import type { Router } from '../spread/router.ts';
import type { Confirmation, Confirmations } from './confirmations.ts';

/*
 * A flush of lasting writes also waits for the keepers, and for a first one that is still being asked. A keeper may
 * belong to another service, whose sickness must delay only itself. So the wait is short, and a keeper that was late is
 * not awaited again until a minute after it has caught up. One that stays behind, or is late again and again, gets a
 * stand-in.
 */

type Context = Uses<
  'attachments' | 'clock' | 'life' | 'localName' | 'membership' | 'networks' | 'nodes' | 'store'
>;

interface Parts {
  readonly confirmations: Confirmations;
  readonly keepers: Pick<KeeperHooks, 'isRecruiting'>;
  readonly router: Pick<Router, 'numbers'>;
}

/** The longest that a flush waits for keepers on a local network. */
export const KEEPER_MS = 500;
/** The round trips in which a new keeper is dialled and asked, fetches its copy, and says so. */
const ROUND_TRIPS = 10;
const MAX_DISTANCE_MS = 2_000;
/** A keeper that was late is not awaited for this long. */
export const PROBATION_MS = 60_000;

/** A keeper that has not caught up after this long is replaced. */
const BEHIND_MS = 5_000;
/** A keeper that is late twice within this time stutters, and is replaced for as long. */
const STUTTER_MS = 600_000;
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

/** A keeper that has been late within `STUTTER_MS`. */
interface Laggard {
  lateAt: number;
  caughtUpAt: number;
  /** Set while a confirmation measures how long it takes to catch up. */
  state: 'asked' | 'late' | 'behind' | null;
}

interface Lateness {
  /** The number of the latest write that a flush of all tables has covered. */
  flushedUpTo: number;
  readonly laggards: Map<string, Laggard>;
  /** There is only one, because the cause is probably here if its stand-in is late too. */
  stutterer: string | null;
  /** A keeper that confirms in time, but whose copy has held up a flush. That is no sickness, and is awaited only once. */
  slowFetcher: string | null;
}

/** Decides how long flushes wait for keepers. */
export class KeeperWaits {
  readonly #state: Context;
  readonly #parts: Parts;
  readonly #networks: PerNetwork<Lateness>;

  constructor(state: Context, parts: Parts) {
    this.#state = state;
    this.#parts = parts;
    this.#networks = state.networks.untilLeave<Lateness>(() => ({
      flushedUpTo: 0,
      laggards: new Map(),
      stutterer: null,
      slowFetcher: null,
    }));
  }

  /** Whether a keeper has lately held up a flush. */
  isLate(network: string, keeper: string): boolean {
    const laggard = this.#networks.get(network)?.laggards.get(keeper);
    return laggard !== undefined && this.#state.clock.now() < laggard.caughtUpAt + PROBATION_MS;
  }

  /** Whether a keeper is still fetching what this node could give it. It may have a flush's writes, but serves no join. */
  lacksCopy(network: string, keeper: string): boolean {
    const { attachments } = this.#state;
    return !attachments.isReady(network, keeper) && attachments.held(network)?.readyAt !== null;
  }

  /** The keepers that have not confirmed a flush for seconds, or that stutter, so that they count as no copy. */
  behind(network: string): ReadonlySet<string> {
    const known = this.#networks.get(network);
    if (known === undefined || known.laggards.size === 0) return NOBODY;
    const { attachments, clock } = this.#state;
    const behind = new Set<string>();
    for (const [keeper, { lateAt, state }] of known.laggards) {
      const isOver = clock.now() - lateAt >= STUTTER_MS || !attachments.isKeeper(network, keeper);
      if (state === null && isOver) known.laggards.delete(keeper);
      else if (state === 'behind' || keeper === known.stutterer) behind.add(keeper);
    }
    if (known.stutterer !== null && !behind.has(known.stutterer)) known.stutterer = null;
    return behind;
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
    for (const [keeper, laggard] of known.laggards)
      if (laggard.state === null && this.isLate(network, keeper))
        this.#follow(network, keeper, laggard);
    const endsAt = clock.now() + KEEPER_MS;
    let timer: Timer | null = null;
    let isOverdue = false;
    const holdsUp = (outcomes: Confirmation['outcomes']): boolean => {
      const isOpen = (it: string): boolean =>
        it !== localName &&
        attachments.isKeeper(network, it) &&
        (!outcomes.has(it) || (this.lacksCopy(network, it) && it !== known.slowFetcher)) &&
        !this.isLate(network, it);
      const hasKeepers = attachments.holderCount(network) > attachments.memberCount(network);
      const open = hasKeepers ? attachments.holders(network).filter(isOpen) : [];
      if (open.length === 0 && !keepers.isRecruiting(network)) return false;
      if (isOverdue) {
        for (const keeper of open)
          if (outcomes.has(keeper)) known.slowFetcher = keeper;
          else this.#noteLate(network, keeper);
        return false;
      }
      timer ??= life.after(Math.max(0, endsAt - clock.now()), () => {
        timer = life.after(this.#distanceMs(network), () => {
          // After a stall of this process, the answer may be waiting in the socket.
          timer = clock.afterPendingInput(() => {
            isOverdue = true;
            confirmations.reconsider(network);
          });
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

  /** What a distant keeper gets on top of `KEEPER_MS`. One that is still being asked is as far as any member. */
  #distanceMs(network: string): number {
    const keeper = otherHolders(this.#state, network).find((it) =>
      this.#state.attachments.isKeeper(network, it),
    );
    const trips = keeper === undefined || this.lacksCopy(network, keeper) ? ROUND_TRIPS : 1;
    return Math.min(trips * distanceMs(this.#state, keeper ?? ''), MAX_DISTANCE_MS);
  }

  #noteLate(network: string, keeper: string): void {
    const known = this.#networks.of(network);
    const lateAt = this.#state.clock.now();
    const isAgain = lateAt - (known.laggards.get(keeper)?.lateAt ?? -Infinity) < STUTTER_MS;
    const laggard = known.laggards.getOrInsert(keeper, { lateAt, caughtUpAt: 0, state: null });
    const isFollowed = laggard.state !== null;
    Object.assign(laggard, { lateAt, caughtUpAt: Infinity, state: 'late' });
    if (!isFollowed) this.#follow(network, keeper, laggard);
    if (!isAgain) return;
    known.stutterer ??= keeper;
    this.#parts.keepers.isRecruiting(network);
  }

  /** Finds out when a keeper that no flush waits for has the writes so far. */
  #follow(network: string, keeper: string, laggard: Laggard): void {
    const { attachments, clock, life } = this.#state;
    laggard.state ??= 'asked';
    let limit = life.after(KEEPER_MS + this.#distanceMs(network), () => {
      if (laggard.state === 'asked') this.#noteLate(network, keeper);
      // Other members may still reach it, so that it is never declared failed.
      limit = life.after(BEHIND_MS - KEEPER_MS, () => {
        laggard.state = 'behind';
        this.#parts.keepers.isRecruiting(network);
      });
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
        laggard.caughtUpAt = Math.min(laggard.caughtUpAt, clock.now());
        laggard.state = null;
      },
      onLeft: () => limit.cancel(),
    });
    catchUp.start();
  }
}
