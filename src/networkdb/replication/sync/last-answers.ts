import type { BulkSync as BulkSyncMessage } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isWhole } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';

/*
 * A member that stops still answers requests, but its leave travels in a packet and can overtake the answer. The request
 * then fails at once, so that no join waits for a member that may be gone. Its number is kept here: if the member was
 * the last one with the tables, its answer is the only copy that this node will get.
 */

type Context = Uses<'attachments' | 'life' | 'options'>;

/** The answers that may still come from members that have left. */
export class LastAnswers {
  /** Called when one has brought a ready member's tables. */
  onCopy: ((network: string) => void) | null = null;
  readonly #state: Context;
  readonly #awaited = new Set<{ peer: string; number: number; joins: readonly OwnAttachment[] }>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** This node's attachments to those networks of which it lacks a copy, and on which the peer is ready. */
  copiesFrom(peer: string, networks: readonly string[]): OwnAttachment[] {
    const { attachments } = this.#state;
    return networks
      .flatMap((network) => attachments.held(network) ?? [])
      .filter(({ copy, network }) => !isWhole(copy) && attachments.isReady(network, peer));
  }

  /** @param joins - what {@link copiesFrom} returned when the request was sent */
  expect(peer: string, number: number, joins: readonly OwnAttachment[]): void {
    if (joins.length === 0) return;
    const request = { peer, number, joins };
    this.#awaited.add(request);
    this.#state.life.after(this.#state.options.bulkSyncTimeoutMs, () =>
      this.#awaited.delete(request),
    );
  }

  /** Call when a chunk from a peer was dropped, so that its answer has a gap. */
  dropped(peer: string): void {
    for (const request of this.#awaited) if (request.peer === peer) this.#awaited.delete(request);
  }

  /** Takes each message that has been applied. An answer names only the networks that its sender was still on. */
  applied({ isRequest, networks, node, numbers = [] }: BulkSyncMessage): void {
    for (const request of isRequest ? [] : this.#awaited) {
      if (request.peer !== node || !numbers.includes(request.number)) continue;
      this.#awaited.delete(request);
      for (const { isLeaving, network } of request.joins)
        if (!isLeaving && networks.includes(network)) this.onCopy?.(network);
    }
  }
}
