import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';
import { isReady } from '../../replica/copy-state.ts';
import { distanceMs } from '../../replica/peers/distance.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { APART, apart, furthest } from '../../replica/peers/machines.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import type { KeeperHooks, Need } from '../keeper-hooks.ts';
import type { Router } from '../spread/router.ts';
import type { BulkSync } from '../sync/bulk-sync.ts';
import type { Confirmation, Confirmations } from './confirmations.ts';
import type { Silences } from './silences.ts';
import { KEEPER_MS } from './silences.ts';

/*
 * A flush of lasting writes waits until a second host has them. It waits for a holder for as long as that one answers and
 * gets further. Otherwise it passes that one over, and has another host asked. If none is left, it ends with a warning.
 *
 * A keeper may belong to another service, whose sickness must delay only itself. So no flush waits for one that is passed
 * over: a silent one until it answers again (`silences.ts`), and one that is stuck until it has caught up. And once a
 * second host has the writes, the other keepers get only half a second.
 */

type Context = Uses<
  'attachments' | 'clock' | 'life' | 'localName' | 'membership' | 'networks' | 'nodes' | 'store'
>;

interface Parts {
  readonly bulkSync: Pick<BulkSync, 'chunkSentAt' | 'isMoving'>;
  readonly confirmations: Confirmations;
  readonly keepers: Pick<KeeperHooks, 'recruitFor' | 'warnOfOneCopy'>;
  readonly router: Pick<Router, 'numbers' | 'outboxes'>;
  readonly silences: Silences;
}

/** A member that answers is stuck once it has got no further for this long, as behind a firewall that blocks TCP. */
const STUCK_MS = 5_000;
/** The round trips in which a new keeper is dialled and asked, fetches its copy, and says so. */
const ROUND_TRIPS = 10;
/** How soon a keeper that was about to go is asked again. */
const RETRY_MS = 1_000;

/** How long a member that answers may take without getting further. */
export function stuckMs(state: Uses<'membership'>, member: string): number {
  return STUCK_MS + ROUND_TRIPS * distanceMs(state, member);
}

/** What a flush is about. */
export interface KeeperTask {
  readonly network: string;
  /** Undefined for all. */
  readonly tables: readonly string[] | undefined;
  /** Whether the caller has chosen to go on without a member. */
  readonly isSkipped: (name: string) => boolean;
}

/** The part that keepers play in one flush. */
export interface KeeperWait {
  /** Whether the flush has lasting writes. If not, it neither asks nor counts a keeper. */
  readonly involvesKeepers: boolean;
  /** Call this once the flush has taken longer than most. Until then it needs no timer. */
  slow(): void;
  /**
   * Call this when the flush waits for no member.
   *
   * @param holders - those that have the writes
   * @param lacksFile - whether the flush would fail because no holder has a tables file
   * @returns whether it must still wait
   */
  holdsUp(
    outcomes: Confirmation['outcomes'],
    holders: readonly string[],
    lacksFile: boolean,
  ): boolean;
  /** Whether a holder has held the flush up at the last call. */
  awaits(holder: string): boolean;
  /** Call this when the flush has succeeded. */
  resolved(holders: readonly string[]): void;
}

const WITHOUT_KEEPERS: KeeperWait = {
  involvesKeepers: false,
  slow: () => undefined,
  holdsUp: () => false,
  awaits: () => false,
  resolved: () => undefined,
};

/** A holder that a flush has had to wait for, and that has not caught up yet. */
interface Lag {
  /** `late` after half a second. */
  stage: 'new' | 'late' | 'stuck';
}

interface Lags {
  /** The number of the latest write that a flush of all tables has covered. */
  flushedUpTo: number;
  readonly byHolder: Map<string, Lag>;
}

/** Decides how long flushes wait for keepers. */
export class KeeperWaits {
  readonly #state: Context;
  readonly #parts: Parts;
  readonly #networks: PerNetwork<Lags>;

