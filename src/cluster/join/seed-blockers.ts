import type { Uses } from '../../memberlist/index.ts';
import { isV6 } from '../../memberlist/index.ts';
import type { Address } from '../../runtime/index.ts';
import { isLocalScope } from '../../runtime/index.ts';
import type { BootstrapBlocker } from './blockers.ts';
import {
  atNamedPort,
  besideClosedPort,
  brokenRegistry,
  closedPorts,
  droppedHost,
  failedLookup,
  ONLY_SELF,
  outOfReach,
  outvoted,
  rejectingSavedPeer,
  rejectingSeed,
  silentHost,
  silentReplicaAt,
  silentTwin,
  staleAnswer,
  unlistedCaller,
} from './blockers.ts';
import type { Listing } from './ip-families.ts';
import { hasOnlyIpv6, withoutTwins } from './ip-families.ts';
import type { JoinTarget } from './join-targets.ts';
import { hasPort } from './join-targets.ts';
import type { MovedSeeds } from './moved-seeds.ts';
import { isOnThisMachine, isOwnAddress, isOwnHost } from './own-host.ts';
import type { SeedHost, SeedSurvey } from './seed-survey.ts';
import { LAPSED_LEASE_MS } from './seed-survey.ts';

/*
 * Judges what `seed-survey.ts` has recorded: may this node conclude that no cluster exists yet? It changes nothing.
 *
 * A seed that is an IP address cannot be out of date, so it is enough to have tried it. A DNS answer may come from a
 * cache, and so lack members. It counts as current once it lists this node, because it is then newer than the node.
 * Every host in the answer must also have replied in some way.
 */

type Context = Uses<'config' | 'local' | 'ports' | 'table'> & {
  readonly movedSeeds: Pick<MovedSeeds, 'doubtAt'>;
  readonly seeds: SeedSurvey;
};

/** How long a stranger's probe counts. Members call a failed one every few seconds. */
const CALLER_MS = 20_000;

/**
 * The answers that the seeds still owe.
 *
 * @param savedPeers - a rejection there counts like one from a seed
 * @param hasOldCopy - whether this side has only files of members that stopped before others. It then outvotes nobody,
 * because a deploy with a wrong key looks just like that
 */
export function seedBlockers(
  context: Context,
  savedPeers: readonly Address[],
  hasOldCopy: boolean,
): BootstrapBlocker[] {
  const { seeds } = context;
  const ofSavedPeers = savedPeers.flatMap((address) => {
    const rejection = seeds.rejectionAt(address);
    return rejection === null ? [] : rejectingSavedPeer(address, rejection);
  });
  const unregistered = seeds.origin.unregistered?.();
  const ofHosts = seeds.targets.flatMap((target) => targetBlockers(context, target));
  const isMinority = isMinorityMissing(context, ofHosts);
  const weighed = (blocker: BootstrapBlocker): BootstrapBlocker => {
    if (blocker.kind === 'silentHost') return { ...blocker, isMinority };
    if (blocker.kind !== 'rejected' || hasOldCopy || !doMostAccept(context)) return blocker;
    return outvoted(blocker, isFixedList(context) ? 'fixedList' : 'lookup');
  };
  return [
    ...ofSavedPeers.map(weighed),
    ...failedLookups(seeds, isMinority),
    ...(unregistered === undefined ? [] : [brokenRegistry(unregistered)]),
    ...ofHosts.map(weighed),
    ...staleAnswers(context),
    ...droppedHosts(context),
    ...predecessorsAnswer(context),
  ];
}

/**
 * Whether a host is missing from seeds that would list it: they did so earlier, or they are a name that lists this
 * node. A fixed list that never had the host says nothing, because it need not name every member.
 */
export function isDelisted(context: Context, host: string): boolean {
  const { local, ports, seeds } = context;
  if (seeds.listed.has(host) || isOwnHost(context, host)) return false;
  if ([...failedLookups(seeds), ...staleAnswers(context)].some(hidesHosts)) return false;
  const drop = seeds.dropped.get(host);
  // A list of host names is a fixed list too, so only seeds that are one name count.
  const isOneName =
    seeds.targets.length === 1 && seeds.listed.get(local.address.host)?.isFromDns === true;
  if (drop === undefined) return isOneName && !mayBeNewerThanAnswer(context, host);
  const waitMs = seeds.isRegistry ? LAPSED_LEASE_MS : (drop.waitMs ?? 0);
  return ports.clock.now() - drop.at >= waitMs;
}

/** Whether a blocker means that the hosts of the seeds are not all known. */
export function hidesHosts(blocker: BootstrapBlocker): boolean {
  return blocker.kind === 'failedLookup' || (blocker.kind === 'staleAnswer' && blocker.isEmpty);
}

