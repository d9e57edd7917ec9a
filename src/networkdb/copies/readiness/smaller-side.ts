import type { BootstrapBlocker } from '../../../cluster/index.ts';
import { listed } from '../../../memberlist/index.ts';
import type { Uses } from '../../replica/context.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import type { Obstacle } from './obstacles.ts';
import type { Patience } from './seed-wait.ts';
import { limitOfSilence, seedObstacle } from './seed-wait.ts';

/*
 * A copy from the smaller side of a partition may be old. If a new member reported ready there, a rolling deploy would
 * go on, and would stop the members that have the latest writes. So it waits while more hosts are silent than ready.
 * When they answer again, it fetches the tables of their members, ready or not, because any of them may be the only
 * one left with a write.
 *
 * If both sides are equally large, the deploy does go on, and writes that only the other side has are lost with
 * `WARN_LASTING_LOST`.
 */

type Context = Uses<'attachments' | 'membership' | 'nodes' | 'replica' | 'store'>;

/** What a joining member knows of the other members. */
export interface Company {
  readonly others: readonly string[];
  /** The members that have not yet said whether they are on the network. */
  readonly unknown: readonly string[];
  /** Whether this member is ready on another network, and so has been on the larger side. */
  readonly isServing: boolean;
}

/** The members of a side have shared their writes, so a few of a large one are enough. */
const MAX_FETCHES = 8;
/** The wait on a network without lasting entries. It is not 0, because the other side may have written the first. */
const EMPTY_WAIT_MS = 300_000;
const MAX_HOSTS = 4_096;
const WAITS_FOR_OTHER_SIDE = 'it waits for the tables of the other side of a partition';

/** More silent hosts than ready ones. */
export interface OtherSide {
  readonly hosts: ReadonlySet<string>;
  readonly text: string;
  /** The blocker that says most about their silence. */
  readonly cause: BootstrapBlocker;
}

/**
 * The silent hosts if they outnumber the ready ones, or null.
 *
 * @param readyHosts - the hosts of the ready members that this node lists. It may list some that it cannot reach
 * @param failedHosts - the hosts on which members of the network have failed. None of them is a mere second address
 */
export function outnumbering(
  blockers: readonly BootstrapBlocker[],
  readyHosts: readonly string[],
  failedHosts: ReadonlySet<string>,
): OtherSide | null {
  const silent = blockers
    .filter((it) => it.kind === 'silentHost')
    .filter(({ host, mayBeTwin }) => !mayBeTwin || failedHosts.has(host))
    // A crash loop outdates the answers of the healthy members faster than they are renewed.
    .filter(({ contact, host }) => contact !== 'outdated' || !readyHosts.includes(host));
  // A member that has missed a revocation counts the others as failed, and is the only one to admit the revoked key.
  const rejections = blockers
    .filter((it) => it.kind === 'rejected')
    .filter(({ by, host }) => by === 'seed' && failedHosts.has(host) && !readyHosts.includes(host));
  const hosts = new Set([...silent, ...rejections].map(({ host }) => host));
  // Without any lookup, the failed members are all that this node knows of the other side.
  const outage = blockers.find(({ kind }) => kind === 'failedLookup');
  for (const host of outage ? failedHosts : []) if (!readyHosts.includes(host)) hosts.add(host);
  const inReach = new Set(readyHosts.filter((host) => !hosts.has(host)));
  const detail = outage ?? rejections[0];
  const cause = detail ?? silent[0];
  // At least one host counts as ready: that of the member which sent the tables, even if it has left since.
  if (cause === undefined || hosts.size <= Math.max(1, inReach.size)) return null;
  const doubt = `more seeds are silent (${listed([...hosts])}) than ready, so this may be the smaller side of a partition`;
  return { hosts, text: detail ? `${doubt}, and ${detail.text}` : doubt, cause };
}

/** Keeps a member that has got a copy from becoming ready with one that may be old. One instance serves one wait. */
export class SmallerSide {
  readonly #state: Context;
  readonly #network: string;
  /** The hosts that were silent while this node waited on the smaller side. */
  readonly #cutOff = new Set<string>();
  /** The members that were failed meanwhile. They can return before the first retry has noted their hosts. */
  #failed: readonly string[] = [];
  /** Those of either kind that have sent their tables since. */
  readonly #fetched = new Set<string>();

