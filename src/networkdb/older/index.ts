/*
 * The code for Go members and earlier releases. The rest of the table layer never reads feature bits: it asks here what
 * a peer can do, and hands over the work that is done differently for it. Current members also fall back on
 * `one-way-streams.ts` and `polling.ts` if no link (a long-lived, acknowledged connection) opens between them.
 */

export * from './abilities.ts';
export { LOCAL_GO_LEVEL } from './capabilities.ts';
export { RingRelay } from './ring-relay.ts';
export { resolveCollision } from './equal-times.ts';
export { GoPacing } from './go-pacing.ts';
export { GoPeers } from './go-peers.ts';
export { LateJoiners } from './late-joiners.ts';
export { OneWayStreams } from './one-way-streams.ts';
export type { Polled } from './polling.ts';
export { Poll } from './polling.ts';
export type { Queries } from './ports.ts';
export { endsRequest, SECOND_ANSWER_MS } from './unnumbered.ts';
