import type { Address } from '../../runtime/index.ts';
import { excerpt, formatAddress } from '../../runtime/index.ts';
import { isV6 } from '../../memberlist/index.ts';
import type { DoubtfulListener } from './moved-seeds.ts';

/*
 * The reasons why a node must not start a cluster of its own yet, and their words. Each kind is a row of a table under
 * "The first member" in `docs/reference/readiness.md`, or "Standing" in `docs/internals/algorithms.md`.
 * `seed-blockers.ts` and `bootstrap-blockers.ts` find them, and `networkdb/copies/readiness/seed-wait.ts` says how
 * long each holds a member up.
 */

/** A sign that a cluster may already exist, although this node has not found it. */
export type BootstrapBlocker = Words & Finding;

/** The blockers of some kinds. */
export type BlockerOf<Kind extends Finding['kind']> = Extract<BootstrapBlocker, { kind: Kind }>;

interface Words {
  readonly text: string;
  /** What the operator can do. `test/networkdb/copies/readiness/ways-out.test.ts` follows this advice. */
  readonly cure: string;
}

type Finding =
  /** The seeds list only this node. The answer may stem from its predecessor at this address, whose peers will call. */
  | { readonly kind: 'onlySelf' }
  /** A lookup has no address at all (`isEmpty`), or its answer seems to be old. */
  | { readonly kind: 'staleAnswer'; readonly isEmpty: boolean; readonly isFromDns: boolean }
  /** The ports of a discovered host are closed, which a sidecar proxy or a network policy can feign. */
  | { readonly kind: 'closedPorts'; readonly host: string }
  /** Nothing comes from a host, as from one behind a partition. */
  | SilentHost
  /** A name or the seed source has given no answer, so the hosts are not all known. `isMinority` is as for a host. */
  | { readonly kind: 'failedLookup'; readonly isMinority: boolean }
  /** A member may run that this node cannot meet as things are set up. */
  | { readonly kind: 'outOfReach'; readonly host: string | null }
  /** A lookup no longer lists a host that had not answered. It has `waitMs` to be listed again, or 0 once that is over. */
  | { readonly kind: 'droppedHost'; readonly host: string; readonly waitMs: number }
  /** One of the processes that share a host's ports has not answered. */
  | SilentProcess
  /** A process has rejected this node's key or label, so there is a cluster. */
  | Rejection
  /** A process beside this node or a seed may have the tables, but may as well belong to another project. It only warns. */
  | { readonly kind: 'ignoredNeighbour' };

interface SilentHost {
  readonly kind: 'silentHost';
  readonly host: string;
  /** `unasked`: no contact has ended yet. `outdated`: it has answered, but not since some member failed. */
  readonly contact: 'unasked' | 'unanswered' | 'outdated';
  /** Whether it is in a fixed list, of whose hosts most have answered. */
  readonly isMinority: boolean;
  /** Whether it seems to be only the second address of a machine that the seeds also list under its first. */
  readonly mayBeTwin: boolean;
  /** Whether the seed is an address and all its contacts have ended, so that neither DNS nor a late answer can help. */
  readonly isUnrelatedToDnsCache: boolean;
}

interface SilentProcess {
  readonly kind: 'silentProcess';
  readonly host: string;
  /** False if it is neither known to be a replica, nor on the network, nor among the seeds. */
  readonly mayHoldTables: boolean;
  /** False while it is only being asked again, or while its networks are still being read. */
  readonly isConfirmed: boolean;
}

interface Rejection {
  readonly kind: 'rejected';
  readonly by: 'seed' | 'savedPeer' | 'localProcess';
  readonly host: string;
  /** Whether another process beside it accepts this node, so that the rejecter may belong to another cluster. */
  readonly isDisputed: boolean;
  /** Set if most hosts of the seeds accept this node: whether those are a fixed list. */
  readonly outvotedIn: 'fixedList' | 'lookup' | null;
}

const NO_STEP = 'no step is needed';
const LIST_CURE = 'use seeds that list all replicas, ready or not';
const OWN_PORTS =
  'its own ports: NETWORKDB_PORTS=17946-17977 for joinCluster(), or the option bindPorts: { from: 17946, to: 17977 }';
const LET_IT_RUN = 'let that process run, or end it';
const WITHOUT_PORT = 'leave the port out of the seed';
const SAME_KEY = 'the same CLUSTER_KEYS and NETWORKDB_LABEL';

