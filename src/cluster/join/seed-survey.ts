import type { PingMessage, PushPullMessage } from '../../codec/index.ts';
import type { Address, GossipError } from '../../runtime/index.ts';
import {
  canonicalHost,
  excerpt,
  formatAddress,
  isLocalScope,
  isOutage,
  sameAddress,
} from '../../runtime/index.ts';
import {
  commonPort,
  isClosedPort,
  isMember,
  isRejection,
  isV6,
  portsOf,
  workersHost,
} from '../../memberlist/index.ts';
import type { BootstrapBlocker, PingContext, Uses } from '../../memberlist/index.ts';
import type { Listing } from './ip-families.ts';
import { closedFamilyBlocker, silentFamilyBlocker, withoutTwins } from './ip-families.ts';
import type { JoinTarget } from './join-targets.ts';
import { copyOfTarget, hasPort, parseJoinTarget } from './join-targets.ts';
import { ClosedPortSeeds } from './closed-port-seeds.ts';
import { seedMistake } from './seed-mistakes.ts';
import type { ListOrigin } from './seed-source.ts';

/*
 * Records how the seeds have responded, and decides whether this node may conclude that no cluster exists yet.
 *
 * A seed that is an IP address cannot be out of date, so it is enough to have tried it. A DNS answer may come from a
 * cache, and so lack members. It counts as current once it lists this node, because it is then newer than the node.
 * Every host in the answer must also have replied in some way. Each reason why a cluster may still exist is called a
 * blocker. A worker is one of several processes that share the ports of `bindPorts` on a host.
 */

type Context = Uses<'config' | 'delegates' | 'local' | 'ports' | 'table' | 'warn'> &
  Pick<PingContext, 'pinger'> & {
    readonly seedChecks: { seedsChanged(): void };
  };

/** One address of a seed. */
export interface SeedHost extends Address {
  /** Whether the seed names the port, and the latest contact found nothing listening there. */
  readonly namesClosedPort: boolean;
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

/** A host that the seeds no longer list. */
interface Drop {
  readonly at: number;
  /** How long it may still hold the tables. Null if it had answered, or the operator has taken it off a fixed list. */
  readonly waitMs: number | null;
}

/** A member that stops takes itself off a registry within the first time. One that is cut off gets the second. */
const DEREGISTER_MS = 5_000;
const LAPSED_LEASE_MS = 120_000;
/** An unused port of a host's range is asked at every search for this long, and then once a minute. */
const SPARE_PORT_MS = 120_000;
const SPARE_PORT_PAUSE_MS = 60_000;
/** How long a stranger's probe counts. Members call a failed one every few seconds. */
const CALLER_MS = 20_000;
const NO_STEP = 'no step is needed';
const LIST_CURE = 'use seeds that list all replicas, ready or not';
const SEED_CURE = 'if that host is gone for good, delete its pod or take it off the seeds';
export const OWN_PORTS =
  'its own ports: NETWORKDB_PORTS=17946-17977 for joinCluster(), or the option bindPorts: { from: 17946, to: 17977 }';
const REJECTION_CURE = `if that is your cluster, give this member the same CLUSTER_KEYS and NETWORKDB_LABEL; if it belongs to another service, give yours ${OWN_PORTS}`;

/** The most outcomes that are kept. The oldest is forgotten first, and its address is then contacted again. */
const MAX_OUTCOMES = 8_192;

/** The results of all lookups and contacts of seeds. */
export class SeedSurvey {
  readonly #context: Context;
  #targets: readonly JoinTarget[] = [];
  #origin: ListOrigin = {};
  /** Clock time at which the search began, or the seeds last listed a new host or dropped a silent one. */
  #beganAt: number | null = null;
  /** The latest answer for each DNS name among the targets. A name that does not exist has no hosts and no `failure`. */
  #answers = new Map<string, { readonly hosts: readonly string[]; readonly failure?: string }>();
  readonly #contacts = new Map<string, Contact>();
  /** For each host with closed ports, when the contact began that found the first. */
  readonly #reachedAt = new Map<string, number>();
  /** The contacts that are under way, each with the outcome that the content of its answer gives it. */
  readonly #contacting = new Map<string, { readonly askedAt: number; answer?: Outcome }>();
  /** The latest node on another host that has probed this address without being known here. */
  #caller: { readonly name: string; readonly at: number } | null = null;
  readonly #closedPorts: ClosedPortSeeds;
  /** By host, what the seeds list now, and what they no longer do. */
  #listed = new Map<string, SeedHost>();
  readonly #dropped = new Map<string, Drop>();

