import type { MemberRecord } from '../members/member.ts';

/** What becomes of a piece of news that waits to be gossiped. */
export interface Outcome {
  /** Gossips it after all. */
  gossip(): void;
  /** Called instead if all members have it, or newer news has replaced it. */
  readonly done?: (() => void) | undefined;
}

/** A claim or a user message for all members. */
export interface Piece extends Outcome {
  readonly message: Uint8Array;
  /** It replaces the piece with the same key. */
  readonly key: string;
  /** The member that a claim is about. */
  readonly subject?: MemberRecord;
  /** How long it may wait for other packets. By default it leaves at the end of the turn. */
  readonly waitMs?: number;
}

/** Lets the layer above tell its messages to all members in place of gossiping them (`news/teller.ts`). */
export interface News {
  /** @returns false if the caller must gossip the message */
  tell(piece: Omit<Piece, 'subject'>): boolean;
  /** Whether a member has acknowledged the message with this key, which was told a moment ago. */
  hasHeard(member: string, key: string): boolean;
  /** Whether another member has just told this message to all, so that it needs no gossip. */
  wasTold(message: Uint8Array): boolean;
}