export const ONLY_SELF: BootstrapBlocker = {
  kind: 'onlySelf',
  text: 'its seeds list only this member, and may not list others yet',
  cure: NO_STEP,
};

/** @param name - the name that was looked up, or null for a seed source of the program */
export function staleAnswer(name: string | null, isEmpty: boolean): BootstrapBlocker {
  const ofName = isEmpty
    ? `DNS has no address for ${name}, so that name is wrong or not published yet`
    : `DNS does not list this member under ${name}, so its answer may be out of date`;
  const ofSource = 'its seed source does not list this member, so its answer may be out of date';
  const isFromDns = name !== null;
  const text = isFromDns ? ofName : ofSource;
  return { kind: 'staleAnswer', isEmpty, isFromDns, text, cure: LIST_CURE };
}

export function unlistedCaller(member: string): BootstrapBlocker {
  const text = `${excerpt(member)} probes this address, but the seeds do not lead to it, so they may be out of date`;
  return { kind: 'staleAnswer', isEmpty: false, isFromDns: true, text, cure: LIST_CURE };
}

export function closedPorts(host: string): BootstrapBlocker {
  const text = `the seed ${host} refuses connections, which a sidecar proxy or a network policy may do for a while`;
  const cure = 'start a member there, or take it off the seeds';
  return { kind: 'closedPorts', host, text, cure };
}

export function closedBesideOldCopy(host: string): BootstrapBlocker {
  const text = `it has only a copy from a tables file that may be old, and the seed ${host}, which may have a newer one, is not running`;
  return { ...closedPorts(host), text };
}

export function closedBesideNoCopy(host: string): BootstrapBlocker {
  const text = `its tables file ended beside others that had further networks, and the seed ${host}, which may have this one, is not running`;
  return { ...closedPorts(host), text };
}

/** A seed's named port is closed, and another port of its host may have its member. */
export function besideClosedPort(
  seed: Address,
  { finding, port }: DoubtfulListener,
): BootstrapBlocker {
  const who = `nothing listens at the seed ${formatAddress(seed)}, and the process on port ${port} of that host, which may be its member,`;
  if (finding === 'silent')
    return { ...closedPorts(seed.host), text: `${who} has not answered`, cure: LET_IT_RUN };
  const cure = `if it is, give both ${SAME_KEY}`;
  return { kind: 'ignoredNeighbour', text: `${who} refuses this member (${cure})`, cure };
}

/** Adds the advice for a seed that names a port, which another program may have taken. */
export function atNamedPort(blocker: BootstrapBlocker): BootstrapBlocker {
  const cure = `${blocker.cure}; if another program has the port that the seed names, ${WITHOUT_PORT}`;
  return { ...blocker, cure };
}

export function silentHost(
  host: string,
  contact: SilentHost['contact'],
  isUnrelatedToDnsCache = false,
): BlockerOf<'silentHost'> {
  const text = `the seed ${host} has not answered${contact === 'outdated' ? ' since a member failed' : ''}`;
  const cure = 'if that host is gone for good, delete its pod or take it off the seeds';
  const facts = { host, contact, isMinority: false, mayBeTwin: false, isUnrelatedToDnsCache };
  return { kind: 'silentHost', ...facts, text, cure };
}

/** A silent address of the other IP version than this node's (`ip-families.ts`). */
export function silentTwin(host: string): BootstrapBlocker {
  const [theirs, ours] = isV6(host) ? ['IPv6', 'IPv4'] : ['IPv4', 'IPv6'];
  const text = `the seed ${host} has not answered over ${theirs}, whereas this member advertises an ${ours} address`;
  const cure =
    'if the replicas have addresses of both IP versions, let both through, or use a name that lists only the version that they advertise';
  return { ...silentHost(host, 'unanswered'), mayBeTwin: true, text, cure };
}

export function failedLookup(text: string, isMinority = false): BootstrapBlocker {
  return { kind: 'failedLookup', isMinority, text, cure: 'repair the lookup of the seeds' };
}

/** @param text - why running members may be missing from the registry */
export function brokenRegistry(text: string): BootstrapBlocker {
  const cure = 'repair the registry, or the permission to write to it';
  return { kind: 'outOfReach', host: null, text, cure };
}

