import type { PushPullMessage } from '../../codec/index.ts';
import { MAX_USER_STATE_BYTES } from '../../codec/index.ts';
import type { Uses } from '../member-context.ts';
import { sizeForGo } from '../go/index.ts';

/**
 * Warns before a push/pull grows too large to exchange, which would stop nodes from joining.
 *
 * Record sizes depend on the wire and are only estimated, which is enough for a warning at 60% of the limit.
 *
 * @param way - whether we sent or received the message
 * @remarks memberlist warns at the same threshold, but only for received state
 */
export function watchStateSize(
  context: Uses<'config' | 'table' | 'warn'>,
  way: 'sent' | 'received',
  message: PushPullMessage,
): void {
  const { nodes, userState } = message;
  const { config, table, warn } = context;
  // A push/pull that compares checksums sends few records. But the next join will need them all, so count the whole
  // table.
  const size = way === 'sent' ? table.size : nodes.length;
  const records = { way, size, limit: config.limits.maxMembers };
  if (isNearLimit(records)) warn.manyRecords(records);
  const state = { way, size: userState.length, limit: MAX_USER_STATE_BYTES };
  if (isNearLimit(state)) warn.largeUserState(state);
  const all = sizeForGo(config, message);
  if (all !== null && isNearLimit(all)) warn.largeStateForGo({ way, ...all });
}

function isNearLimit({ size, limit }: { size: number; limit: number }): boolean {
  return size > 0.6 * limit;
}
