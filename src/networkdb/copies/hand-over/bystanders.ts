import type { Uses } from '../../replica/context.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';

/**
 * The members of the cluster that are not on a network and could keep its entries, in name order. On a laptop, those of
 * other projects are left out: the entries would end up in their tables files.
 */
export function bystandersOf(
  state: Uses<'attachments' | 'localName' | 'membership' | 'nodes'>,
  network: string,
): string[] {
  const { attachments, localName, membership, nodes } = state;
  const isAmongStrangers = membership.readiness.isAmongStrangers();
  const isRelated = (member: string): boolean =>
    !isAmongStrangers ||
    attachments.networksOf(member).some((it) => attachments.own(it) !== undefined);
  return nodes
    .names('active')
    .filter((it) => it !== localName && isCurrent(state, it) && !attachments.isMember(network, it))
    .filter(isRelated);
}