const OUT_OF_REACH = {
  wrongAddress: {
    text: 'answers, but advertises an address at which this member does not reach it',
    cure: 'correct its NETWORKDB_ADVERTISE',
  },
  onlyUdp: {
    text: 'answers over UDP, but connections to it are refused, as by a sidecar proxy that has not started or by a firewall',
    cure: 'start the sidecar first, or open the TCP port',
  },
  onlyIpv6: {
    text: 'has only an IPv6 address, where a replica that listens on IPv4 alone, as this one does, cannot answer',
    cure: "set NETWORKDB_ADVERTISE to each replica's IPv6 address",
  },
} as const;

export function outOfReach(host: string, why: keyof typeof OUT_OF_REACH): BootstrapBlocker {
  const { cure, text } = OUT_OF_REACH[why];
  return { kind: 'outOfReach', host, text: `the seed ${host} ${text}`, cure };
}

export function droppedHost(host: string, waitMs: number): BootstrapBlocker {
  const text = `the seeds no longer list ${host}, which had not answered`;
  return { kind: 'droppedHost', host, waitMs, text, cure: NO_STEP };
}

export function silentReplicaAt(host: string): BootstrapBlocker {
  const text = `the seed ${host} answers, but another replica on that host does not`;
  return {
    kind: 'silentProcess',
    host,
    mayHoldTables: true,
    isConfirmed: true,
    text,
    cure: LET_IT_RUN,
  };
}

/** Another process on this host, and why it may hold the tables. */
export interface LocalSuspect {
  readonly address: Address;
  readonly role: keyof typeof ROLES;
}

const ROLES = {
  replica: 'also called joinCluster() with this name',
  onNetwork: 'has also joined this network or keeps its entries',
  unknown: 'may be a worker of this service',
} as const;

function localWords({ address, role }: LocalSuspect, what: string, step: string): Words {
  const apart = `${role === 'replica' ? 'another name, or ' : ''}${OWN_PORTS}`;
  return {
    text: `the process at ${formatAddress(address)}, which ${ROLES[role]}, ${what}`,
    cure: `if that is a replica of this service, ${step}; if not, give this service ${apart}`,
  };
}

export function silentLocalProcess(
  suspect: LocalSuspect,
  facts: Omit<SilentProcess, 'kind'>,
): BootstrapBlocker {
  const words = localWords(suspect, 'has not answered', 'let it run or end it');
  return { kind: 'silentProcess', ...facts, ...words };
}

export function rejectingLocalProcess(
  suspect: LocalSuspect,
  message: string,
  isDisputed: boolean,
): BootstrapBlocker {
  const words = localWords(suspect, `refuses this member: ${message}`, `give both ${SAME_KEY}`);
  return {
    kind: 'rejected',
    by: 'localProcess',
    host: suspect.address.host,
    isDisputed,
    outvotedIn: null,
    ...words,
  };
}

export function rejectingNeighbour(address: Address, message: string): BootstrapBlocker {
  const what = `refuses this member: ${message}`;
  const words = localWords({ address, role: 'onNetwork' }, what, `give both ${SAME_KEY}`);
  return { kind: 'ignoredNeighbour', ...words, text: `${words.text} (${words.cure})` };
}

export function rejectingSeed(
  host: string,
  message: string,
  isDisputed: boolean,
): BlockerOf<'rejected'> {
  const text = `the seed ${host} refuses this member: ${message}`;
  const cure = `if that is your cluster, give this member ${SAME_KEY}; if it belongs to another service, give yours ${OWN_PORTS}`;
  return { kind: 'rejected', by: 'seed', host, isDisputed, outvotedIn: null, text, cure };
}

export function rejectingSavedPeer(address: Address, message: string): BootstrapBlocker {
  const text = `the saved peer ${formatAddress(address)} refuses this member: ${message}`;
  const cure = `if that is your cluster, give this member ${SAME_KEY}; if it belongs to another service, delete the file of rejoin.peersFile, and start this member again`;
  return { ...rejectingSeed(address.host, message, false), by: 'savedPeer', text, cure };
}

/** A rejection after most hosts of the seeds have accepted this node. Then it may well be the rejecter whose key is old. */
export function outvoted(
  rejection: BlockerOf<'rejected'>,
  outvotedIn: 'fixedList' | 'lookup',
): BootstrapBlocker {
  const cure = `if that member has an old key, give it the current one; otherwise, ${rejection.cure}`;
  return { ...rejection, outvotedIn, cure };
}
