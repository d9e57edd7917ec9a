/**
 * How an event arrived: gossip by packet or stream, a bulk sync, a repair after a table comparison, or
 * a push/pull. Gossip and bulk-synced table events are relayed. Repairs are relayed only if some member
 * cannot compare tables.
 */
export type EventPath = 'gossip' | 'stream' | 'bulk-sync' | 'repair' | 'push-pull';
