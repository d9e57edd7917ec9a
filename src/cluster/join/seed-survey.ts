import type { PingMessage, PushPullMessage } from '../../codec/index.ts';
import type { Address, GossipError } from '../../runtime/index.ts';
import { canonicalHost, formatAddress, isOutage, sameAddress } from '../../runtime/index.ts';
import {
  commonPort,
  isClosedPort,
  isMember,
  isRejection,
  portsOf,
  workersHost,
} from '../../memberlist/index.ts';
import type { PingContext, Uses } from '../../memberlist/index.ts';
import type { JoinTarget } from './join-targets.ts';
import { copyOfTarget, hasPort, parseJoinTarget } from './join-targets.ts';
import { ClosedPortSeeds } from './closed-port-seeds.ts';
import { isOnThisMachine, isOtherHost, isOwnAddress } from './own-host.ts';
import { seedMistake } from './seed-mistakes.ts';
import type { ListOrigin } from './seed-source.ts';
import type { WarnContext } from '../warnings.ts';

/*
 * Records what the seeds are, and how each has responded. `seed-blockers.ts` judges that. A worker is one of several
 * processes that share the ports of `bindPorts` on a host.
 */

type Context = Uses<'config' | 'delegates' | 'local' | 'ports' | 'table'> &
  WarnContext &
  Pick<PingContext, 'pinger'> & {
    readonly seedChecks: { seedsChanged(): void };
  };

/** One address of a seed. */
export interface SeedHost extends Address {
  /** All ports at which the seed may have a member. */
  readonly ports: readonly number[];
  readonly isFromDns: boolean;
}

/**
 * How the latest contact with an address ended. `frozen`: the connection was accepted and then stayed silent, as
 * happens with a paused process. `unclear`: something else listens, but gave no member list. `outdated`: the answer
 * came before a member failed, or from a worker that counts as failed. `astray`: the answer lists members, but this
 * node can reach none of them. `partial`: the answer says that a replica on that host is silent.
 */
type Outcome =
  | 'answered'
  | 'outdated'
  | 'astray'
  | 'partial'
  | 'closedPort'
  | 'silent'
  | 'frozen'
  | 'unclear'
  | { readonly rejection: string };

/** The latest contact with an address. */
interface Contact {
  outcome: Outcome;
  /** Clock time at which it began. */
  readonly askedAt: number;
  /** Clock time at which the first of the contacts began that have ended in this way. */
  readonly since: number;
  /** Whether a member has failed since. */
  isBeforeFailure: boolean;
}

/** What DNS says of a name. One that does not exist has no hosts and no `failure`. */
interface Answer {
  readonly hosts: readonly string[];
  readonly failure?: string;
}

interface Caller {
  readonly name: string;
  readonly at: number;
}

/** A host that the seeds no longer list. */
interface Drop {
  readonly at: number;
  /** How long it may still hold the tables. Null if it had answered, or the operator has taken it off a fixed list. */
  readonly waitMs: number | null;
}

/** A member that stops takes itself off a registry within the first time. One that is cut off gets the second. */
const DEREGISTER_MS = 5_000;
export const LAPSED_LEASE_MS = 120_000;
/** An unused port of a host's range is asked at every search for this long, and then once a minute. */
const SPARE_PORT_MS = 120_000;
const SPARE_PORT_PAUSE_MS = 60_000;

/** The most outcomes that are kept. The oldest is forgotten first, and its address is then contacted again. */
const MAX_OUTCOMES = 8_192;

/** The results of all lookups and contacts of seeds. */
export class SeedSurvey {
  readonly closedPorts: ClosedPortSeeds;
  readonly #context: Context;
  #targets: readonly JoinTarget[] = [];
  #origin: ListOrigin = {};
  /** Clock time at which the search began, or the seeds last listed a new host or dropped a silent one. */
  #beganAt: number | null = null;
  #answers = new Map<string, Answer>();
  readonly #contacts = new Map<string, Contact>();
  /** For each host with closed ports, when the contact began that found the first. */
  readonly #reachedAt = new Map<string, number>();
  /** The contacts that are under way, each with the outcome that the content of its answer gives it. */
  readonly #contacting = new Map<string, { readonly askedAt: number; answer?: Outcome }>();
  #wasRejected = false;
  #caller: Caller | null = null;
  #listed = new Map<string, SeedHost>();
  readonly #dropped = new Map<string, Drop>();

