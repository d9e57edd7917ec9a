import type { PushPullMessage } from '../../codec/index.ts';
import { MAX_USER_STATE_BYTES } from '../../codec/index.ts';
import type { MemberContext } from '../member-context.ts';
import { NEAR_LIMIT_SHARE, warnOfFixedLimit, warnOfLimit } from '../events/warnings.ts';

/**
 * Warns before a push/pull grows too large to exchange, which would stop nodes from joining.
 *
 * Record sizes depend on the wire and are only estimated, which is enough for a warning at 60% of the limit.
 *
 * @param way - whether we sent or received the message
 * @remarks memberlist warns at the same threshold, but only for received state
 */
export function watchStateSize(
  context: MemberContext,
  way: 'sent' | 'received',
  { nodes, userState }: PushPullMessage,
): void {
  const { config } = context;
  const warnAbove = (
    size: number,
    limit: number,
    warn: (percent: number, fields: Readonly<Record<string, unknown>>) => void,
  ): void => {
    if (size <= NEAR_LIMIT_SHARE * limit) return;
    warn(Math.floor((100 * size) / limit), { way, size, limit });
  };
  // A comparison sends few records, but the next join will need them all.
  const recordCount = way === 'sent' ? context.table.size : nodes.length;
  warnAbove(recordCount, config.limits.maxMembers, (percent, fields) => {
    const text = `a ${way} push/pull is at ${percent} % of the limit`;
    warnOfLimit(context, 'limits.maxMembers', text, fields);
  });
  warnAbove(userState.length, MAX_USER_STATE_BYTES, (percent, fields) => {
    const text =
      `the list of networks that members are on (localState of a Memberlist) takes ${percent} % of the push/pull ` +
      `size limit: leave unused networks`;
    warnOfFixedLimit(context, 'user state', text, fields);
  });
  if (config.wire !== 'memberlist') return;
  let bytes = userState.length;
  for (const { name, metadata } of nodes) bytes += RECORD_BYTES + name.length + metadata.length;
  warnAbove(bytes, GO_STATE_BYTES, (percent, fields) => {
    const text =
      `member and network state takes ${percent} % of the push/pull size limit of Go nodes: shorten the ` +
      `metadata of members, or split the ring`;
    warnOfFixedLimit(context, 'push/pull', text, fields);
  });
}

/** Size of a record on the memberlist wire without its name and metadata: field names and numbers. */
const RECORD_BYTES = 60;
/** The largest push/pull that a Go node accepts. */
const GO_STATE_BYTES = 20_971_520;
