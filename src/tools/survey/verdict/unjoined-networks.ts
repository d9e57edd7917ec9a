import { groupBy, named } from '../asking.ts';
import type { Survey } from '../surveyed.ts';
import { answeredOf } from '../surveyed.ts';

/** A name in `existingNetworks` under which no member has joined a network. */
export interface UnjoinedNetwork {
  readonly network: string;
  /** The members that list it. */
  readonly members: readonly string[];
  readonly problem: string;
  readonly fix: string;
}

/** Finds the listed networks without a member. They are no fault for certain, because their service may be stopped. */
export function findUnjoinedNetworks(survey: Survey): UnjoinedNetwork[] {
  const answered = answeredOf(survey);
  const joined = new Set(answered.flatMap(({ status }) => status.networks.map((on) => on.network)));
  const listings = answered.flatMap(({ name, status }) =>
    status.unjoined.flatMap((network) => (joined.has(network) ? [] : { name, network })),
  );
  return [...groupBy(listings, ({ network }) => network)].map(([network, all]) => {
    const members = all.map(({ name }) => name);
    return {
      network,
      members,
      problem: `no member has joined ${network}, which NETWORKDB_EXISTING_NETWORKS or existingNetworks lists on ${named(members)}`,
      fix: 'a wrong name protects nothing, so correct it, or use * for all networks; if its service is only stopped, leave it',
    };
  });
}
