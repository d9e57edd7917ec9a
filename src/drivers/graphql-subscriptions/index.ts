/**
 * A `PubSubEngine` for GraphQL subscriptions. Requires the `graphql-subscriptions` package.
 *
 * @module
 */

export type { NetworkPubSubOptions } from './pubsub.ts';
export { NetworkPubSub } from './pubsub.ts';
