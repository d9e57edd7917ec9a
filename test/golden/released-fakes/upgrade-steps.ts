import type { Release } from '../../../testkit/released.ts';

/**
 * The uses that no type can serve in two releases. Each has a step in docs/run/upgrading.md.
 *
 * 1.1 lets these functions take more than 1.0 did. An unannotated fake's parameter has either the wider type, which a fake of
 * 1.1 may assign to it, or the narrower one, which a fake of 1.0 may pass on.
 */
export const UPGRADE_STEPS: Partial<Record<Release, readonly string[]>> = {
  '1.0': [
    'networkdb: joinCluster',
    'networkdb: json',
    'networkdb: NetworkDB.create',
    'networkdb/etcd: etcd',
    'networkdb/kubernetes: kubernetes',
    'networkdb/memberlist: Memberlist.create',
  ].map((name) => `${name}, fake that passes its arguments to typed code`),
};
