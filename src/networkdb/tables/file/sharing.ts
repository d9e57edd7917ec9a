import type { Uses } from '../../replica/context.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';

/*
 * Replicas may share one file, as workers on a host or pods on a volume do. The one with the lock saves it. That saves
 * the entries of the others too, as long as the holder of the lock is a member of every network in which they have
 * lasting entries (those with `lifetime: 'network'`).
 */

type Context = Uses<'attachments' | 'clock' | 'localName' | 'store'>;

/** How long a member needs to receive a change and to save it. */
const SAVING_MS = 2_000;
/**
 * How long the lock's holder may be outside this node's networks before that counts as a problem. Replicas that start
 * together need some time to find each other.
 */
const MEETING_MS = 4_000;

/** Tells a node without the lock whether the holder saves its entries. */
export class Sharing {
  readonly #state: Context;
  /** When each network last changed. A network is removed once the lock's holder has had time to save that change. */
  readonly #unsaved = new Map<string, number>();
  #unservedSince: number | null = null;
  /** The latest holder that was a member of our networks. */
  #saver: string | null = null;
  #isOrphaned = false;
  /**
   * Whether this node is leaving, and other members have confirmed that they hold its entries. It writes nothing
   * afterwards, and other members see to it that their own later changes are saved.
   */
  #isHandedOver = false;

  constructor(state: Context) {
    this.#state = state;
  }

  /**
   * Whether the lock's holder does not save this node's entries. That is assumed once it has been outside our networks
   * for `MEETING_MS`, because by then it is not just a replica that is starting with us.
   */
  get isUnserved(): boolean {
    return this.#state.clock.now() - (this.#unservedSince ?? Infinity) >= MEETING_MS;
  }

  /**
   * Whether the holder has gone from our networks but still has the lock, as after a crash. This node then cannot know
   * which changes the holder has saved.
   */
  get isOrphaned(): boolean {
    return this.#isOrphaned;
  }

  /** Whether every change can be taken as saved, because the holder was in our networks for long enough after it. */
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