  constructor(context: Context) {
    this.#context = context;
    this.#closedPorts = new ClosedPortSeeds(context);
  }

  get targets(): readonly JoinTarget[] {
    return this.#targets;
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
    const names = targets.map((target) => this.#endpointOf(target).host).filter(isDnsName);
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
      const { host: written, port } = this.#endpointOf(target);
      const [namesPort, isFromDns] = [hasPort(target), isDnsName(written)];
      const ports = bindPorts === null || namesPort ? [port] : portsOf(bindPorts);
      return this.#hostsOf(target).map((host) => {
        const namesClosedPort = namesPort && this.#outcome({ host, port }) === 'closedPort';
        return { host, port, namesClosedPort, ports, isFromDns };
      });
    });
  }

  /** The hosts of the seeds that are silent, refuse our keys, or have not been heard yet. */
  unansweredHosts(): string[] {
    const hosts = this.hosts().filter((seed) => {
      const outcome = this.#outcome(seed) ?? 'silent';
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
    else if (hasSilentReplica === true && this.#isOtherHost(address.host))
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
    if (this.#isOtherHost(host)) this.#caller = { name: sourceNode, at: ports.clock.now() };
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
    return isOwnAddress(this.#context, address) && !this.#isOtherHost(address.host);
  }

  /** Whether another contact with an address could show anything new. */
  isWorthAsking(address: Address): boolean {
    if (this.isContacting(address) || this.#outcome(address) === 'answered') return false;
    if (isOwnAddress(this.#context, address)) return this.#isOtherHost(address.host);
    const contact = this.#contactWith(address);
    if (contact === undefined || contact.isBeforeFailure || !this.#isSpare(address)) return true;
    const isSettled = contact.askedAt - contact.since >= SPARE_PORT_MS;
    return !isSettled || this.#context.ports.clock.now() - contact.askedAt >= SPARE_PORT_PAUSE_MS;
  }

  /** Pings the hosts whose ports may only seem closed (`closed-port-seeds.ts`). */
  pingClosedPorts(): void {
    this.#closedPorts.ping(this.closedSeeds().filter((it) => this.#isDiscovered(it)));
  }

  /** The seeds on other hosts whose ports are closed, each at its first port. */
  closedSeeds(): SeedHost[] {
    return this.hosts().filter((seed) => this.#isClosed(seed) && this.#isOtherHost(seed.host));
  }

  /** Some of a closed host's ports may be silent, because Linux limits the rate at which a firewall refuses connections. */
  #isClosed(seed: SeedHost): boolean {
    const known = this.#outcomes(seed).filter((it) => it !== undefined && it !== 'silent');
    return known.length > 0 && known.every((it) => it === 'closedPort');
  }

  /** Whether a process at one of a seed's addresses has rejected the latest contact, or replied without a member list. */
  hasTurnedUsAway(target: JoinTarget): boolean {
    const outcomes = this.hosts([target]).flatMap((seed) => this.#outcomes(seed));
    return outcomes.some((it) => typeof it === 'object' || it === 'unclear');
  }

  /** The answers that the seeds still owe. @param savedPeers - a rejection there counts like one from a seed */
  blockers(savedPeers: readonly Address[]): BootstrapBlocker[] {
    const isAlone = this.#context.table.memberCount() <= 1;
    const blockers = savedPeers.flatMap((address) => {
      const rejection = this.rejectionAt(address);
      const who = `the seed ${formatAddress(address)}`;
      return rejection === null ? [] : rejectedBy(who, rejection, !isAlone);
    });
    blockers.push(...this.#failedLookups());
    const text = this.#origin.unregistered?.();
    const cure = 'repair the registry, or the permission to write to it';
    if (text !== undefined) blockers.push({ kind: 'silent', text, cure, isFutile: true });
    const ofHosts = this.#withMinority(this.#targets.flatMap((it) => this.#targetBlockers(it)));
    return blockers.concat(ofHosts, this.#staleNames(), this.#droppedHosts(), this.#oldAnswer());
  }

  /** Whether the seeds include the other workers on this host. */
  listsOwnRange(): boolean {
    return [...this.#listed.values()].some((seed) => this.#isOwnRange(seed));
  }

  #isOwnRange({ host, ports }: SeedHost): boolean {
    const { config, local } = this.#context;
    return ports.length > 1 && [local.address.host, workersHost(config)].includes(host);
  }

  /**
   * Whether a host is missing from seeds that would list it: they did so earlier, or they are a name that lists this
   * node. A fixed list that never had the host says nothing, because it need not name every member.
   */
  isDelisted(host: string): boolean {
    if (this.#listed.has(host) || isOwnHost(this.#context, host)) return false;
    if ([...this.#failedLookups(), ...this.#staleNames()].some((it) => it.isLookup)) return false;
    const [drop, ownHost] = [this.#dropped.get(host), this.#context.local.address.host];
    // A list of host names is a fixed list too, so only seeds that are one name count.
    const isOneName = this.#targets.length === 1 && this.#listed.get(ownHost)?.isFromDns === true;
    if (drop === undefined) return isOneName && !this.#mayBeNewerThanAnswer(host);
    const waitMs = this.#isRegistry ? LAPSED_LEASE_MS : (drop.waitMs ?? 0);
    return this.#context.ports.clock.now() - drop.at >= waitMs;
  }

  /** Whether a member on a host has run so lately that a cached answer may predate its start. */
  #mayBeNewerThanAnswer(host: string): boolean {
    const { config, ports, table } = this.#context;
    const since = ports.clock.now() - (config.dns.cacheMs as number);
    return table.all().some((it) => it.address.host === host && it.stateChangedAt > since);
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
    const hasAnswered = this.#outcomes(seed).includes('answered') || this.#isClosed(seed);
    if (hasAnswered || !this.areLookedUp || this.#isOnThisMachine(seed.host)) return null;
    const { outcome, since = now } = this.#contactWith(seed) ?? {};
    const cacheMs = this.#context.config.dns.cacheMs as number;
    const [usualMs, waitMs] = this.#isRegistry
      ? [DEREGISTER_MS, LAPSED_LEASE_MS]
      : [cacheMs, cacheMs];
    return outcome === 'outdated' || now - since < usualMs ? 0 : waitMs;
  }

  #droppedHosts(): BootstrapBlocker[] {
    const now = this.#context.ports.clock.now();
    return [...this.#dropped].flatMap(([host, { at, waitMs }]) => {
      if (waitMs === null) return [];
      const text = `the seeds no longer list ${host}, which had not answered`;
      return { kind: 'dropped', text, cure: NO_STEP, host, waitMs: now - at < waitMs ? waitMs : 0 };
    });
  }

  /** Why the process at an address rejected the latest contact, or null if it did not. */
  rejectionAt(address: Address): string | null {
    const outcome = this.#outcome(address);
    return typeof outcome === 'object' ? outcome.rejection : null;
  }

  /**
   * Whether a paused (frozen) worker may be at an address: no contact with it has ended yet, it accepted a connection
   * and stayed silent, or its answer is outdated.
   */
  mayHideWorker(address: Address): boolean {
    const outcome = this.#outcome(address);
    return outcome === undefined || outcome === 'frozen' || outcome === 'outdated';
  }

  /** Whether the latest contact with an address found its port closed, and no member has failed since. */
  wasClosed(address: Address): boolean {
    const contact = this.#contactWith(address);
    return contact?.outcome === 'closedPort' && !contact.isBeforeFailure;
  }

  hasOutdatedAnswer(address: Address): boolean {
    return this.#outcome(address) === 'outdated';
  }

  /** See `ReadinessEvidence.isOnlySeed`. */
  listsOnlyUs(): boolean {
    if (this.#answers.size === 0 && !this.#isPolled) return false;
    const isOurs = (host: string): boolean => isOwnHost(this.#context, host);
    return (
      this.#listed.has(this.#context.local.address.host) && [...this.#listed.keys()].every(isOurs)
    );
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

  #outcome(address: Address): Outcome | undefined {
    return this.#contactWith(address)?.outcome;
  }

  #outcomes({ host, ports }: SeedHost): (Outcome | undefined)[] {
    return ports.map((port) => this.#outcome({ host, port }));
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
    const before = this.#contacts.get(key);
    const since = before?.outcome === outcome ? before.since : askedAt;
    const ports = outcome === 'closedPort' && bindPorts !== null ? portsOf(bindPorts) : null;
    if (ports !== null && !ports.some((port) => this.#outcome({ host, port }) === outcome))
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

  /** Returns a blocker for the seed source and for each DNS name that has given no answer. */
  #failedLookups(): BootstrapBlocker[] {
    const { missing, spare = [] } = this.#origin;
    const texts = missing === undefined ? [] : [missing];
    for (const [name, { failure }] of this.#answers)
      if (failure !== undefined) texts.push(`the lookup of ${name} ${failure}`);
    if (spare.length > 0) texts.push(`${spare.length} of its seeds have not been asked yet`);
    const cure = 'repair the lookup of the seeds';
    return texts.map((text) => ({ kind: 'silent', text, cure, isLookup: true }));
  }

  /**
   * Returns a blocker for each lookup whose answer does not list this node, unless it names another machine of a fixed
   * list. The host names of an SRV answer count as one name. An empty answer may only be between two others.
   */
  #staleNames(): BootstrapBlocker[] {
    const services = this.#origin.services ?? [];
    const hostOf = (target: JoinTarget): string => this.#endpointOf(target).host;
    const ofServices = new Set(services.flatMap(({ targets }) => targets.map(hostOf)));
    const plain = [...this.#answers.keys()].filter((name) => !ofServices.has(name));
    const names = [...services, ...plain.map((name) => ({ name, targets: [{ host: name }] }))];
    const isFixed = this.#isFixedList();
    const blockers = names.flatMap(({ name, targets }): BootstrapBlocker[] => {
      const isLookup = this.hosts(targets).length === 0;
      if (!isLookup && (isFixed || this.#listsUs(targets))) return [];
      const text = isLookup
        ? `DNS has no address for ${name}, so that name is wrong or not published yet`
        : `DNS does not list this member under ${name}, so its answer may be out of date`;
      return [{ kind: 'stale', text, cure: LIST_CURE, isLookup }];
    });
    if (!this.#isPolled || this.#listsUs() || isLocalScope(this.#context.local.address.host))
      return blockers;
    const text = 'its seed source does not list this member, so its answer may be out of date';
    const isLookup = this.#listed.size === 0;
    return [...blockers, { kind: 'stale', text, cure: LIST_CURE, isFutile: true, isLookup }];
  }

  #listsUs(targets?: readonly JoinTarget[]): boolean {
    return this.hosts(targets).some(({ host }) => isOwnHost(this.#context, host));
  }

  /** An answer that lists this node can still be old, if a predecessor had its address. */
  #oldAnswer(): BootstrapBlocker[] {
    const { local, ports, table } = this.#context;
    const { name = '', at = -Infinity } = this.#caller ?? {};
    const isCalled = ports.clock.now() - at < CALLER_MS && table.get(name) === undefined;
    if (isCalled && this.areLookedUp) {
      const text = `${excerpt(name)} probes this address, but the seeds do not lead to it, so they may be out of date`;
      return [{ kind: 'stale', text, cure: LIST_CURE }];
    }
    if (!this.listsOnlyUs() || isLocalScope(local.address.host)) return [];
    const text = 'its seeds list only this member, and may not list others yet';
    return [{ kind: 'lone', text, cure: NO_STEP }];
  }

  get #isRegistry(): boolean {
    return this.#origin.unregistered !== undefined;
  }

  /** Whether the seeds come from a function of the program. Its answers can lag as those of DNS do. */
  get #isPolled(): boolean {
    const { isDiscovered, services } = this.#origin;
    return isDiscovered === true && services === undefined && !this.#isRegistry;
  }

  #targetBlockers(target: JoinTarget): BootstrapBlocker[] {
    const seeds = this.hosts([target]);
    const blockers = seeds.flatMap((seed) => {
      const blocker = this.#hostBlocker(target, seed);
      return blocker === null ? [] : { ...blocker, host: seed.host };
    });
    if (!blockers.some(({ mayBeTwin }) => mayBeTwin === true)) return blockers;
    const hasAnswered = (host: string): boolean =>
      isOwnHost(this.#context, host) ||
      seeds.some((it) => it.host === host && this.#outcomes(it).includes('answered'));
    return withoutTwins(blockers, { ...this.#listing(target), hasAnswered });
  }

  #hostBlocker(target: JoinTarget, seed: SeedHost): BootstrapBlocker | null {
    const { host, isFromDns } = seed;
    const silent = (
      what: string,
      cure: string,
      more: Partial<BootstrapBlocker>,
    ): BootstrapBlocker => {
      return { kind: 'silent', text: `the seed ${host} ${what}`, cure, ...more };
    };
    const isOwn = (port: number): boolean => isOwnAddress(this.#context, { host, port });
    const outcomes = seed.ports.map((port) =>
      isOwn(port) ? 'closedPort' : this.#outcome({ host, port }),
    );
    const hasAnswered = outcomes.includes('answered');
    const rejected = outcomes.find((outcome) => typeof outcome === 'object');
    if (rejected !== undefined)
      return { ...rejectedBy(`the seed ${host}`, rejected.rejection, hasAnswered), rejecter: host };
    // A sidecar proxy accepts connections to unused ports too, which makes them look like paused workers. It does not
    // intercept loopback, over which this node searches its own host (`bootstrap-blockers.ts`).
    if (this.#isOwnRange(seed) && !outcomes.includes(undefined)) return null;
    // One answer is enough for a host, because the worker that gave it searches the other ports of its host itself, and
    // says so if a replica is silent there. We cannot judge those ports from here: a firewall or a sidecar proxy would
    // make the unused ones look silent.
    if (outcomes.includes('partial')) {
      const what = 'answers, but another replica on that host does not';
      return silent(what, 'let that process run, or end it', { mayBeWorker: true });
    }
    if (hasAnswered) return null;
    if (outcomes.includes('astray')) {
      const what = 'answers, but advertises an address at which this member does not reach it';
      return silent(what, 'correct its NETWORKDB_ADVERTISE', { isFutile: true });
    }
    if (outcomes.includes('outdated'))
      return silent('has not answered since a member failed', SEED_CURE, {
        isMute: true,
        isOutdated: true,
      });
    const isOpen = outcomes.some((it) => it === undefined || it === 'frozen' || it === 'unclear');
    if (!isOpen && outcomes.includes('closedPort')) return this.#closedBlocker(target, seed);
    const isUnreached = outcomes.every((it) => it === undefined || it === 'silent');
    if (isUnreached && isFromDns && isV6(host) !== isV6(this.#context.local.address.host))
      return silentFamilyBlocker(host);
    const isFutile = !isOpen && !isFromDns;
    const mayBeWorker = outcomes.every((it) => it === undefined);
    return silent('has not answered', SEED_CURE, { isMute: true, isFutile, mayBeWorker });
  }

  /**
   * Whether each seed is one machine: an address, or a name that gives one. Names count only if this machine is among
   * them, because otherwise they may be those of services that have one replica each.
   */
  #isFixedList(): boolean {
    if (this.#origin.isDiscovered === true) return false;
    if (this.#targets.some((target) => this.#hostsOf(target).length > 1)) return false;
    return this.#answers.size === 0 || this.#listsUs();
  }

  /** Marks the silent hosts of a fixed list, if most of its hosts have answered. */
  #withMinority(blockers: BootstrapBlocker[]): BootstrapBlocker[] {
    if (blockers.length === 0 || !this.#isFixedList()) return blockers;
    const silent = new Set(blockers.filter(({ isMute }) => isMute).map(({ host }) => host));
    if (2 * silent.size >= this.#listed.size) return blockers;
    return blockers.map((it) => (it.isMute === true ? { ...it, kind: 'minority' } : it));
  }

  /** Returns a blocker if a host's closed ports do not prove that no member runs there. */
  #closedBlocker(target: JoinTarget, seed: SeedHost): BootstrapBlocker | null {
    const [{ config, local }, { host }] = [this.#context, seed];
    if (this.#isOnThisMachine(host)) return null;
    const isUnheard = isV6(host) && !isV6(config.bindAddress ?? local.address.host);
    const ofFamily = isUnheard ? closedFamilyBlocker(host, this.#listing(target)) : null;
    return ofFamily ?? (this.#isDiscovered(seed) ? this.#closedPorts.blockerAt(host) : null);
  }

  #listing(target: JoinTarget): Listing {
    const { local, table } = this.#context;
    return {
      ownHost: local.address.host,
      hosts: this.#hostsOf(target),
      allHosts: this.#targets.flatMap((each) => this.#hostsOf(each)),
      memberHosts: table.all().map(({ address }) => address.host),
      isOurs: (host) => this.#isOnThisMachine(host),
    };
  }

  /** Members that each bind one address of a machine are hosts of their own. A laptop's `localhost` is none. */
  #isOtherHost(host: string): boolean {
    const { config, local } = this.#context;
    if (config.bindAddress !== local.address.host) return !this.#isOnThisMachine(host);
    return ![local.address.host, '127.0.0.1', '::1'].includes(host);
  }

  #isOnThisMachine(host: string): boolean {
    return isLocalScope(host) || isOwnHost(this.#context, host);
  }

  #isDiscovered({ isFromDns }: SeedHost): boolean {
    return this.#origin.isDiscovered === true || isFromDns;
  }

  #hostsOf(target: JoinTarget): readonly string[] {
    const { host } = this.#endpointOf(target);
    const literal = canonicalHost(host);
    return literal === null ? (this.#answers.get(host)?.hosts ?? []) : [literal];
  }

  #endpointOf(target: JoinTarget): Address {
    return parseJoinTarget(target, commonPort(this.#context));
  }

  #changed(): void {
    this.#context.delegates.readiness?.onSeeds();
  }
}

/** Whether an address is this node's. */
export function isOwnAddress(context: Uses<'local' | 'ports'>, { host, port }: Address): boolean {
  return port === context.local.address.port && isOwnHost(context, host);
}

/**
 * Whether a host is one of this machine's addresses. That includes loopback, to which `/etc/hosts` often maps the
 * machine's name.
 */
export function isOwnHost({ local, ports }: Uses<'local' | 'ports'>, host: string): boolean {
  if (host === local.address.host) return true;
  // If this node advertises a loopback address, such as 127.0.0.2, any other loopback address belongs to another
  // member.
  if (isLocalScope(local.address.host)) return false;
  return isLocalScope(host) || ports.transport.interfaceAddresses().some((it) => it.host === host);
}

/** Sets an entry, and forgets the one that was set longest ago if there are too many. */
function setBounded<Value>(map: Map<string, Value>, key: string, value: Value): void {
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

/** @param hasCompany - whether another worker has accepted this node */
export function rejectedBy(who: string, message: string, hasCompany: boolean): BootstrapBlocker {
  const text = `${who} refuses this member: ${message}`;
  return { kind: hasCompany ? 'silent' : 'rejected', text, cure: REJECTION_CURE };
}
