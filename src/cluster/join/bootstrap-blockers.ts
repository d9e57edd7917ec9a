import type { Address } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { BootstrapBlocker, Joining, KnownHosts, Uses } from '../../memberlist/index.ts';
import type { LocalProcesses } from './local-processes.ts';
import type { NetworkMarkerSockets } from './network-marker-sockets.ts';
import type { Rejoin } from './rejoin.ts';
import { emptyLocalPorts } from './same-host.ts';
import type { SeedSurvey } from './seed-survey.ts';
import { OWN_PORTS, rejectedBy } from './seed-survey.ts';

/*
 * Collects the answers that this node lacks before it may start a network: those of its seeds, and those of the other
 * processes on its host. Each missing answer is a blocker. If the node has no seeds, a process of another service (a
 * stranger) is one only if it is silent and on this network. `local-processes.ts` tells the services apart.
 */

type Context = Uses<'config' | 'local' | 'table'> & {
  readonly localProcesses: LocalProcesses;
  readonly networkMarkers: NetworkMarkerSockets;
  readonly rejoin: Pick<Rejoin, 'savedPeers'>;
  readonly seeds: SeedSurvey;
};

/** See `ReadinessEvidence.bootstrapBlockers`. */
export function bootstrapBlockers(context: Context, joining?: Joining): BootstrapBlocker[] {
  const { localProcesses, rejoin, seeds } = context;
  const { cluster, isServing, network = '' } = joining ?? {};
  const isStranger = (it: Address): boolean => localProcesses.kindOf(it, network) === 'stranger';
  const blockersAt = (addresses: readonly Address[]): BootstrapBlocker[] =>
    addresses.flatMap((it) => localProcessBlocker(context, it, joining) ?? []);
  const strangers = localProcesses.addresses.filter(isStranger);
  // An earlier start of this node has skipped the replicas of a service whose name it has taken since.
  const isOwnService = localProcesses.skipsStrangers && localProcesses.hasName(network);
  if (isServing === true && !isOwnService) return blockersAt(strangers);
  // Gossip from a third service can make a replica a member without saying which networks it is on. So we wait for the
  // replica's own answer.
  const awaited = isOwnService ? localProcesses.awaited : [];
  const workers = [...emptyLocalPorts(context), ...awaited].filter((it) => !isStranger(it));
  const blockers = [
    ...blockersAt([...workers, ...strangers]),
    ...seeds.blockers(rejoin.savedPeers().filter((it) => !isStranger(it))),
  ];
  if (cluster === undefined || localProcesses.skipsStrangers) return blockers;
  return blockers.filter((it) => isLeftOpen(it, cluster));
}

/**
 * A peer that is ready on another network may have given up on the seeds. So it answers only for the hosts on which it
 * has known members, and a live one says nothing about the workers beside it.
 */
function isLeftOpen(blocker: BootstrapBlocker, { endedHosts, liveHosts }: KnownHosts): boolean {
  const { host, isLookup, mayBeTwin, mayBeWorker, waitMs } = blocker;
  if (host === undefined) return isLookup === true;
  if (mayBeTwin === true || waitMs === 0 || endedHosts.has(host)) return false;
  return mayBeWorker === true || !liveHosts.has(host);
}

function localProcessBlocker(
  { local, localProcesses, networkMarkers, seeds, table }: Context,
  address: Address,
  joining?: Joining,
): BootstrapBlocker | null {
  const kind = localProcesses.kindOf(address, joining?.network);
  const rejection = kind === 'stranger' ? null : seeds.rejectionAt(address);
  if (rejection === null && !seeds.mayHideWorker(address)) return null;
  const isReplica = kind === 'replica';
  const isOn = joining !== undefined && networkMarkers.isOn(address, joining.network);
  if (kind === 'stranger' && isOn === false) return null;
  const guess =
    isOn === true
      ? 'has also joined this network or keeps its entries'
      : 'may be a worker of this service';
  const why = isReplica ? 'also called joinCluster() with this name' : guess;
  const who = `the process at ${formatAddress(address)}, which ${why},`;
  const step =
    rejection === null
      ? 'let it run or end it'
      : 'give both the same CLUSTER_KEYS and NETWORKDB_LABEL';
  const apart = `${isReplica ? 'another name, or ' : ''}${OWN_PORTS}`;
  const cure = `if that is a replica of this service, ${step}; if not, give this service ${apart}`;
  // Do not blame a process that is only being asked again, or a stranger whose networks are still being read.
  const mayBeWorker = !seeds.hasOutdatedAnswer(address) && (kind !== 'stranger' || isOn === true);
  if (rejection === null) {
    const [text, { host }] = [`${who} has not answered`, local.address];
    const mayHoldTables = isReplica || isOn !== false || seeds.listsOwnRange();
    return { kind: mayHoldTables ? 'silent' : 'stale', text, cure, host, mayBeWorker };
  }
  // A rejection is only in doubt if some other member accepts our key. If a replica rejects us, that member must be on
  // this network, because acceptance by another service does not show that the key is right for ours.
  const hasCompany = isReplica ? joining?.isAlone === false : table.memberCount() > 1;
  return { ...rejectedBy(who, rejection, hasCompany), cure, mayBeWorker };
}
