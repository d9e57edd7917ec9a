import type { WriteAck } from '../../../../codec/index.ts';
import { encodeTableEventMessage, NO_HISTORY, WRITES_KIND } from '../../../../codec/index.ts';
import { isDraining } from '../../../ownership/candidates.ts';
import { isSuspectedHere } from '../../../replica/peers/membership.ts';
import type { EntryLocation, EntryVersion } from '../../../store/entry.ts';
import { keyspacesFor } from '../../../store/keyspaces.ts';
import { inTurn } from '../../flush/hand-over-order.ts';
import type { Router } from '../../spread/router.ts';
import type { BulkSync } from '../../sync/bulk-sync.ts';
import { sayComplete } from '../completion.ts';
import type { DepartureContext } from '../departure.ts';
import { Departure } from '../departure.ts';
import type { Reply } from '../final-copy.ts';
import { FinalCopy, lastingChecksum, lastingGroups } from '../final-copy.ts';
import { bystandersOf } from '../bystanders.ts';
import { reportLoss } from '../hand-over.ts';

/*
 * The keeper of release 2.0 has a frozen copy, hidden, until a member has confirmed it. Its attachment is a leave that
 * says that it is handing over, so a joiner waits for it.
 *
 * One that stops, or cannot reach the members, deposits the copy with a bystander (`frozen-copies.ts`).
 */

/** When a whole cluster stops, everybody refuses, and nobody should dial all the others to find that out. */
const MAX_BYSTANDERS = 6;

/** Where the kept entries have come from. */
export type KeptSince = 'leave' | 'file' | 'deposit';

/** The ways by which a keeper reaches a member. */
export interface Roads {
  readonly router: Router;
  readonly bulkSync: Pick<BulkSync, 'request'>;
}

/** The departure of entries that this node keeps until a member holds them. */
export class Keeping extends Departure {
  readonly since: KeptSince;
  /** If this node had only tombstones when it left: the clock time until which it keeps them at least. */
  deletesUntil: number | null = null;
  /** Counts the deposits here, and the deletes that were repeated. A try that began before the latest one is worthless. */
  changes = 0;
  /** The member that has made the latest deposit. */
  depositor = '';
  /** Null until this node stops. Then the members that it need not ask, and the bystanders that it has asked. */
  #stop: { readonly skipped: readonly string[]; readonly asked: Set<string> } | null = null;
  readonly #bulkSync: Roads['bulkSync'];

  constructor(state: DepartureContext, roads: Roads, network: string, since: KeptSince) {
    super(state, roads.router, network);
    this.#bulkSync = roads.bulkSync;
    this.since = since;
    this.isOld ||= since === 'file';
  }

  /**
   * From now on, asks bystanders too, and gives up when all have refused.
   *
   * @param skipped - members that are known to be leaving too
   */
  stopping(skipped: readonly string[] = []): void {
    this.#stop = { skipped, asked: new Set() };
    this.search.run();
  }

  recipients(): string[] {
    const members = this.members();
    // Tombstones alone are worth a bystander only at a stop, and if a failed member may have what they delete.
    const isWorthIt =
      this.#stop !== null && this.state.replica.failureReports.holders(this.network).length > 0;
    if (this.deletesUntil !== null && !isWorthIt) return members;
    if (this.#stop === null)
      return this.#needsDetour(members)
        ? [...members, ...this.#bystanders().slice(0, MAX_BYSTANDERS)]
        : members;
    const { asked, skipped } = this.#stop;
    const refusals = [...asked].filter((it) => this.search.hasRefused(it)).length;
    const bystanders = this.#bystanders().filter(
      (it) => refusals < MAX_BYSTANDERS || asked.has(it),
    );
    return [...members, ...bystanders].filter((it) => !skipped.includes(it));
  }

  async handTo(member: string, goesOn: (ack: WriteAck) => boolean): Promise<Reply> {
    const { changes, network, state } = this;
    if (this.awaitsRest()) return 'unknown';
    const outbox = this.router.outboxes.of(network, member);
    const copy = new FinalCopy(state, network);
    const isMember = state.attachments.isMember(network, member);
    if (!isMember) this.#stop?.asked.add(member);
    const reply = await (isMember ? copy.handTo(outbox, goesOn) : copy.deposit(outbox, goesOn));
    if (reply !== 'holds') return reply;
    if (isMember && !(await this.#searchForDeleted(member))) return 'unknown';
    if (this.changes === changes && this.isWhole) await sayComplete(state, outbox, this.isOld);
    return this.changes === changes ? reply : 'unknown';
  }

  /** Takes a lasting write that a member has sent. If this node has deleted it, the member gets a new tombstone. */
  received(member: string, write: EntryLocation & EntryVersion): void {
    const { localName: owner, store, versionVectors } = this.state;
    const { keyspace, table, key, time } = write;
    if (write.isDeleted || store.get(keyspace, table, key) !== undefined) return;
    if (versionVectors.judge(write, write) !== 'deleted') return;
    this.changes += 1;
    const tombstone = encodeTableEventMessage({
      ...{ kind: 'delete', keyspace, table, key, owner, time: time + 1 },
      ...{ value: '', residualReapSeconds: 0, history: NO_HISTORY, serial: 0 },
    });
    this.router.outboxes.of(this.network, member).ask('', WRITES_KIND.direct, tombstone, () => {});
  }

  exhausted(): void {
    if (this.#stop !== null && this.transfer?.awaitsMember !== true) this.giveUp();
  }

  /**
   * The copy lacks the deletes whose tombstones were evicted. A sync brings the member's entries to `received`, and gives
   * the member the version vectors. @returns whether it has succeeded, or was needless
   */
  async #searchForDeleted(member: string): Promise<boolean> {
    const { network, state } = this;
    if (!keyspacesFor(network, 'network').some((it) => state.versionVectors.hasEvicted(it)))
      return true;
    return new Promise((done) =>
      this.#bulkSync.request(member, [network], 'all', (error) => done(error === null)),
    );
  }

  /** A draining member comes last, because it is probably about to stop. */
  #bystanders(): string[] {
    const rank = (member: string): number => Number(isDraining(this.state, member));
    return inTurn(this.state.localName, bystandersOf(this.state, this.network)).sort(
      (a, b) => rank(a) - rank(b),
    );
  }

  /** Whether a deposit is still arriving. If it were passed on in parts, nobody could say that the copy is whole. */
  awaitsRest(): boolean {
    const { attachments, nodes } = this.state;
    if (this.isWhole || this.#stop !== null || !nodes.isActive(this.depositor)) return false;
    const isHandingOver = attachments.peer(this.depositor, this.network)?.isHandingOver === true;
    return isHandingOver || isDraining(this.state, this.depositor);
  }

  /** Whether the members run, but this node cannot reach them. A deposit is not passed on, or it could circle for good. */
  #needsDetour(members: readonly string[]): boolean {
    const isOutOfReach = (member: string): boolean =>
      !this.isReachable(member) && !isSuspectedHere(this.state.membership, member);
    return this.since !== 'deposit' && members.length > 0 && members.every(isOutOfReach);
  }

  protected answersForOthers(member: string): boolean {
    const { network, state } = this;
    return lastingGroups(state, network).some(
      ({ owner }) => owner !== member && owner !== state.localName,
    );
  }

  protected checksum(): Uint8Array {
    return lastingChecksum(this.state, this.network);
  }

  protected reportLoss(): void {
    const silent = this.members().filter((it) => !this.search.hasRefused(it));
    if (this.deletesUntil !== null || this.state.replica.liveLasting(this.network) > 0)
      reportLoss(this.state, this.network, silent);
  }
}
