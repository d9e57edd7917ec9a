import type { BootstrapBlocker, ReadinessEvidence, SeedWait } from '../../../cluster/index.ts';
import type { SilentSeeds } from '../../config.ts';

/*
 * A member without a copy starts a network only once every host of its seeds has answered. A stalled deploy loses
 * nothing, whereas an empty replica that reports ready lets the deploy stop the members that have the data.
 * `limitOf()` has all exceptions to that rule.
 */

/** What decides the length of a wait, apart from its reason. */
export interface Patience {
  readonly silentSeeds: SilentSeeds | null;
  /** Whether a tables file gave the member a copy. */
  readonly hasSavedCopy: boolean;
  /** Whether the files that it has met may lack the later writes of another (`old-files.ts`). */
  readonly mayBeOld?: boolean;
  readonly dnsCacheMs: number;
}

/** A wait for an answer that is missing. `Obstacle` explains the fields. */
export interface SeedObstacle extends Readonly<Record<'text' | 'wayOut', string>> {
  readonly cause: 'seeds';
  readonly limitMs: number;
  readonly doubt: string | undefined;
}

export const RETRY_MS = 1_000;
/** A wait ends only after this many retries, at each of which the seeds are asked, however long the search has been. */
const LAST_RETRIES = 3;

/** Long enough for a network policy to learn of a new pod, or for a machine to reboot. */
const LONG_WAIT_MS = 120_000;
/** Long enough for the peers of a predecessor to call at its address. */
const LONE_WAIT_MS = 4_000;

const IGNORE =
  "to start without the cluster's tables, set silentSeeds or NETWORKDB_SILENT_SEEDS to 'ignore'";

/** The longest wait for a blocker: the tables that `cluster/join/blockers.ts` names. */
function limitOf(blocker: BootstrapBlocker, patience: Patience): number {
  const { dnsCacheMs, hasSavedCopy, silentSeeds } = patience;
  if (silentSeeds === 'ignore') return mayStemFromDnsCache(blocker) ? dnsCacheMs : 0;
  switch (blocker.kind) {
    case 'onlySelf':
      return hasSavedCopy ? 0 : Math.min(LONE_WAIT_MS, dnsCacheMs);
    case 'staleAnswer':
      return dnsCacheMs;
    case 'closedPorts':
      return LONG_WAIT_MS;
    case 'droppedHost':
      return hasSavedCopy ? 0 : blocker.waitMs;
    case 'ignoredNeighbour':
      return 0;
    case 'silentHost':
    case 'failedLookup':
      // A first start soon does without a few hosts. But one of those may have the latest file.
      return patience.mayBeOld === true && blocker.isMinority && silentSeeds !== 'wait'
        ? Math.max(LONG_WAIT_MS, dnsCacheMs)
        : limitOfSilence(patience, blocker.isMinority);
    case 'silentProcess':
      return blocker.mayHoldTables ? limitOfSilence(patience) : dnsCacheMs;
    case 'outOfReach':
      return limitOfSilence(patience);
    case 'rejected':
      return limitOfSilence(patience, hasSavedCopy && blocker.outvotedIn === 'fixedList');
  }
}

/**
 * Whether a blocker proves that a cluster has turned this member away. Otherwise a rejection counts as silence: if other
 * processes there accept the member, or if it has saved tables and most hosts of its seeds do.
 */
export function isRefusal(blocker: BootstrapBlocker, { hasSavedCopy }: Patience): boolean {
  if (blocker.kind !== 'rejected' || blocker.isDisputed) return false;
  return !hasSavedCopy || blocker.outvotedIn === null;
}

export function limitOfSilence(patience: Patience, isMinority = false): number {
  if (patience.silentSeeds === 'wait') return Infinity;
  if (isMinority) return patience.dnsCacheMs;
  return patience.hasSavedCopy ? LONG_WAIT_MS : Infinity;
}

/** Whether a member without a copy waits for a blocker without a limit, unless an option says otherwise. */
export function isUnlimited(blocker: BootstrapBlocker): boolean {
  return limitOf(blocker, { silentSeeds: null, hasSavedCopy: false, dnsCacheMs: 0 }) === Infinity;
}

/** Whether a newer answer of DNS, or of the seed, may still come. Only that holds up a member that ignores silence. */
function mayStemFromDnsCache(blocker: BootstrapBlocker): boolean {
  switch (blocker.kind) {
    case 'staleAnswer':
      return blocker.isFromDns;
    case 'silentHost':
      return !blocker.isUnrelatedToDnsCache;
    case 'failedLookup':
    case 'silentProcess':
    case 'rejected':
      return true;
    case 'onlySelf':
    case 'closedPorts':
    case 'droppedHost':
    case 'outOfReach':
    case 'ignoredNeighbour':
      return false;
  }
}