  constructor(state: Context, network: string) {
    this.#state = state;
    this.#network = network;
  }

  obstacle(company: Company, patience: Patience): Obstacle | null {
    const otherSide = this.#otherSide(company);
    if (otherSide !== null) return this.#waitFor(otherSide, patience);
    if (this.#fetched.size >= MAX_FETCHES) return null;
    const isAwaited = (it: string): boolean => this.#wasCutOff(it) && !this.#fetched.has(it);
    const [text, sources] = [WAITS_FOR_OTHER_SIDE, company.others.filter(isAwaited)];
    if (sources.length > 0) return { cause: 'tables', text, sources };
    if (company.unknown.some(isAwaited)) return { cause: 'tables', text };
    if (this.#cutOff.size === 0 || this.#fetched.size > 0) return null;
    // Those hosts have gone, or have answered a moment before their members count as alive again.
    return { cause: 'seeds', text, limitMs: 1 };
  }

  /** Call at each retry. A host that is silent for less than that has only not been asked yet. */
  noteSilentHosts(company: Company): void {
    const hosts = this.#otherSide(company)?.hosts;
    if (hosts === undefined) return;
    this.#fetched.clear();
    for (const host of hosts) if (this.#cutOff.size < MAX_HOSTS) this.#cutOff.add(host);
  }

  /** Call whenever the wait is reviewed. */
  noteFailed(company: () => Company): void {
    const failed = this.#state.replica.failureReports.names(this.#network);
    if (failed.length > this.#failed.length && this.#otherSide(company()) !== null)
      this.#failed = failed;
  }

  gotTables(member: string): void {
    if (this.#wasCutOff(member)) this.#fetched.add(member);
  }

  #waitFor({ cause, text }: OtherSide, patience: Patience): Obstacle {
    // A host that rejects this node is not gone, and has the cluster's current key.
    if (cause.kind === 'rejected')
      return seedObstacle({ ...cause, text }, limitOfSilence(patience));
    const limitMs = limitOfSilence(patience, 'isMinority' in cause && cause.isMinority);
    const isLimited = patience.silentSeeds !== 'wait' && !this.#knowsLastingEntries();
    const failed = this.#state.replica.failureReports.names(this.#network);
    const forget = `; or, if those members are gone for good, run networkdb forget for each of ${listed(failed)}`;
    const cure = cause.cure + (failed.length > 0 ? forget : '');
    return seedObstacle({ text, cure }, isLimited ? Math.min(limitMs, EMPTY_WAIT_MS) : limitMs);
  }

  /** Whether this node has a lasting entry of the network or its tombstone, or knows a failed member that held one. */
  #knowsLastingEntries(): boolean {
    const { replica, store } = this.#state;
    if (store.sizeOf(keyspacesFor(this.#network, 'network')) > 0) return true;
    return replica.failureReports.holders(this.#network).length > 0;
  }

  #otherSide({ isServing, others }: Company): OtherSide | null {
    const { attachments, membership, replica } = this.#state;
    const failedOn = (network?: string): Set<string> =>
      new Set(replica.failureReports.addresses(network).map(({ host }) => host));
    const [failedHosts, goneHosts] = [failedOn(this.#network), failedOn()];
    for (const { address } of replica.failureReports.leavers()) goneHosts.add(address.host);
    const hosts = new Set([...failedHosts, ...others.map((it) => this.#hostOf(it))]);
    // A host that has run only members of other networks, or whose members have left, holds no writes of this one. Nor
    // is this node's own host behind a partition.
    const counts = (host: string): boolean =>
      host !== membership.identity.address().host &&
      (hosts.has(host) || !(isServing || goneHosts.has(host)));
    const blockers = membership.readiness
      .bootstrapBlockers()
      .filter((it) => (it.kind !== 'silentHost' && it.kind !== 'rejected') || counts(it.host));
    const ready = others.filter((it) => attachments.isReady(this.#network, it));
    const readyHosts = ready.map((it) => this.#hostOf(it));
    return outnumbering(blockers, readyHosts, failedHosts);
  }

  #wasCutOff(member: string): boolean {
    return this.#failed.includes(member) || this.#cutOff.has(this.#hostOf(member));
  }

  #hostOf(member: string): string {
    return this.#state.nodes.get(member)?.address.host ?? '';
  }
}
