/*
 * `networkdb/graphql-subscriptions`: a `PubSubEngine`. Requires the `graphql-subscriptions` package.
 */

export type { NetworkPubSubOptions } from './pubsub.ts';
export { NetworkPubSub } from './pubsub.ts';
