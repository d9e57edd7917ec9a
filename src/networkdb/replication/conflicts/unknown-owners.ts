import type { KeptTableEvent } from '../../../codec/index.ts';
import { NO_HISTORY } from '../../../codec/index.ts';
import { MAX_RESIDUAL_MS } from '../../config.ts';
import { neverRewrites } from '../../go/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { EntryLocation, EntryVersion, StoredEntry } from '../../store/entry.ts';
import { compareVersions } from '../../store/entry.ts';
import { networkOf } from '../../store/keyspaces.ts';
import type { Reassertions } from './reassertions.ts';

/*
 * Handles a live write that loses to a failed owner's hidden entry. Members that knew the failed owner
 * keep its entry and ignore older writes. A new member that never knew it cannot store that entry, and
 * may write the same key at a low Lamport time. No other member would see that write until the hidden
 * entry expires. Peers cannot just accept it, because a long-replaced write looks the same. Only the
 * writer can fix this, by rewriting:
 *
 *   a member that ignores the write   sends the hidden entry back when it compares tables
 *   the writer                        accepts the entry if it knows the owner, and otherwise rewrites
 *                                     once the owner counts as gone
 *   a third member with the write     stores the hidden entry instead, until it expires or its owner
 *                                     joins; the writer either accepts it too or wins with the rewrite
 *
 * An owner counts as gone if two things hold. It is still unknown after the time that gossip and a periodic push/pull
 * need, and the sender of its entry considers it failed (only then does a live entry carry a TTL). An owner that is
 * merely not known yet wins as the later writer. If two nodes reject each other but share a peer, neither rewrites.
 */

type Context = Uses<
  'attachments' | 'countdown' | 'localName' | 'nodes' | 'options' | 'replica' | 'store'
>;

/** An owner that stays unknown for this long counts as gone. */
const GONE_AFTER_MS = 30_000;

/**
 * Writes whose owner has a longer name are ignored, since no membership packet could carry that name. This bounds the
 * memory used per pending key.
 */
const MAX_OWNER_LENGTH = 1_400;

/** Handles a write whose owner is not known to be on the network. */
export function handleUnknownOwner(
  state: Context,
  rewrites: Reassertions,
  write: EntryLocation & EntryVersion & Pick<KeptTableEvent, 'residualReapSeconds'>,
): void {
  const { keyspace, table, key, owner, time, isDeleted, residualReapSeconds } = write;
  const { attachments, localName, nodes } = state;
  // A live entry without a TTL means that the sender considers the owner alive, so do not rewrite. If we never learn of
  // that owner, it may not know us either. Both would then rewrite, and each rewrite would trigger another.
  if (!isDeleted && residualReapSeconds <= 0) return;
  if (owner.length > MAX_OWNER_LENGTH) return;
  const held = state.store.get(keyspace, table, key);
  if (held === undefined || !held.isLive || nodes.isActive(owner)) return;
  if (compareVersions(write, held) <= 0) return;
  // A pending rewrite does not keep the value, which never breaks a tie between different owners.
  const version = { owner, time, isDeleted, value: '', history: NO_HISTORY, serial: 0 };
  if (held.owner === localName) {
    const isNeeded = (current: StoredEntry): boolean =>
      current.owner === localName &&
      current.isLive &&
      compareVersions(version, current) > 0 &&
      !nodes.isActive(owner) &&
      attachments.peer(owner, networkOf(keyspace)) === undefined;
    rewrites.plan({ address: held, mine: held, delayMs: GONE_AFTER_MS, isNeeded });
    return;
  }
  // The stored entry is a third member's. Keep it if the incoming write's owner has left. Also keep it if its writer
  // would never rewrite it.
  if (nodes.get(owner)?.state === 'left' || neverRewrites(state, held.owner)) return;
  const residualMs = Math.min(residualReapSeconds * 1000, MAX_RESIDUAL_MS);
  if (residualMs <= state.options.reapPeriodMs) return;
  const expiresAt = state.countdown.after(residualMs);
  state.replica.write(write, { ...version, value: write.value }, expiresAt, 'remote', held);
}