  constructor(context: Context) {
    this.#context = context;
    this.closedPorts = new ClosedPortSeeds(context);
  }

  get targets(): readonly JoinTarget[] {
    return this.#targets;
  }

  /** See `ReadinessEvidence.wasRejected`. */
  get wasRejected(): boolean {
    return this.#wasRejected;
  }

  get origin(): ListOrigin {
    return this.#origin;
  }

  /** The latest answer for each DNS name among the targets. */
  get answers(): ReadonlyMap<string, Answer> {
    return this.#answers;
  }

  /** By host, what the seeds list now. */
  get listed(): ReadonlyMap<string, SeedHost> {
    return this.#listed;
  }

  /** By host, what the seeds no longer list. */
  get dropped(): ReadonlyMap<string, Drop> {
    return this.#dropped;
  }

  /** The latest node on another host that has probed this address without being known here. */
  get caller(): Caller | null {
    return this.#caller;
  }

  /** Whether the node has ever been given seeds. */
  get hasAny(): boolean {
    return this.#beganAt !== null;
  }

  /** Whether the seeds come from lookups, whose answers can be old. */
  get areLookedUp(): boolean {
    return this.#answers.size > 0 || this.#origin.isDiscovered === true;
  }

  /** See `ReadinessEvidence.searchedMs`. */
  get searchedMs(): number | null {
    return this.#beganAt === null ? null : this.#context.ports.clock.now() - this.#beganAt;
  }

  /** Replaces the seeds, which must be valid. */
  setTargets(targets: readonly JoinTarget[]): void {
    this.#targets = targets.map(copyOfTarget);
    const names = targets.map((target) => this.endpointOf(target).host).filter(isDnsName);
    // A name that looks like a mistake is still looked up, because a resolver of the application may know it.
    for (const name of names) {
      const mistake = this.#answers.has(name) ? null : seedMistake(name);
      if (mistake !== null) this.#context.warn.mistakenSeed(name, mistake);
    }
    const none = { hosts: [], failure: 'has not ended yet' };
    this.#answers = new Map(names.map((name) => [name, this.#answers.get(name) ?? none]));
    if (targets.length > 0) this.#beganAt ??= this.#context.ports.clock.now();
    this.#listChanged();
  }

  /** Says where the seeds come from. */
  setOrigin(origin: ListOrigin): void {
    this.#origin = origin;
    if (origin.missing !== undefined) this.#beganAt ??= this.#context.ports.clock.now();
    this.#changed();
  }

  /**
   * @param endpoints - none if the lookup failed
   * @returns after an outage, the hosts of the last answer. It does not show that they have gone, so they must be asked
   */
  resolved(
    name: string,
    endpoints: readonly Address[],
    error: GossipError | null,
  ): readonly string[] {
    const last = this.#answers.get(name);
    if (last === undefined) return [];
    const hasFailed = error !== null && isOutage(error);
    if (hasFailed) this.#answers.set(name, { ...last, failure: `failed (${error.message})` });
    else this.#answers.set(name, { hosts: endpoints.map(({ host }) => host) });
    this.#listChanged();
    return hasFailed ? last.hosts : [];
  }

  /** The addresses of the seeds, as far as they are known. */
  hosts(targets: readonly JoinTarget[] = this.#targets): SeedHost[] {
    const { bindPorts } = this.#context.config;
    return targets.flatMap((target) => {
      const { host: written, port } = this.endpointOf(target);
      const [namesPort, isFromDns] = [hasPort(target), isDnsName(written)];
      const ports = bindPorts === null || namesPort ? [port] : portsOf(bindPorts);
      return this.hostsOf(target).map((host) => ({ host, port, ports, isFromDns }));
    });
  }

  /** The ports that the seeds name at a host. None if some seed stands for its whole range. */
  namedPortsAt(host: string): number[] {
    const targets = this.#targets.filter((target) => this.hostsOf(target).includes(host));
    return targets.every(hasPort) ? targets.map((target) => this.endpointOf(target).port) : [];
  }

  /** The hosts of the seeds that are silent, refuse our keys, or have not been heard yet. */
  unansweredHosts(): string[] {
    const hosts = this.hosts().filter((seed) => {
      const outcome = this.outcome(seed) ?? 'silent';
      return outcome === 'silent' || outcome === 'frozen' || typeof outcome === 'object';
    });
    return [...new Set(hosts.map(({ host }) => host))];
  }

