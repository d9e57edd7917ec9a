import type { Address } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { Joining, SeedDoubt } from '../delegates/bearings.ts';
import type { Uses } from '../member-context.ts';
import type { Neighbours } from './neighbours.ts';
import type { Rejoin } from './rejoin.ts';
import type { SeedSurvey } from './seed-survey.ts';

/*
 * Which of the silences and refusals so far count for a network. With seeds, all do. Without, those of strangers do not.
 */

type Context = Uses<'table'> & {
  readonly neighbours: Neighbours;
  readonly rejoin: Pick<Rejoin, 'guesses'>;
  readonly seeds: SeedSurvey;
};

/** See `Bearings.seedDoubts`. */
export function seedDoubts(context: Context, joining?: Joining): SeedDoubt[] {
  const { neighbours, rejoin, seeds } = context;
  const isChoosy = joining !== undefined && neighbours.isChoosy;
  // A member that is ready on another network has asked the same seeds. But it may have passed this service's replicas.
  const isOwnService = isChoosy && neighbours.hasName(joining.network);
  if (joining?.knowsReadyMember === true && !isOwnService) return [];
  const guesses = rejoin.guesses();
  if (!isChoosy) return seeds.doubts(guesses);
  const savedPeers = guesses.savedPeers.filter((it) => neighbours.kinshipOf(it) !== 'stranger');
  // Gossip from a third service can make a replica a member without saying which networks it is on. Its own answer does.
  const addresses = [...guesses.localPorts, ...(isOwnService ? neighbours.awaited : [])];
  return [
    ...seeds.doubts({ savedPeers, localPorts: [] }),
    ...addresses.flatMap((it) => doubtAbout(context, it, joining) ?? []),
  ];
}

/** See `Bearings.awaitedNeighbour`. */
export function awaitedNeighbour(context: Context, network: string): string | null {
  const { neighbours, seeds } = context;
  // The warning advises to end the process, so it must not name one that only has to answer once more.
  for (const address of neighbours.awaited.filter((it) => !seeds.hasOutdatedAnswer(it))) {
    const doubt = doubtAbout(context, address, { network, isAlone: true, knowsReadyMember: false });
    if (doubt === null) continue;
    const isReplica = neighbours.kinshipOf(address, network) === 'replica';
    const cure =
      doubt.kind === 'unheard'
        ? 'let it run or end it'
        : 'give both the same CLUSTER_KEYS and NETWORKDB_LABEL';
    const apart = `${isReplica ? 'another name, or ' : ''}its own ports, such as NETWORKDB_PORTS=8000-8031`;
    return `${doubt.text}; if that is a replica of this service, ${cure}; if not, give this service ${apart}`;
  }
  return null;
}

function doubtAbout(
  { neighbours, seeds, table }: Context,
  address: Address,
  { network, isAlone }: Joining,
): SeedDoubt | null {
  const kinship = neighbours.kinshipOf(address, network);
  if (kinship === 'stranger') return null;
  const refusal = seeds.refusalAt(address);
  if (refusal === null && !seeds.mayHideWorker(address)) return null;
  const isReplica = kinship === 'replica';
  const why = isReplica
    ? 'also called joinCluster() with this name'
    : 'does not say which service it belongs to';
  const who = `the process at ${formatAddress(address)}, which ${why},`;
  if (refusal === null) return { kind: 'unheard', text: `${who} has not answered` };
  // Another service that accepts this node's key does not show that the key is right for this one.
  const hasCompany = isReplica ? !isAlone : table.memberCount() > 1;
  return {
    kind: hasCompany ? 'disputed' : 'refused',
    text: `${who} refuses this member: ${refusal}`,
  };
}
