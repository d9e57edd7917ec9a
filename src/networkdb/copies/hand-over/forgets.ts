import type { NetworkEvent } from '../../../codec/index.ts';
import { attachmentRetentionMs } from '../../config.ts';
import type { Uses } from '../../replica/context.ts';
import { isNameHeld } from '../../replica/peers/membership.ts';
import type { ClusterGossip } from '../../replication/index.ts';
import type { ForgetParts } from './forget.ts';
import { Forget } from './forget.ts';

type Parts = ForgetParts & {
  readonly state: Uses<'countdown' | 'networkClock'>;
  readonly clusterGossip: Pick<ClusterGossip, 'announceNetwork'>;
};

/** The running hand-overs of the networks that this node has forgotten. */
export class Forgets {
  readonly #parts: Parts;
  readonly #onHandedOver: (network: string) => void;
  /** By network. A node that leaves, joins and leaves again can have several. */
  readonly #running = new Map<string, Set<Forget>>();

  /** @param onHandedOver - called when a joining member no longer waits for this node's entries of a network */
  constructor(parts: Parts, onHandedOver: (network: string) => void) {
    this.#parts = parts;
    this.#onHandedOver = onHandedOver;
  }

  /** Call this before this node forgets a network. {@link Forget} explains the arguments. */
  begin(network: string, heirs: readonly string[], isSpare: boolean): void {
    const forget = new Forget(this.#parts, network, heirs, isSpare);
    if (forget.hasEnded) return;
    const running = this.#running.getOrInsert(network, new Set()).add(forget);
    void forget.ended.then(() => {
      if (running.delete(forget) && running.size === 0) this.#running.delete(network);
      if (!this.#parts.state.life.isClosed) this.#announceEnd(network);
    });
  }

  all(): Forget[] {
    return [...this.#running.values()].flatMap((it) => [...it]);
  }

  /** Whether this node has entries of a network that a joining member may need. */
  isAwaited(network: string): boolean {
    return [...(this.#running.get(network) ?? [])].some((it) => it.isAwaited);
  }

  /** Call this when a member's leave of a network has been applied. */
  heardOfLeave({ holdsLasting, keptChecksum, network, node }: NetworkEvent): void {
    if (holdsLasting !== true && keptChecksum === undefined) return;
    for (const it of this.#running.get(network) ?? []) it.keptBy(node, keptChecksum);
  }

  /** Call this when a network's holders have changed. That is in the middle of an update. */
  changed(network: string): void {
    const { confirmations, state } = this.#parts;
    if (this.#running.has(network)) state.life.after(0, () => confirmations.reconsider(network));
  }

  /** Announces that this node no longer hands a network over, if that is news. It may have joined again since. */
  #announceEnd(network: string): void {
    const { attachments, countdown, life, membership, networkClock, options } = this.#parts.state;
    const own = attachments.own(network);
    if (own?.isHandingOver !== true || this.isAwaited(network)) return;
    own.isHandingOver = false;
    if (own.isLeaving) own.expiresAt = countdown.after(attachmentRetentionMs(options));
    // A node that leaves its cluster says so for all networks.
    if (life.hasLeft) return;
    attachments.stampOwn(own, networkClock.increment());
    if (!isNameHeld(membership))
      this.#parts.clusterGossip.announceNetwork(
        own.isLeaving ? 'leave' : 'join',
        network,
        own.time,
      );
    this.#onHandedOver(network);
  }
}
