import type { Piece } from '../news/teller.ts';

/** Lets the layer above tell its messages to all members in place of gossiping them (`news/teller.ts`). */
export interface News {
  /** @returns false if the caller must gossip the message */
  tell(piece: Omit<Piece, 'subject' | 'waitMs'>): boolean;
  /** Whether another member has just told this message to all, so that it needs no gossip. */
  wasTold(message: Uint8Array): boolean;
}
