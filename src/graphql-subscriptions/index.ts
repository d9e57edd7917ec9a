/*
 * `networkdb/graphql-subscriptions`: a `PubSubEngine`. Requires the `graphql-subscriptions` package.
 */

export { NetworkPubSub } from './pubsub.ts';