/** See `ReadinessEvidence.isOnlySeed`. */
export function listsOnlyUs(context: Context): boolean {
  const { local, seeds } = context;
  if (seeds.answers.size === 0 && !seeds.isPolled) return false;
  const hosts = [...seeds.listed.keys()];
  return hosts.includes(local.address.host) && hosts.every((host) => isOwnHost(context, host));
}

/** Whether a member on a host has run so lately that a cached answer may predate its start. */
function mayBeNewerThanAnswer({ config, ports, table }: Context, host: string): boolean {
  const since = ports.clock.now() - (config.dns.cacheMs as number);
  return table.all().some((it) => it.address.host === host && it.stateChangedAt > since);
}

/** Returns a blocker for the seed source and for each DNS name that has given no answer. */
function failedLookups({ answers, origin }: SeedSurvey, isMinority = false): BootstrapBlocker[] {
  const { missing, spare = [] } = origin;
  const blockers = missing === undefined ? [] : [failedLookup(missing)];
  for (const [name, { failure }] of answers)
    if (failure !== undefined)
      blockers.push(failedLookup(`the lookup of ${name} ${failure}`, isMinority));
  if (spare.length > 0)
    blockers.push(failedLookup(`${spare.length} of its seeds have not been asked yet`));
  return blockers;
}

/**
 * Returns a blocker for each lookup whose answer does not list this node, unless it names another machine of a fixed
 * list. The host names of an SRV answer count as one name. An empty answer may only be between two others.
 */
function staleAnswers(context: Context): BootstrapBlocker[] {
  const { local, seeds } = context;
  const services = seeds.origin.services ?? [];
  const hostOf = (target: JoinTarget): string => seeds.endpointOf(target).host;
  const ofServices = new Set(services.flatMap(({ targets }) => targets.map(hostOf)));
  const plain = [...seeds.answers.keys()].filter((name) => !ofServices.has(name));
  const names = [...services, ...plain.map((name) => ({ name, targets: [{ host: name }] }))];
  const isFixed = isFixedList(context);
  const blockers = names.flatMap(({ name, targets }) => {
    const isEmpty = seeds.hosts(targets).length === 0;
    return !isEmpty && (isFixed || listsUs(context, targets)) ? [] : staleAnswer(name, isEmpty);
  });
  if (!seeds.isPolled || listsUs(context) || isLocalScope(local.address.host)) return blockers;
  return [...blockers, staleAnswer(null, seeds.listed.size === 0)];
}

/** An answer that lists this node can still be old, if a predecessor had its address. */
function predecessorsAnswer(context: Context): BootstrapBlocker[] {
  const { local, ports, seeds, table } = context;
  const { name = '', at = -Infinity } = seeds.caller ?? {};
  const isCalled = ports.clock.now() - at < CALLER_MS && table.get(name) === undefined;
  if (isCalled && seeds.areLookedUp) return [unlistedCaller(name)];
  return listsOnlyUs(context) && !isLocalScope(local.address.host) ? [ONLY_SELF] : [];
}

function droppedHosts({ ports, seeds }: Context): BootstrapBlocker[] {
  const now = ports.clock.now();
  return [...seeds.dropped].flatMap(([host, { at, waitMs }]) =>
    waitMs === null ? [] : droppedHost(host, now - at < waitMs ? waitMs : 0),
  );
}

function targetBlockers(context: Context, target: JoinTarget): BootstrapBlocker[] {
  const { seeds } = context;
  const hosts = seeds.hosts([target]);
  const blockers = hosts.flatMap((seed) => hostBlocker(context, target, seed) ?? []);
  if (!blockers.some((it) => it.kind === 'silentHost' && it.mayBeTwin)) return blockers;
  const hasAnswered = (host: string): boolean =>
    isOwnHost(context, host) ||
    hosts.some((it) => it.host === host && seeds.outcomes(it).includes('answered'));
  return withoutTwins(blockers, { ...listingOf(context, target), hasAnswered });
}

