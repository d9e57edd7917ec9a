import type { Uses } from '../../replica/context.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';

/*
 * Replicas may share one file, as workers on a host or pods on a volume do. The one with the lock saves it. That
 * serves the others too, as long as it is a member of every network in which they have lasting entries.
 */

type Context = Uses<'attachments' | 'clock' | 'localName' | 'store'>;

/** How long a member needs to receive a change and to save it. */
const SAVING_MS = 2_000;
/** A node that has just started gets this long to meet the holder of the lock. */
const MEETING_MS = 4_000;

/** Tells a node without the lock whether the holder saves its entries. */
export class Sharing {
  readonly #state: Context;
  /** When each network last changed, until the holder has had time to save that. */
  readonly #unsaved = new Map<string, number>();
  #unservedSince: number | null = null;
  /** The latest holder that was a member of our networks. */
  #saver: string | null = null;
  #isOrphaned = false;
  /**
   * Whether this node's leave has handed its entries over. It writes nothing afterwards, and other members see to it
   * that their own later changes are saved.
   */
  #isHandedOver = false;

  constructor(state: Context) {
    this.#state = state;
  }

  /** Whether the lock's holder has been outside our networks for too long to be a replica that is starting with us. */
  get isUnserved(): boolean {
    return this.#state.clock.now() - (this.#unservedSince ?? Infinity) >= MEETING_MS;
  }

  /** Whether the holder has gone from our networks, but its lock has not. Nobody knows what it saved last. */
  get isOrphaned(): boolean {
    return this.#isOrphaned;
  }

  /** Whether the holder was there to save every change. */
  get isSaved(): boolean {
    return !this.#isOrphaned && this.#unsaved.size === 0;
  }

  changed(network: string): void {
    if (!this.#isHandedOver) this.#unsaved.set(network, this.#state.clock.now());
  }

  /**
   * Notes who has the lock.
   *
   * @param holder - null if the lock does not tell
   * @param isHandedOver - whether the members have just confirmed that they hold our entries
   */
  found(holder: string | null, isHandedOver: boolean): void {
    const now = this.#state.clock.now();
    if (holder === null || !this.#serves(holder)) {
      this.#unservedSince ??= now;
      this.#isOrphaned = holder !== null && holder === this.#saver;
      return;
    }
    const { attachments } = this.#state;
    if (attachments.joinedNetworks().some((one) => attachments.isParticipant(one, holder)))
      this.#saver = holder;
    this.#isOrphaned = false;
    this.#unservedSince = null;
    this.#isHandedOver ||= isHandedOver;
    for (const [network, changedAt] of this.#unsaved) {
      if (isHandedOver || now - changedAt >= SAVING_MS) this.#unsaved.delete(network);
    }
  }

  /** Notes that this node has the lock. */
  taken(): void {
    this.#isOrphaned = false;
    this.#unservedSince = null;
    this.#unsaved.clear();
  }

  #serves(holder: string): boolean {
    const { attachments, localName, store } = this.#state;
    const kept = attachments
      .joinedNetworks()
      .filter((one) => store.sizeOf(keyspacesFor(one, 'network')) > 0);
    const isOn = (network: string): boolean => attachments.isParticipant(network, holder);
    return holder !== localName && kept.every(isOn) && [...this.#unsaved.keys()].every(isOn);
  }
}
