import { NODE_RETENTION_MS } from '../../config.ts';
import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * Computes the size of a network for `members: 'majority'`, which needs more than half of that number. A member that is
 * cut off declares the others failed, and must not take itself for the majority. So a failed member still counts until
 * it returns, a new member replaces it, or `reapEntryMs` has passed.
 *
 * Only a member that arrives after the failure can replace a failed one. If earlier arrivals counted, then in a young
 * cluster, where every member is new, the smaller side of a partition would take its own members for the replacements
 * of the others. The rule also holds for a deploy that starts new members before it kills the old ones. To the new
 * members, old members that were killed look the same as old members behind a partition. Only an operator can tell the
 * two apart, and does so with `networkdb forget`.
 *
 * Nor does a new member replace a failed one if it only takes over from a member that leaves, shortly before or after.
 * Each restart on the smaller side would otherwise bring that side one step nearer to a majority. That also holds if
 * the failure falls between the leave and the arrival. A member that leaves and returns under the same name replaces
 * nobody, even if it takes longer than a restart.
 *
 * A newcomer has seen no failure. If the record of absent members says that its side was outnumbered, the network is at
 * least as large as those failed members and their witnesses. Otherwise a deploy would erase what the side knew.
 *
 * A member that fails during its join counts too. So a single replica loses its majority if a second one dies while it
 * joins.
 */

type Context = Uses<
  'attachments' | 'clock' | 'countdown' | 'networks' | 'nodes' | 'options' | 'replica'
>;

/** An arrival and a leave that are at most this far apart count as one restart. */
const RESTART_MS = 300_000;

interface Failure {
  readonly endsAt: number;
  /**
   * When a new member replaced the failed one. The record is kept, so that the failed member does not count as new if
   * it returns.
   */
  replacedAt: number | null;
}

interface Leave {
  readonly at: number;
  /** Whether a successor has arrived. */
  isReplaced: boolean;
}

/** The most leaves, and the most arrivals, that are remembered per network. The oldest are dropped first. */
const MAX_REMEMBERED = 256;

/** The recent changes to the members of a network. */
interface MemberChanges {
  /** By member, oldest first. */
  readonly failures: Map<string, Failure>;
  /** By member, oldest first. */
  readonly leaves: Map<string, Leave>;
  /** The arrival times of the members that have replaced nobody, oldest first. */
  readonly joinTimes: number[];
  /** Whether a flush on this node has relied on the count. */
  isUsed: boolean;
}

/** The size on which a node bases a majority of a network, and the failed members that prevent one. */
export type MajorityCount = Readonly<{
  /** The members on the network, this node included, plus the failed ones that still count. */
  size: number;
  /**
   * If so many failed members still count that the live ones are no majority, this names them. Otherwise it is empty.
   */
  blockers: readonly string[];
  /** Whether a flush on this node has relied on the count. */
  isUsed: boolean;
}>;

/** Counts the members of each network that this node is on, including the failed ones that nobody has replaced. */
export class QuorumSize {
  readonly #state: Context;
  readonly #changes: PerNetwork<MemberChanges>;

