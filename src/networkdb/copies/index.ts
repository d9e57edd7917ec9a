/*
 * The door to all that answers one question: who has a whole, current copy of a network?
 *
 * `hand-over/` passes a copy on before this node gives it up, `readiness/` decides when this node has one, and `keepers/`
 * keeps a second one elsewhere. Each imports only those that are named before it. The state of this node's own copy is
 * in `replica/copy-state.ts`, because replication reads it too.
 */

export type { Transfer } from './hand-over/transfer.ts';
export { Keepers } from './keepers/keepers.ts';
export { Holdings } from './readiness/holdings.ts';
export { unjoinedNames } from './readiness/mistaken-names.ts';
export type { NetworkStanding, Standing } from './readiness/network-standing.ts';
export { Standings } from './readiness/standings.ts';
