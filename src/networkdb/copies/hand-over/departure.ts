import type { WriteAck } from '../../../codec/index.ts';
import { equalBytes } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isLatest, isWhole } from '../../replica/copy-state.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { isLasting, keyspacesFor } from '../../store/keyspaces.ts';
import { inTurn } from '../../replication/index.ts';
import type { Router } from '../../replication/index.ts';
import { otherMembers } from '../../replica/peers/sharing.ts';
import type { CopyContext, Reply } from './final-copy.ts';
import type { Offer } from './recipient-search.ts';
import { RecipientSearch } from './recipient-search.ts';
import type { Transfer } from './transfer.ts';
import { BACKLOG_BYTES } from './transfer.ts';

/** The shared state that a departure uses. */
export type DepartureContext = CopyContext &
  Uses<'attachments' | 'clock' | 'membership' | 'nodes' | 'replica' | 'versionVectors' | 'warn'>;

/**
 * A network's lasting entries on their way from this node to another member. `last-writes.ts` says to
 * which members, and for how long.
 */
export abstract class Departure implements Offer {
  readonly network: string;
  readonly search: RecipientSearch;
  /** Resolves when the departure has ended, for whatever reason. */
  readonly ended: Promise<void>;
  /** Called when it ends, with the member that has confirmed the entries, if one has. */
  onEnd: ((recipient: string | null) => void) | null = null;
  /** Whether the entries are a whole copy. */
  isWhole: boolean;
  /** Whether a member may have changed them since, as it may those of a tables file. */
  isOld: boolean;
  /** Set once this node leaves its cluster. */
  transfer: Transfer | null = null;
  /** Whether it was given up while no running member seemed to have its live entries. */
  isOrphaned = false;
  protected readonly state: DepartureContext;
  protected readonly router: Router;
  /** The ready members that had confirmed all lasting writes of this node when it left. */
  protected readonly informed: ReadonlySet<string>;
  /** The checksum that the entries had when a member that has gone was found to keep them in its tables file. */
  #savedAs: Uint8Array | null = null;
  #resolve: (() => void) | null = null;

  /** Call this before the store drops or hides the entries. */
  constructor(state: DepartureContext, router: Router, network: string) {
    this.state = state;
    this.router = router;
    this.network = network;
    this.search = new RecipientSearch(state, this);
    this.ended = new Promise((resolve) => (this.#resolve = resolve));
    const own = state.attachments.held(network);
    this.isWhole = isWhole(own?.copy);
    this.isOld = own !== undefined && !isLatest(own.copy);
    this.informed = new Set(
      own ? this.members().filter((it) => isInformed(state, router, network, it)) : [],
    );
  }

  abstract recipients(): readonly string[];
  abstract handTo(member: string, goesOn: (ack: WriteAck) => boolean): Promise<Reply>;
  abstract exhausted(): void;
  protected abstract checksum(): Uint8Array;
  /** Whether this node must pass on the writes of a third member, which no confirmation of its own writes covers. */
  protected abstract answersForOthers(member: string): boolean;
  /** Warns that no member has confirmed the entries. */
  protected abstract reportLoss(): void;

  /** Whether a member seemed to have all entries when this node left, and has shown no sign of leaving or joining. */
  get hasLikelyRecipient(): boolean {
    const { attachments } = this.state;
    return this.recipients().some(
      (it) =>
        this.informed.has(it) &&
        !this.search.hasRefused(it) &&
        attachments.isReady(this.network, it),
    );
  }

  protected get isSavedElsewhere(): boolean {
    return this.#savedAs !== null && equalBytes(this.#savedAs, this.checksum());
  }

  get hasEnded(): boolean {
    return this.#resolve === null;
  }

  get isBackedUp(): boolean {
    return this.router.outboxes.links.backlogBytes > BACKLOG_BYTES;
  }

  isReachable(member: string): boolean {
    const { outboxes } = this.router;
    const isPassedOver = outboxes.find(this.network, member)?.isPassedOver === true;
    return outboxes.links.isUsable(member) && !isPassedOver;
  }

  held(member: string): void {
    this.end(member);
  }

  /**
   * Call this when a member has left too, but keeps the entries in its tables file.
   *
   * @param checksum - that of its entries, if it has sent one
   */
  copyKept(member: string, checksum: Uint8Array | null): void {
    const own = this.checksum();
    const isConfirmed = this.informed.has(member) && !this.answersForOthers(member);
    if (isConfirmed || (checksum !== null && equalBytes(checksum, own))) this.#savedAs = own;
  }

  /** Ends the departure, and warns unless the entries seem to live on. */
  giveUp(): void {
    if (this.#resolve === null) return;
    this.isOrphaned = !this.hasLikelyRecipient && this.state.replica.liveLasting(this.network) > 0;
    if (!this.isSavedElsewhere && !this.hasLikelyRecipient) this.reportLoss();
    this.end();
  }

  /** Ends the departure without a warning. */
  end(recipient: string | null = null): void {
    if (this.#resolve === null) return;
    this.#resolve();
    this.#resolve = null;
    this.search.stop();
    this.onEnd?.(recipient);
  }

  /** The other members of the network that can hold lasting entries, the ready ones first. */
  protected members(): string[] {
    const { attachments, localName } = this.state;
    const members = otherMembers(this.state, this.network).filter((it) =>
      isCurrent(this.state, it),
    );
    const rank = (member: string): number => Number(!attachments.isReady(this.network, member));
    return inTurn(localName, members).sort((a, b) => rank(a) - rank(b));
  }
}

/** Whether a ready member has confirmed all lasting writes of this node, as in a flush, or there are none. */
export function isInformed(
  { attachments, localName, store }: Uses<'attachments' | 'localName' | 'store'>,
  router: Router,
  network: string,
  member: string,
): boolean {
  if (!attachments.isReady(network, member)) return false;
  const upTo = router.numbers.latest(network);
  const hasWritten = keyspacesFor(network, 'network').some(
    (keyspace) => store.findGroup(keyspace, localName) !== undefined,
  );
  if (upTo === 0 || !hasWritten) return true;
  const outbox = router.outboxes.find(network, member);
  if (outbox === undefined) return false;
  const { lanes, progress } = outbox;
  return (
    !progress.isGap(progress.lastGap(upTo)) &&
    (progress.reconciliations.get('')?.waiting ?? null) === null &&
    ![...lanes.values()].some((lane) => isLasting(lane.kind.keyspace) && lane.needsBarrier)
  );
}