  constructor(state: Context) {
    this.#state = state;
    this.#changes = state.networks.untilLeave<MemberChanges>(() => ({
      failures: new Map(),
      leaves: new Map(),
      joinTimes: [],
      isUsed: false,
    }));
  }

  /** Call this while the failed member is still listed on its networks. */
  memberFailed(name: string): void {
    const { attachments, clock, options } = this.#state;
    const endsAt = clock.now() + options.reapEntryMs;
    for (const network of attachments.networksOf(name)) {
      if (!attachments.isMember(network, name)) continue;
      this.#current(network)?.failures.set(name, { endsAt, replacedAt: null });
    }
  }

  holderAdded(network: string, name: string): void {
    const changes = this.#current(network);
    if (changes === undefined || changes.failures.delete(name) || changes.leaves.delete(name))
      return;
    const now = this.#state.clock.now();
    const leave = [...changes.leaves.values()].find(
      (it) => !it.isReplaced && now - it.at <= RESTART_MS,
    );
    if (leave !== undefined) {
      leave.isReplaced = true;
      return;
    }
    const open = [...changes.failures].filter(([, { replacedAt }]) => replacedAt === null);
    // Prefer a failed member that is marked as left. That happens when a new process takes its address, and the member
    // that has just arrived is probably that process.
    const [, failure] = open.find(([failed]) => this.#hasLeft(failed)) ?? open[0] ?? [];
    if (failure !== undefined) failure.replacedAt = now;
    else if (changes.joinTimes.push(now) > MAX_REMEMBERED) changes.joinTimes.shift();
  }

  /** Call this when a live member has left the network or the cluster. */
  memberLeft(network: string, member: string): void {
    const changes = this.#current(network);
    if (changes === undefined) return;
    const now = this.#state.clock.now();
    const [, justReplaced] =
      [...changes.failures].findLast(
        ([name, { replacedAt }]) =>
          replacedAt !== null && now - replacedAt <= RESTART_MS && !this.#hasLeft(name),
      ) ?? [];
    // While a failed member still counts, an earlier arrival is not taken for the leaver's successor: in a young
    // cluster, every member has just arrived.
    const isReplaced =
      justReplaced !== undefined ||
      (this.#open(changes).length === 0 && changes.joinTimes.pop() !== undefined);
    if (justReplaced !== undefined) justReplaced.replacedAt = null;
    changes.leaves.set(member, { at: now, isReplaced });
    const [oldest = member] = changes.leaves.keys();
    if (changes.leaves.size > MAX_REMEMBERED) changes.leaves.delete(oldest);
  }

  /** The number of members on the network, this node included, plus the failed ones that still count. */
  fullSize(network: string): number {
    return this.count(network).size;
  }

  /**
   * Returns `fullSize` if it includes failed members, or else 0. Acknowledgements carry it, because a member that
   * joined later has not seen those failures.
   */
  sizeToReport(network: string): number {
    const hasSeenFailures = (this.#changes.get(network)?.failures.size ?? 0) > 0;
    if (!hasSeenFailures && this.#state.replica.failureReports.inherited().length === 0) return 0;
    const size = this.fullSize(network);
    return size > this.#state.attachments.memberCount(network) ? size : 0;
  }

  /**
   * Records that a flush has relied on the estimated size of the network. From then on, `status` and the metrics report
   * it when failed members leave the network without a majority.
   */
  noteUse(network: string): void {
    const changes = this.#current(network);
    if (changes !== undefined) changes.isUsed = true;
  }

  count(network: string): MajorityCount {
    const changes = this.#current(network);
    const open = changes === undefined ? [] : this.#open(changes);
    const present = this.#state.attachments.memberCount(network);
    const inherited = this.#inherited(network);
    const witnesses = Math.min(present, ...inherited.map((it) => it.witnesses));
    const size = Math.max(present + open.length, witnesses + inherited.length);
    return {
      size,
      blockers: size >= 2 * present ? [...open, ...inherited.map(({ name }) => name)] : [],
      isUsed: changes?.isUsed ?? false,
    };
  }

  /** Whether flushes on this node rely on the count, and failed members keep them from reaching a majority. */
  blocksFlushes(network: string): boolean {
    const { isUsed, blockers } = this.count(network);
    return isUsed && blockers.length > 0;
  }

  /** The failed members that still count. */
  #open({ failures }: MemberChanges): string[] {
    const open: string[] = [];
    for (const [name, { replacedAt }] of failures) {
      if (replacedAt === null && !this.#hasLeft(name)) open.push(name);
    }
    return open;
  }

  /** The inherited failures of a network that are younger than `reapEntryMs`. */
  #inherited(network: string): { readonly name: string; readonly witnesses: number }[] {
    const { countdown, options, replica } = this.#state;
    const isRecent = (expiresAt: number): boolean =>
      NODE_RETENTION_MS - countdown.leftMs(expiresAt) < options.reapEntryMs;
    return replica.failureReports
      .inherited()
      .filter(({ expiresAt, networks }) => networks.has(network) && isRecent(expiresAt));
  }

  #hasLeft(name: string): boolean {
    return this.#state.nodes.get(name)?.state === 'left';
  }

  /**
   * Returns a network's recent changes, after dropping the expired ones. Undefined if this node is not on the network.
   */
  #current(network: string): MemberChanges | undefined {
    const { attachments, clock, options } = this.#state;
    if (attachments.joined(network) === undefined) return undefined;
    const changes = this.#changes.of(network);
    const now = clock.now();
    for (const [name, { endsAt }] of changes.failures) {
      if (endsAt > now) break;
      changes.failures.delete(name);
    }
    for (const [name, { at }] of changes.leaves) {
      if (now - at <= Math.max(RESTART_MS, options.reapEntryMs)) break;
      changes.leaves.delete(name);
    }
    while (now - (changes.joinTimes[0] ?? now) > RESTART_MS) changes.joinTimes.shift();
    return changes;
  }
}