function hostBlocker(
  context: Context,
  target: JoinTarget,
  seed: SeedHost,
): BootstrapBlocker | null {
  const { config, local, seeds } = context;
  const { host, isFromDns } = seed;
  const outcomes = seed.ports.map((port) =>
    isOwnAddress(context, { host, port }) ? 'closedPort' : seeds.outcome({ host, port }),
  );
  const hasAnswered = outcomes.includes('answered');
  const rejected = outcomes.find((outcome) => typeof outcome === 'object');
  const advised = (blocker: BootstrapBlocker): BootstrapBlocker =>
    config.bindPorts !== null && hasPort(target) ? atNamedPort(blocker) : blocker;
  if (rejected !== undefined) return advised(rejectingSeed(host, rejected.rejection, hasAnswered));
  // A sidecar proxy accepts connections to unused ports too, which makes them look like paused workers. It does not
  // intercept loopback, over which this node searches its own host (`bootstrap-blockers.ts`).
  if (seeds.isOwnRange(seed) && !outcomes.includes(undefined)) return null;
  // One answer is enough for a host, because the worker that gave it searches the other ports of its host itself, and
  // says so if a replica is silent there. We cannot judge those ports from here: a firewall or a sidecar proxy would
  // make the unused ones look silent.
  if (outcomes.includes('partial')) return silentReplicaAt(host);
  if (hasAnswered) return null;
  if (outcomes.includes('astray')) return outOfReach(host, 'wrongAddress');
  if (outcomes.includes('outdated')) return silentHost(host, 'outdated');
  const isOpen = outcomes.some((it) => it === undefined || it === 'frozen' || it === 'unclear');
  if (!isOpen && outcomes.includes('closedPort')) return closedBlocker(context, target, seed);
  const isUnreached = outcomes.every((it) => it === undefined || it === 'silent');
  if (isUnreached && isFromDns && isV6(host) !== isV6(local.address.host)) return silentTwin(host);
  const contact = outcomes.every((it) => it === undefined) ? 'unasked' : 'unanswered';
  const silent = silentHost(host, contact, !isOpen && !isFromDns);
  return outcomes.includes('unclear') || outcomes.includes('frozen') ? advised(silent) : silent;
}

/** Returns a blocker if a host's closed ports do not prove that no member runs there. */
function closedBlocker(
  context: Context,
  target: JoinTarget,
  seed: SeedHost,
): BootstrapBlocker | null {
  const { config, local, movedSeeds, seeds } = context;
  const { host } = seed;
  if (isOnThisMachine(context, host)) return null;
  const isUnheard = isV6(host) && !isV6(config.bindAddress ?? local.address.host);
  if (isUnheard && hasOnlyIpv6(listingOf(context, target))) return outOfReach(host, 'onlyIpv6');
  const doubt = movedSeeds.doubtAt(seed);
  const isDiscovered = seeds.isDiscovered(seed);
  if (doubt !== undefined && (doubt.finding !== 'rejects' || !isDiscovered))
    return besideClosedPort(seed, doubt);
  if (!isDiscovered) return null;
  return seeds.closedPorts.answersPings(host) ? outOfReach(host, 'onlyUdp') : closedPorts(host);
}

/** Whether the seeds are a fixed list, and fewer than half of its hosts are silent or behind a failed lookup. */
function isMinorityMissing(context: Context, ofHosts: readonly BootstrapBlocker[]): boolean {
  const { seeds } = context;
  const missing = new Set(ofHosts.flatMap((it) => (it.kind === 'silentHost' ? it.host : [])));
  for (const [name, { failure, hosts }] of seeds.answers)
    if (failure !== undefined) missing.add(hosts[0] ?? name);
  return missing.size > 0 && 2 * missing.size < hostCount(seeds) && isFixedList(context);
}

/** Whether most hosts of the seeds have let this node in. Its own host counts, unless a process there rejects it. */
function doMostAccept(context: Context): boolean {
  const { seeds } = context;
  const accepting = [...seeds.listed.values()].filter((seed) => {
    const outcomes = seeds.outcomes(seed);
    if (outcomes.includes('answered') || outcomes.includes('partial')) return true;
    return isOwnHost(context, seed.host) && !outcomes.some((it) => typeof it === 'object');
  });
  return 2 * accepting.length > hostCount(seeds);
}

/** The hosts of the seeds. A name whose lookup has only failed counts as one. */
function hostCount({ answers, listed }: SeedSurvey): number {
  const unknown = [...answers.values()].filter(({ failure, hosts }) => failure && !hosts.length);
  return listed.size + unknown.length;
}

/**
 * Whether each seed is one machine: an address, or a name that gives one. Names count only if this machine is among
 * them, because otherwise they may be those of services that have one replica each.
 */
function isFixedList(context: Context): boolean {
  const { seeds } = context;
  if (seeds.origin.isDiscovered === true) return false;
  if (seeds.targets.some((target) => seeds.hostsOf(target).length > 1)) return false;
  return seeds.answers.size === 0 || listsUs(context);
}

function listsUs(context: Context, targets?: readonly JoinTarget[]): boolean {
  return context.seeds.hosts(targets).some(({ host }) => isOwnHost(context, host));
}

function listingOf(context: Context, target: JoinTarget): Listing {
  const { local, seeds, table } = context;
  return {
    ownHost: local.address.host,
    hosts: seeds.hostsOf(target),
    allHosts: seeds.targets.flatMap((each) => seeds.hostsOf(each)),
    memberHosts: table.all().map(({ address }) => address.host),
    isOurs: (host) => isOnThisMachine(context, host),
  };
}