  constructor(state: Context, parts: Parts) {
    this.#state = state;
    this.#parts = parts;
    this.#networks = state.networks.untilLeave<Lags>(() => ({
      flushedUpTo: 0,
      byHolder: new Map(),
    }));
  }

  /** Whether a holder lacks flushed writes and is silent or stuck, so that it counts as no copy. */
  isPassedOver(network: string, holder: string): boolean {
    const lag = this.#networks.get(network)?.byHolder.get(holder);
    return lag !== undefined && (lag.stage === 'stuck' || this.#parts.silences.isSilent(holder));
  }

  /** Whether a keeper is still fetching what this node could give it. It may have a flush's writes, but serves no join. */
  lacksCopy(network: string, keeper: string): boolean {
    const { attachments } = this.#state;
    return !attachments.isReady(network, keeper) && isReady(attachments.copyOf(network));
  }

  /** Call this when a flush begins. */
  begin({ isSkipped, network, tables }: KeeperTask): KeeperWait {
    const { attachments, localName, store } = this.#state;
    const { keepers, router } = this.#parts;
    const lastingUpTo = router.numbers.latestLasting(network);
    if (lastingUpTo === 0) return WITHOUT_KEEPERS;
    const known = this.#networks.of(network);
    const isLasting = (table: string): boolean =>
      keyspacesFor(network, 'network').some((it) => store.hasTable(it, table));
    const isFlushed =
      lastingUpTo <= known.flushedUpTo && lastingUpTo < router.numbers.latest(network);
    if (tables === undefined ? isFlushed : !tables.some(isLasting)) return WITHOUT_KEEPERS;
    let isSlow = false;
    let awaited: readonly string[] = [];
    const holdsUp: KeeperWait['holdsUp'] = (outcomes, holders, lacksFile) => {
      const reach = Math.max(APART.process, furthest(this.#state, holders));
      const need: Need | null = lacksFile ? 'file' : reach === APART.machine ? null : 'host';
      const isFurther = (it: string): boolean => apart(this.#state, localName, it) > reach;
      const isAwaited = (it: string): boolean => {
        if (this.isPassedOver(network, it)) return false;
        if (attachments.isKeeper(network, it)) {
          if (lacksFile || reach === APART.process || isFurther(it)) return !holders.includes(it);
          const isLate = known.byHolder.get(it)?.stage === 'late';
          return !isLate && !outcomes.has(it) && !this.lacksCopy(network, it);
        }
        // A majority, or a number of members, can be complete on one host.
        const isAble = isCurrent(this.#state, it) && attachments.isReady(network, it);
        return isFurther(it) && isAble && !outcomes.has(it) && !isSkipped(it);
      };
      const hasKeepers = attachments.holderCount(network) > attachments.memberCount(network);
      awaited =
        need !== null || hasKeepers ? otherHolders(this.#state, network).filter(isAwaited) : [];
      for (const it of isSlow ? awaited : []) this.#follow(network, it, known);
      return awaited.length > 0 || (need !== null && keepers.recruitFor(network, need));
    };
    const resolved = (holders: readonly string[]): void => {
      if (tables === undefined) known.flushedUpTo = Math.max(known.flushedUpTo, lastingUpTo);
      if (furthest(this.#state, holders) < APART.machine) keepers.warnOfOneCopy(network, holders);
    };
    return {
      involvesKeepers: true,
      slow: () => void (isSlow = true),
      holdsUp,
      awaits: (it) => awaited.includes(it),
      resolved,
    };
  }

  /** Watches a holder until it has the writes so far, also if flushes go on without it. */
  #follow(network: string, holder: string, known: Lags): void {
    if (known.byHolder.has(holder)) return;
    const { attachments, clock, life } = this.#state;
    const { bulkSync, confirmations, router, silences } = this.#parts;
    const lag: Lag = { stage: 'new' };
    const since = clock.now();
    let movedAt = since;
    let wasPassedOver = false;
    const isOver = (): boolean =>
      this.#networks.get(network) !== known || known.byHolder.get(holder) !== lag;
    const end = (): void => {
      catchUp.stop();
      known.byHolder.delete(holder);
      life.after(0, () => confirmations.reconsider(network));
    };
    const catchUp: Confirmation = confirmations.create({
      network,
      scope: {},
      members: () => [holder],
      onProgress: () => {
        const outcome = catchUp.outcomes.get(holder);
        const isWhole = attachments.isMember(network, holder) || !this.lacksCopy(network, holder);
        if (!attachments.isHolder(network, holder) || (outcome === 'holds' && isWhole))
          return end();
        if (outcome !== 'leaving' && !catchUp.hasExpiredAt(holder)) return;
        lag.stage = 'stuck';
        if (outcome === undefined) return;
        catchUp.stop();
        life.after(RETRY_MS, end);
      },
      onLeft: () => undefined,
    });
    known.byHolder.set(holder, lag);
    silences.watch(holder, () => {
      if (isOver()) return false;
      const { stage } = lag;
      const now = clock.now();
      if (silences.isSilent(holder) || wasPassedOver) movedAt = now;
      else if (bulkSync.isMoving(holder, since)) movedAt = Math.max(movedAt, bulkSync.chunkSentAt);
      if (!catchUp.outcomes.has(holder))
        movedAt = Math.max(movedAt, router.outboxes.of(network, holder).movedAt(since));
      if (now - movedAt >= stuckMs(this.#state, holder)) lag.stage = 'stuck';
      else if (stage === 'new' && now - since >= KEEPER_MS + distanceMs(this.#state, holder))
        lag.stage = 'late';
      const isPassedOver = this.isPassedOver(network, holder);
      if (lag.stage !== stage || isPassedOver !== wasPassedOver) confirmations.reconsider(network);
      wasPassedOver = isPassedOver;
      return lag.stage !== 'stuck';
    });
    catchUp.start();
    if (silences.isSilent(holder)) life.after(0, () => confirmations.reconsider(network));
  }
}
