/*
 * The entry point for the rest of src/: the public API plus the internals that higher layers need.
 */

export * from './public.ts';
export type { MemberInternals } from './internals.ts';
export type { ListOrigin, Seeds, Seeker } from './join/seed-source.ts';
export { originOf, withOrigin } from './join/seed-source.ts';
export { seedMistake } from './join/seed-mistakes.ts';
export {
  hasPort,
  parseJoinTarget,
  resolveJoinTarget,
  withFallbackResolver,
} from './join/join-targets.ts';
export { parseKeyFile } from './keys/key-file-text.ts';
export { keyStatePath, shownKeyPath, withoutKeyPath } from './keys/key-path.ts';
export type { ListedNode } from './queries/member-list.ts';
export { listedNode } from './queries/member-list.ts';
export type { MemberQueries } from './query-client.ts';
export { QueryClient } from './query-client.ts';
export type * from './queries/lines.ts';
export { SeedFollower } from './seed-follower.ts';
export type { BlockerOf, BootstrapBlocker } from './join/blockers.ts';
export type { ReadinessEvidence } from './join/readiness-evidence.ts';
export type { SeedWait } from './join/seed-pauses.ts';
