export { NetworkPubSub } from 'networkdb/graphql-subscriptions';
