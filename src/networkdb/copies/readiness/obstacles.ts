import type { BootstrapBlocker } from '../../../cluster/index.ts';
import { listed } from '../../../memberlist/index.ts';
import type { Address } from '../../../runtime/index.ts';
import { formatAddress } from '../../../runtime/index.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';
import { MAX_OTHERS } from '../../replication/index.ts';
import { noCopyWait } from './existing-network.ts';
import type { Patience } from './seed-wait.ts';
import { isRefusal, longestSeedWait } from './seed-wait.ts';
import { silentHolderWait } from './silent-holders.ts';

/*
 * Decides what keeps a joining member from being ready, in two pure functions of the evidence: what its tables lack,
 * and what its seeds leave open. The seeds are judged last, because a wait for them can time out, and so must not hide
 * one that cannot. `join-attempt.ts` gathers the evidence, and acts on the result.
 */

/** The kinds of reason why a member is still joining. `refused` is the public name for a rejected key or label. */
export type JoiningCause = 'name' | 'tables' | 'refused' | 'seeds';

/** What keeps a member from being ready. */
export type Obstacle = { readonly text: string } &
  /** Another process has its name. */
  (
    | { readonly cause: 'name' }
    /** It lacks tables that a member has, or may have. Those of any one of the `sources` would help. */
    | { readonly cause: 'tables'; readonly sources?: readonly string[]; readonly wayOut?: string }
    /** Its key or label is rejected. That shows that a cluster exists. */
    | { readonly cause: 'refused'; readonly wayOut: string }
    /** Members that it cannot reach may have the tables. Only such a wait can run out. */
    | {
        readonly cause: 'seeds';
        /** How long the member waits before it becomes ready all the same. Unset for no limit. */
        readonly limitMs?: number;
        readonly wayOut?: string;
        /** What remains open if the wait runs out. Unset if a healthy start has this wait too. */
        readonly doubt?: string | undefined;
      }
  );

/** How the operator ends the wait, if something is known to be wrong. */
export function wayOutOf(obstacle: Obstacle | null): string | undefined {
  return obstacle === null || obstacle.cause === 'name' ? undefined : obstacle.wayOut;
}

/** How long a member waits for an obstacle. */
export function limitMsOf(obstacle: Obstacle | null): number {
  return (obstacle?.cause === 'seeds' ? obstacle.limitMs : undefined) ?? Infinity;
}

/** What a joining member knows of its tables, and of the members that could send them. */
export interface TablesEvidence {
  /** The address of another process that has this member's name. */
  readonly nameHolder: Address | null;
  /** Why a revocation has shut this member out. */
  readonly shutOut: string | null;
  /** Whether the first sync has ended. */
  readonly isSynced: boolean;
  readonly hasReadyTables: boolean;
  /** The member that is being asked for its tables or, if there is none, the ready members. */
  readonly sources: readonly string[];
  /** A member that has left, and is still handing its entries over. */
  readonly handOverSender: string | undefined;
  /** A member at the address of a failed one, which has not yet said which networks it is on. */
  readonly returningMember: string | undefined;
  /** Whether there are other members, and all requests for their tables have failed. */
  readonly lacksTables: boolean;
  readonly isSyncing: boolean;
  /** The other members that have not been asked for their tables. */
  readonly unasked: readonly string[];
  readonly askedCount: number;
}

const CURRENT_KEY =
  'give it the current key, in its key file or with keyring.add(); or restart it with that key, which without a tables file loses what only shut-out members have';
const OPEN_PATH =
  'its requests fail: let it connect, or join the network on a host that reaches both';

/** Returns the first reason why a member still waits for its name, its key or tables, or null. */
export function tablesObstacle(evidence: TablesEvidence): Obstacle | null {
  const { handOverSender, nameHolder, returningMember, shutOut, sources, unasked } = evidence;
  if (nameHolder !== null)
    return { cause: 'name', text: `the process at ${formatAddress(nameHolder)} has its name` };
  if (shutOut !== null) return { cause: 'refused', text: shutOut, wayOut: CURRENT_KEY };
  if (!evidence.isSynced) return { cause: 'tables', text: 'its first sync is running' };
  if (evidence.hasReadyTables) return null;
  if (sources.length > 0)
    return { ...waitingFor(sources), ...(evidence.lacksTables && { wayOut: OPEN_PATH }) };
  if (handOverSender !== undefined) {
    const text = `${handOverSender} has left, and is still handing its entries over`;
    return { cause: 'tables', text };
  }
  if (returningMember !== undefined) {
    const text = `${returningMember} has not yet said whether it has the tables`;
    return { cause: 'tables', text };
  }
  if (evidence.lacksTables) return { cause: 'tables', text: 'no member has sent the tables' };
  if (evidence.isSyncing) return { cause: 'tables', text: 'a sync is running' };
  // Ask at most `MAX_OTHERS` members. When many start at once, each would otherwise fetch from every other. The
  // periodic comparison of tables later fetches the entries of the rest.
  return unasked.length > 0 && evidence.askedCount < MAX_OTHERS ? waitingFor(unasked) : null;
}

/** What a member that has been given no copy knows of a cluster that it may not have found. */
export interface SeedsEvidence extends Patience {
  readonly blockers: readonly BootstrapBlocker[];
  /** Whether `existingNetworks` forbids a start, because this member has no whole copy. */
  readonly needsCopy: boolean;
  /** Whether the call of `joinNetwork()` has forbidden it. */
  readonly isCalledExisting: boolean;
  /** The failed members that held lasting entries of the network, and may still run. */
  readonly silentHolders: readonly FailedHolder[];
}

/** Returns the first reason why a member that has nobody left to ask must not start the network yet, or null. */
export function seedsObstacle(evidence: SeedsEvidence): Obstacle | null {
  const { blockers, silentHolders } = evidence;
  const refusal = refusalObstacle(blockers, evidence);
  if (refusal !== null) return refusal;
  const seedWait = longestSeedWait(blockers, evidence);
  // A silent holder is the better news: its restart is all that is needed.
  if (evidence.needsCopy && silentHolders.length > 0) {
    const { text, wayOut } = silentHolderWait(silentHolders);
    const noCopy = noCopyWait(seedWait?.doubt, evidence.isCalledExisting);
    return {
      cause: 'seeds',
      text: `${noCopy.text}, and ${text}`,
      wayOut: `${wayOut}, and then import your backup`,
    };
  }
  if (evidence.needsCopy)
    return { cause: 'seeds', ...noCopyWait(seedWait?.doubt, evidence.isCalledExisting) };
  if (silentHolders.length === 0) return seedWait;
  const { text, wayOut } = silentHolderWait(silentHolders);
  if (seedWait?.limitMs !== Infinity) return { cause: 'seeds', text, wayOut };
  // The operator must end both waits.
  const both = { text: `${seedWait.doubt}, and ${text}`, wayOut: `${wayOut}; ${seedWait.wayOut}` };
  return { ...seedWait, ...both };
}

/** The first rejection that shows a cluster which has turned this member away, or null. */
export function refusalObstacle(
  blockers: readonly BootstrapBlocker[],
  patience: Patience,
): Obstacle | null {
  const refusal = blockers.find((it) => isRefusal(it, patience));
  return refusal === undefined
    ? null
    : { cause: 'refused', text: refusal.text, wayOut: refusal.cure };
}

function waitingFor(sources: readonly string[]): Obstacle & { cause: 'tables' } {
  return { cause: 'tables', text: `it waits for tables from ${listed(sources)}`, sources };
}
