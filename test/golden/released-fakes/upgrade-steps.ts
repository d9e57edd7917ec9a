import type { Release } from '../../../testkit/released.ts';

/**
 * 1.1 lets these take more than 1.0 did. An unannotated fake's parameter has either the wider type, which a fake of 1.1
 * may assign to it, or the narrower one, which a fake of 1.0 may pass on.
 */
const WIDENED = [
  'networkdb: joinCluster',
  'networkdb: json',
  'networkdb: NetworkDB.create',
  'networkdb/etcd: etcd',
  'networkdb/kubernetes: kubernetes',
  'networkdb/memberlist: Memberlist.create',
];

/**
 * These have overloads since 1.1, so that they take more than `Parameters<>` says. Without `noImplicitAny`, TypeScript
 * infers no parameters from overloads.
 */
const OVERLOADED = [
  'networkdb: Service.call',
  'networkdb/etcd: etcd',
  'networkdb/kubernetes: kubernetes',
];

/** The uses that conflict with those of another release. Each has a step in docs/run/upgrading.md or older-releases.md. */
export const UPGRADE_STEPS: Partial<Record<Release, readonly string[]>> = {
  '1.0': [
    ...WIDENED.map((name) => `${name}, fake that passes its arguments to typed code (strict)`),
    ...OVERLOADED.map((name) => `${name}, wrapper that spreads (lax)`),
  ],
  // The generic overload that broke every fake of 1.0 also let `call` pass for a function without its required request.
  '1.1': ['value', 'bound value'].map((form) => `networkdb: Service.call, ${form} (strict)`),
};
