import type { Comparison } from '../../../codec/index.ts';
import type { GossipError } from '../../../runtime/index.ts';
import { StateError, TimeoutError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { sendComparison } from '../compare/client.ts';
import type { SyncContent } from './sync-content.ts';

/*
 * An answer to a bulk sync can end without its last chunk: a connection fails, or the answer falls behind the lowest
 * rate that the request has named. The sender then sends a notice, and the requester turns to another member without
 * waiting for a timeout.
 *
 * The sender judges the rate, because it can stop between two chunks. A requester could only cancel while the next
 * chunk is on its way, and the next member would send those entries a second time.
 */

type Context = Uses<'counters' | 'life' | 'localName' | 'membership' | 'nodes'>;

/**
 * How far an answer may fall behind the lowest rate. This allows for the round trips of the first, small chunks on a
 * distant path.
 */
const MAX_LAG_MS = 1_500;

/** If a source sends fewer bytes per second than this (4 Mbit/s), another member is worth a try. */
export const MIN_RATE = 500_000;

const MAX_RATE = 0xffff_ffff;

/** Returns the check that ends an answer once it is too slow. @param minRate - in bytes per second */
export function rateCheck(peer: string, minRate: number): NonNullable<SyncContent['afterChunk']> {
  let lagMs = 0;
  return (bytes, tookMs) => {
    // The lag never falls below 0, so a fast start does not hide a later slowdown.
    lagMs = Math.max(0, lagMs + tookMs - (1_000 * bytes) / minRate);
    if (lagMs <= MAX_LAG_MS) return null;
    return tooSlow(peer, Math.min(Math.ceil((1_000 * bytes) / tookMs), MAX_RATE));
  };
}

/** The bytes per second of an answer that has ended because it was too slow. Undefined for any other outcome. */
export function slowRateOf(error: GossipError | null): number | undefined {
  return error?.fields['slowRate'] as number | undefined;
}

/**
 * Tells a requester that its answer has ended early. The notice names requests by their numbers, so requests without a
 * number just time out.
 */
export function reportUnfinished(state: Context, answer: SyncContent, error: GossipError): void {
  const { numbers: unfinished = [], peer } = answer;
  if (unfinished.length === 0 || state.life.isClosed || !state.nodes.isActive(peer)) return;
  const slowRate = slowRateOf(error) ?? 0;
  const notice = { isAnswer: true, unfinished, slowRate };
  const isPacket = sendComparison(state, peer, 'packets', notice);
  // Send the notice by stream too. A packet is quicker, but may be lost or blocked, and a new connection may well
  // succeed although the last one failed.
  if (isPacket) sendComparison(state, peer, 'stream', notice);
}

/** The error with which our requests fail when a peer says that it has given up their answer. */
export function errorOfNotice({ node: peer, slowRate }: Comparison): GossipError {
  if (slowRate !== undefined) return tooSlow(peer, slowRate);
  const text = `${peer} could not send its answer to a bulk sync`;
  return new StateError('ERR_STREAM_CLOSED', text, { peer });
}

function tooSlow(peer: string, slowRate: number): GossipError {
  const text = `a bulk sync with ${peer} carried only ${slowRate} bytes a second`;
  return new TimeoutError('ERR_TIMEOUT', text, { peer, slowRate });
}
