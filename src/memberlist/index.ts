/*
 * The entry point for the rest of src/: the public API plus the internals that higher layers need.
 */

export * from './public.ts';

export type { Ports } from './wiring/ports.ts';
export { resolvePorts } from './wiring/ports.ts';
export { readMemberlistOptions, resolveMemberlistConfig } from './config/config.ts';
export { Listeners } from './events/events.ts';
export { Warnings } from './events/warnings.ts';
export type { Seeds, Seeker } from './exchange/join-seeds.ts';
export { parseJoinTarget, resolveJoinTarget } from './exchange/join-targets.ts';
export type { MemberSender } from './gossip/packet-sender.ts';
export { parseKeyFile } from './keys/rotation/key-file-text.ts';
export { pushPullScaleMs } from './members/formulas.ts';
export type { MemberRecord } from './members/member.ts';
export type { RecordWatcher } from './members/member-table.ts';
export { randomNodeName } from './config/node-name.ts';
export type { MemberlistConfig } from './config/config.ts';
export * as rule from './config/rule.ts';
export type * from './questions/question.ts';
export { QueryClient } from './questions/query-client.ts';
export type * from './streams/standing.ts';
export { Feed, FeedIterator, Fifo, SKIPPED } from './events/feed.ts';
