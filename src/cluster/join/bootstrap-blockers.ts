import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import { portsOf, workersHost } from '../../memberlist/index.ts';
import type { BootstrapBlocker, LocalSuspect } from './blockers.ts';
import {
  closedBesideNoCopy,
  closedBesideOldCopy,
  rejectingLocalProcess,
  rejectingNeighbour,
  silentLocalProcess,
} from './blockers.ts';
import type { LocalProcesses } from './local-processes.ts';
import type { MovedSeeds } from './moved-seeds.ts';
import type { NetworkMarkerSockets } from './network-marker-sockets.ts';
import type { Joining, KnownHosts } from './readiness-evidence.ts';
import type { Rejoin } from './rejoin.ts';
import { emptyLocalPorts } from './same-host.ts';
import { hidesHosts, seedBlockers } from './seed-blockers.ts';
import type { SeedSurvey } from './seed-survey.ts';

/*
 * Collects the answers that this node lacks before it may start a network: those of its seeds, and those of the other
 * processes on its host. Each missing answer is a blocker. If the node has no seeds, a process of another service (a
 * stranger) is one only if it is on this network, and is silent or rejects this node. `local-processes.ts` tells the services apart.
 */

type Context = Uses<'config' | 'endpoints' | 'local' | 'ports' | 'table'> & {
  readonly localProcesses: LocalProcesses;
  readonly movedSeeds: MovedSeeds;
  readonly networkMarkers: NetworkMarkerSockets;
  readonly rejoin: Pick<Rejoin, 'savedPeers'>;
  readonly seeds: SeedSurvey;
};

/** See `ReadinessEvidence.bootstrapBlockers`. */
export function bootstrapBlockers(context: Context, joining?: Joining): BootstrapBlocker[] {
  const blockers = missingAnswers(context, joining);
  // Two projects on a laptop share the library's own networks whenever both use the same add-on.
  if (joining === undefined || joining.isLibraryNetwork) return blockers;
  return [...blockers, ...rejectingNeighbours(context, joining.network)];
}

/** The processes on this host that have rejected this node, and are on a network or may be. */
function rejectingNeighbours(context: Context, network: string): BootstrapBlocker[] {
  const { config, endpoints, local, networkMarkers, seeds } = context;
  return (config.bindPorts === null ? [] : portsOf(config.bindPorts)).flatMap((port) => {
    const address = { host: workersHost(config), port };
    const { host } = local.address;
    const rejection = seeds.rejectionAt(address);
    if (rejection === null || endpoints.find({ host, port }) !== undefined) return [];
    const isOn = networkMarkers.isOn(address, network);
    if (isOn !== null) return isOn ? rejectingNeighbour(address, rejection) : [];
    // Its networks are being read, which takes a moment.
    const facts = { host, mayHoldTables: true, isConfirmed: false };
    return silentLocalProcess({ address, role: 'unknown' }, facts);
  });
}

function missingAnswers(context: Context, joining?: Joining): BootstrapBlocker[] {
  const { localProcesses, rejoin } = context;
  const { cluster, isServing, network = '' } = joining ?? {};
  const isStranger = (it: Address): boolean => localProcesses.kindOf(it, network) === 'stranger';
  const blockersAt = (addresses: readonly Address[]): BootstrapBlocker[] =>
    addresses.flatMap((it) => localProcessBlocker(context, it, joining) ?? []);
  const strangers = localProcesses.addresses.filter(isStranger);
  // An earlier start of this node has skipped the replicas of a service whose name it has taken since.
  const isOwnService = localProcesses.skipsStrangers && localProcesses.hasName(network);
  const hasOldCopy = joining?.isCopyOld !== undefined;
  const mayBeHidden = hasOldCopy || joining?.mayBeSaved === true;
  const hosts = new Set(mayBeHidden ? context.seeds.closedSeeds().map(({ host }) => host) : []);
  const closed = [...hosts].flatMap((host) =>
    hasOldCopy ? closedBesideOldCopy(host) : hosts.size > 1 ? closedBesideNoCopy(host) : [],
  );
  if (isServing === true && !isOwnService) {
    // A host that this node has started without may still have the latest file of another network.
    const ofSeeds = hasOldCopy ? seedBlockers(context, [], true) : [];
    const silent = ofSeeds.filter((it) => it.kind === 'silentHost' && !it.mayBeTwin);
    return [...closed, ...silent, ...blockersAt(strangers)];
  }
  // Gossip from a third service can make a replica a member without saying which networks it is on. So we wait for the
  // replica's own answer.
  const awaited = isOwnService ? localProcesses.awaited : [];
  const workers = [...emptyLocalPorts(context), ...awaited].filter((it) => !isStranger(it));
  const blockers = [
    ...closed,
    ...blockersAt([...workers, ...strangers]),
    ...seedBlockers(
      context,
      rejoin.savedPeers().filter((it) => !isStranger(it)),
      joining?.isCopyOld === 'surely',
    ),
  ];
  if (cluster === undefined || localProcesses.skipsStrangers) return blockers;
  return blockers.filter((it) => isLeftOpen(it, cluster));
}

/**
 * A peer that is ready on another network may have given up on the seeds. So it answers only for the hosts on which it
 * has known members, and a live one says nothing about the workers beside it.
 */
function isLeftOpen(blocker: BootstrapBlocker, { endedHosts, liveHosts }: KnownHosts): boolean {
  const isOpen = (host: string, mayHideWorker = false): boolean =>
    !endedHosts.has(host) && (mayHideWorker || !liveHosts.has(host));
  switch (blocker.kind) {
    case 'onlySelf':
    case 'staleAnswer':
    case 'failedLookup':
      return hidesHosts(blocker);
    case 'ignoredNeighbour':
      return true;
    case 'silentHost':
      return !blocker.mayBeTwin && isOpen(blocker.host, blocker.contact === 'unasked');
    case 'silentProcess':
      return isOpen(blocker.host, blocker.isConfirmed);
    case 'droppedHost':
      return blocker.waitMs > 0 && isOpen(blocker.host);
    case 'rejected':
      return blocker.by === 'seed' && isOpen(blocker.host);
    case 'closedPorts':
    case 'outOfReach':
      return blocker.host !== null && isOpen(blocker.host);
  }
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
  const guess = isOn === true ? 'onNetwork' : 'unknown';
  const suspect: LocalSuspect = { address, role: isReplica ? 'replica' : guess };
  if (rejection === null)
    return silentLocalProcess(suspect, {
      host: local.address.host,
      mayHoldTables: isReplica || isOn !== false || seeds.listsOwnRange(),
      isConfirmed: !seeds.hasOutdatedAnswer(address) && (kind !== 'stranger' || isOn === true),
    });
  // A rejection is only in doubt if some other member accepts our key. If a replica rejects us, that member must be on
  // this network, because acceptance by another service does not show that the key is right for ours.
  const isDisputed = isReplica ? joining?.isAlone === false : table.memberCount() > 1;
  return rejectingLocalProcess(suspect, rejection, isDisputed);
}