/** The wait for the blocker that holds a member longest, or for the first of several. */
export function longestSeedWait(
  blockers: readonly BootstrapBlocker[],
  patience: Patience,
): SeedObstacle | null {
  const limitMs = blockers.reduce((most, it) => Math.max(most, limitOf(it, patience)), 0);
  const longest = blockers.filter((it) => limitOf(it, patience) === limitMs);
  const isUsual = ({ kind }: BootstrapBlocker): boolean =>
    kind === 'onlySelf' ||
    (kind === 'closedPorts' && patience.silentSeeds === 'ignore') ||
    (kind === 'droppedHost' && patience.hasSavedCopy);
  const blocker = longest.find((it) => !isUsual(it)) ?? longest[0];
  if (blocker === undefined) return null;
  const isShortened = limitOf(blocker, { ...patience, silentSeeds: 'ignore' }) < limitMs;
  const doubt = [blocker, ...blockers].find((it) => !isUsual(it))?.text;
  return { ...seedObstacle(blocker, limitMs, isShortened), doubt };
}

/** @param isShortened - whether `silentSeeds: 'ignore'` would shorten the wait */
export function seedObstacle(
  { cure, text }: Pick<BootstrapBlocker, 'cure' | 'text'>,
  limitMs: number,
  isShortened = true,
): SeedObstacle {
  const length = limitMs === Infinity ? 'without a limit' : `up to ${limitMs / 1_000} s`;
  const wayOut = isShortened ? `${cure}; ${IGNORE}` : cure;
  return { cause: 'seeds', text: `${text}; it waits ${length}`, limitMs, wayOut, doubt: text };
}

/**
 * Measures a member's wait for its seeds. It counts retries and does not read the clock, because time during which the
 * process was frozen is no waiting.
 *
 * A host that the seeds list late gets the whole wait too. That adds at most `LONG_WAIT_MS`, because a pod that crashes
 * over and over at new addresses must not stop a first start for good.
 */
export class WaitedTime {
  readonly #seeds: Pick<ReadinessEvidence, 'searchedMs'>;
  #waitedMs: number;
  /** The part of the wait that has not counted, because a new host was listed after it. */
  #addedMs = 0;
  #allMs = 0;
  #limitMs = Infinity;
  /** The retries since the limit last fell. What has taken the place of a longer wait has had no time of its own. */
  #retries = 0;

  /** The time for which the node has asked its seeds before it joined the network counts too. */
  constructor(seeds: Pick<ReadinessEvidence, 'searchedMs'>) {
    this.#seeds = seeds;
    this.#waitedMs = seeds.searchedMs() ?? 0;
  }

  /** How long the wait has lasted, and the time until the seeds are asked for the last few times. */
  get progress(): SeedWait {
    const leftMs = Math.max(0, this.#limitMs - this.#waitedMs - LAST_RETRIES * RETRY_MS);
    return { waitedMs: this.#allMs, leftMs };
  }

  /**
   * Counts a retry. The time of a wait without a limit, such as an outage of DNS, does not shorten a later one.
   *
   * @param awaitsFile - whether it does all the same, because both are for the same tables file
   */
  add(limitMs: number = Infinity, awaitsFile = false): void {
    this.#retries = limitMs < this.#limitMs ? 1 : this.#retries + 1;
    this.#limitMs = limitMs;
    this.#allMs += RETRY_MS;
    if (limitMs !== Infinity || awaitsFile) this.#waitedMs += RETRY_MS;
    const earlierMs = Math.max(0, this.#waitedMs - (this.#seeds.searchedMs() ?? Infinity));
    const addedMs = Math.min(earlierMs, LONG_WAIT_MS - this.#addedMs);
    this.#addedMs += addedMs;
    this.#waitedMs -= addedMs;
  }

  restart(): void {
    this.#waitedMs = this.#addedMs = 0;
  }

  /** @param wasJustAsked - whether another network's wait has just asked the seeds for the last times */
  hasReached(limitMs: number = Infinity, wasJustAsked = false): boolean {
    if (limitMs === 0 || (wasJustAsked && this.#waitedMs >= limitMs)) return true;
    return this.#waitedMs >= limitMs && this.#limitMs <= limitMs && this.#retries >= LAST_RETRIES;
  }
}