  /** @returns when the contact began. Pass that to `contacted()`, because two searches can contact one address at once */
  contacting(address: Address): number {
    const askedAt = this.#context.ports.clock.now();
    this.#contacting.set(formatAddress(address), { askedAt });
    return askedAt;
  }

  isContacting(address: Address): boolean {
    return this.#contacting.has(formatAddress(address));
  }

  /** Lets what an address answers count for the running contact with a seed. @returns a function that ends that */
  standsIn(address: Address, seed: Address): () => void {
    const key = formatAddress(address);
    const contact = this.#contacting.get(formatAddress(seed));
    if (contact !== undefined) this.#contacting.set(key, contact);
    return () => this.#contacting.get(key) === contact && this.#contacting.delete(key);
  }

  /** A contact was given up without a result. */
  abandoned(address: Address): void {
    this.#contacting.delete(formatAddress(address));
  }

  contacted(address: Address, error: GossipError | null, askedAt?: number): void {
    this.#record(address, error, askedAt);
    this.#contacting.delete(formatAddress(address));
  }

  /**
   * Checks a seed's answer after it has been merged. The seed is running, so if every member that it lists counts as
   * failed here or has this node's own address, the seed advertises an address at which this node cannot reach it.
   */
  merged(address: Address, { hasSilentReplica, nodes }: PushPullMessage): void {
    const { local, table, warn } = this.#context;
    const contact = this.#contacting.get(formatAddress(address));
    if (contact === undefined) return;
    const others = nodes.filter((node) => isMember(node) && node.name !== local.name);
    const records = others.flatMap(({ name }) => table.get(name) ?? []);
    const hasOurAddress = (it: { readonly address: Address }): boolean =>
      sameAddress(it.address, local.address);
    const lost = records.filter((it) => !isMember(it) || hasOurAddress(it));
    if (others.length > 0 && lost.length === others.length) contact.answer = 'astray';
    else if (hasSilentReplica === true && isOtherHost(this.#context, address.host))
      contact.answer = 'partial';
    // A record with this node's address could stem from an earlier process at that address. But if it is the only
    // member that the seed lists, it is the seed itself, which therefore advertises the same address as we do.
    if (records.some(hasOurAddress) && nodes.filter(isMember).length === 1)
      warn.sharedAddress(address, local.address);
  }

  /** Records a rejection before its contact ends, because another seed's answer may cancel the contact. */
  rejected(address: Address, error: GossipError): void {
    if (this.isContacting(address)) this.#record(address, error);
  }

  /**
   * Marks all answers as outdated. The failed member may be any seed that has answered, because a seed need not
   * advertise the address that we dial.
   */
  memberFailed(): void {
    for (const contact of this.#contacts.values()) {
      contact.isBeforeFailure = true;
      if (contact.outcome === 'answered') contact.outcome = 'outdated';
    }
  }

  /**
   * Notes a probe. If its sender is a stranger, it knows a predecessor at this address, and the seeds should have led to
   * it. This node does not join it, because it may belong to another cluster with the same key.
   */
  probedBy({ node, sourceNode }: PingMessage, host: string): void {
    const { ports, table } = this.#context;
    if (node === '' || sourceNode === '' || table.get(sourceNode) !== undefined) return;
    if (isOtherHost(this.#context, host))
      this.#caller = { name: sourceNode, at: ports.clock.now() };
  }

  /** Makes the spare seeds of a long list count. */
  useSpareTargets(): void {
    const { spare = [] } = this.#origin;
    if (spare.length === 0) return;
    this.#origin = { ...this.#origin, spare: [] };
    this.setTargets([...this.#targets, ...spare]);
  }

  /** Whether an address is this node's, and no other process can be behind it. */
  leadsToUs(address: Address): boolean {
    return isOwnAddress(this.#context, address) && !isOtherHost(this.#context, address.host);
  }

  /** Whether another contact with an address could show anything new. */
  isWorthAsking(address: Address): boolean {
    if (this.isContacting(address) || this.outcome(address) === 'answered') return false;
    if (isOwnAddress(this.#context, address)) return isOtherHost(this.#context, address.host);
    const contact = this.#contactWith(address);
    if (contact === undefined || contact.isBeforeFailure || !this.#isSpare(address)) return true;
    const isSettled = contact.askedAt - contact.since >= SPARE_PORT_MS;
    return !isSettled || this.#context.ports.clock.now() - contact.askedAt >= SPARE_PORT_PAUSE_MS;
  }

  /** Pings the hosts whose ports may only seem closed (`closed-port-seeds.ts`). */
  pingClosedPorts(): void {
    this.closedPorts.ping(this.closedSeeds().filter((it) => this.isDiscovered(it)));
  }

  /** The seeds on other hosts whose ports are closed, each at its first port. */
  closedSeeds(): SeedHost[] {
    return this.hosts().filter(
      (seed) => this.#isClosed(seed) && isOtherHost(this.#context, seed.host),
    );
  }

  /** Some of a closed host's ports may be silent, because Linux limits the rate at which a firewall refuses connections. */
  #isClosed(seed: SeedHost): boolean {
    const known = this.outcomes(seed).filter((it) => it !== undefined && it !== 'silent');
    return known.length > 0 && known.every((it) => it === 'closedPort');
  }

  /** Whether a process at one of a seed's addresses has rejected the latest contact, or replied without a member list. */
  hasTurnedUsAway(target: JoinTarget): boolean {
    const outcomes = this.hosts([target]).flatMap((seed) => this.outcomes(seed));
    return outcomes.some((it) => typeof it === 'object' || it === 'unclear');
  }

  /** Whether the seeds include the other workers on this host. */
  listsOwnRange(): boolean {
    return [...this.#listed.values()].some((seed) => this.isOwnRange(seed));
  }

  isOwnRange({ host, ports }: SeedHost): boolean {
    const { config, local } = this.#context;
    return ports.length > 1 && [local.address.host, workersHost(config)].includes(host);
  }

  #listChanged(): void {
    const [former, at] = [this.#listed, this.#context.ports.clock.now()];
    this.#listed = new Map(this.hosts().map((seed) => [seed.host, seed]));
    for (const host of this.#listed.keys())
      if (!former.has(host) && !this.#dropped.delete(host)) this.#beganAt = at;
    for (const [host, seed] of former) {
      if (this.#listed.has(host)) continue;
      const waitMs = this.#waitAfterDrop(seed, at);
      setBounded(this.#dropped, host, { at, waitMs });
      if ((waitMs ?? 0) > 0) this.#beganAt = at;
    }
    this.#context.seedChecks.seedsChanged();
    this.#changed();
  }

  /**
   * A silent host that vanishes from the seeds has not answered: one answer of DNS may be short, and a registry drops a
   * host for its very silence. But a pod that was deleted before this node's start vanishes too, within the time of a
   * cache. That is how a single replica is replaced, so such a host gets no wait, but only a warning.
   */
  #waitAfterDrop(seed: SeedHost, now: number): number | null {
    const hasAnswered = this.outcomes(seed).includes('answered') || this.#isClosed(seed);
    if (hasAnswered || !this.areLookedUp || isOnThisMachine(this.#context, seed.host)) return null;
    const { outcome, since = now } = this.#contactWith(seed) ?? {};
    const cacheMs = this.#context.config.dns.cacheMs as number;
    const [usualMs, waitMs] = this.isRegistry
      ? [DEREGISTER_MS, LAPSED_LEASE_MS]
      : [cacheMs, cacheMs];
    return outcome === 'outdated' || now - since < usualMs ? 0 : waitMs;
  }

  /** Why the process at an address rejected the latest contact, or null if it did not. */
  rejectionAt(address: Address): string | null {
    const outcome = this.outcome(address);
    return typeof outcome === 'object' ? outcome.rejection : null;
  }

  /**
   * Whether a paused (frozen) worker may be at an address: no contact with it has ended yet, it accepted a connection
   * and stayed silent, or its answer is outdated.
   */
  mayHideWorker(address: Address): boolean {
    const outcome = this.outcome(address);
    return outcome === undefined || outcome === 'frozen' || outcome === 'outdated';
  }

  /** Whether the latest contact with an address found its port closed, and no member has failed since. */
  wasClosed(address: Address): boolean {
    const contact = this.#contactWith(address);
    return contact?.outcome === 'closedPort' && !contact.isBeforeFailure;
  }

  /** For how long the contacts with an address have found its port closed. */
  closedMs(address: Address): number {
    const contact = this.#contactWith(address);
    return contact?.outcome === 'closedPort' ? this.#context.ports.clock.now() - contact.since : 0;
  }

  hasOutdatedAnswer(address: Address): boolean {
    return this.outcome(address) === 'outdated';
  }

  /**
   * The latest contact with an address. Silence from before its host could be reached does not count, or the first
   * closed port after a partition would pass for the answer of the whole host.
   */
  #contactWith(address: Address): Contact | undefined {
    const contact = this.#contacts.get(formatAddress(address));
    if (contact?.outcome !== 'silent') return contact;
    return contact.askedAt < (this.#reachedAt.get(address.host) ?? -Infinity) ? undefined : contact;
  }

  outcome(address: Address): Outcome | undefined {
    return this.#contactWith(address)?.outcome;
  }

  outcomes({ host, ports }: SeedHost): (Outcome | undefined)[] {
    return ports.map((port) => this.outcome({ host, port }));
  }

  /** Whether a port is one of `bindPorts` other than the first. */
  #isSpare({ port }: Address): boolean {
    const { bindPorts } = this.#context.config;
    return bindPorts !== null && port > bindPorts.from && port <= bindPorts.to;
  }

  #record(address: Address, error: GossipError | null, beganAt?: number): void {
    const [key, { host }, { bindPorts }] = [formatAddress(address), address, this.#context.config];
    const { askedAt: latestAt = this.#context.ports.clock.now(), answer } =
      this.#contacting.get(key) ?? {};
    const askedAt = beganAt ?? latestAt;
    const isEarly = error === null && this.#isFailedWorker(address);
    const outcome = isEarly ? 'outdated' : (answer ?? outcomeOf(error));
    this.#wasRejected ||= typeof outcome === 'object';
    const before = this.#contacts.get(key);
    const since = before?.outcome === outcome ? before.since : askedAt;
    const ports = outcome === 'closedPort' && bindPorts !== null ? portsOf(bindPorts) : null;
    if (ports !== null && !ports.some((port) => this.outcome({ host, port }) === outcome))
      setBounded(this.#reachedAt, host, askedAt);
    setBounded(this.#contacts, key, { outcome, askedAt, since, isBeforeFailure: false });
    this.#changed();
  }

  /**
   * Whether an address belongs to a worker on this host that counts as failed. A worker that wakes from a pause answers
   * before it has refuted its failure. Until then we do not know which networks it is on, so its answer counts as
   * outdated.
   */
  #isFailedWorker({ host, port }: Address): boolean {
    const { config, local, table } = this.#context;
    if (config.bindPorts === null || host !== workersHost(config)) return false;
    const advertised = { host: local.address.host, port };
    const records = table.all().filter(({ address }) => sameAddress(address, advertised));
    return records.some(({ state }) => state === 'dead') && !records.some(isMember);
  }

  get isRegistry(): boolean {
    return this.#origin.unregistered !== undefined;
  }

  /** Whether the seeds come from a function of the program. Its answers can lag as those of DNS do. */
  get isPolled(): boolean {
    const { isDiscovered, services } = this.#origin;
    return isDiscovered === true && services === undefined && !this.isRegistry;
  }

  isDiscovered({ isFromDns }: SeedHost): boolean {
    return this.#origin.isDiscovered === true || isFromDns;
  }

  hostsOf(target: JoinTarget): readonly string[] {
    const { host } = this.endpointOf(target);
    const literal = canonicalHost(host);
    return literal === null ? (this.#answers.get(host)?.hosts ?? []) : [literal];
  }

  endpointOf(target: JoinTarget): Address {
    return parseJoinTarget(target, commonPort(this.#context));
  }

  #changed(): void {
    this.#context.delegates.readiness?.onSeeds();
  }
}

/** Sets an entry, and forgets the one that was set longest ago if there are too many. */
export function setBounded<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.delete(key);
  const [oldest = key] = map.set(key, value).keys();
  if (map.size > MAX_OUTCOMES) map.delete(oldest);
}

function isDnsName(host: string): boolean {
  return canonicalHost(host) === null;
}

function outcomeOf(error: GossipError | null): Outcome {
  if (error === null) return 'answered';
  if (isRejection(error)) return { rejection: error.message };
  if (error.code === 'ERR_TIMEOUT')
    return error.fields['isConnected'] === true ? 'frozen' : 'silent';
  // The transport's own timeout for a silent connection can end the exchange a moment before ours does.
  if (error.fields['reason'] === 'idle') return 'frozen';
  if (isClosedPort(error)) return 'closedPort';
  const isUnreached = error.code === 'ERR_DIAL_FAILED' && error.fields['reason'] !== 'descriptors';
  return isUnreached ? 'silent' : 'unclear';
}
