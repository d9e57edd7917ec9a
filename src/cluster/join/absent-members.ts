import { NO_BYTES } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import type {
  InheritedFailure,
  Member,
  MemberRecord,
  Peer,
  Pinger,
  Uses,
} from '../../memberlist/index.ts';
import { isMember } from '../../memberlist/index.ts';
import type { LostMembers } from './lost-members.ts';
import type { SeedHost } from './seed-survey.ts';
import { isOwnHost } from './own-host.ts';

type Context = Uses<'delegates' | 'endpoints' | 'events' | 'local' | 'ports' | 'table'> & {
  readonly seeds: { hosts(): Address[]; unansweredHosts(): string[] };
  readonly keyManager: { readonly shutOut: { readonly reason: string | null } };
  readonly pinger: Pinger;
  readonly rejoin: { readonly lost: LostMembers };
};

/** The clock times at which we first listed a member, last had a sign of its life, and saw it fail or leave. */
type Run = Pick<MemberRecord, 'name' | 'address' | 'startId'> &
  Record<'listedAt' | 'heardAt' | 'goneAt', number>;

/** Members that fell silent together, and how many members of that time have outlived them. */
interface Group {
  readonly names: readonly string[];
  readonly witnesses: number;
}

/**
 * Tells which failed members may still run behind a partition, and so whether this side is the larger one. A firewall
 * that rejects connections makes the other side look crashed, and nothing here can tell the two apart.
 *
 * Either side can gain members, so each failure must have been outlived by most of those that were there before it.
 * A newcomer has seen no such failure. It inherits those that outnumbered this side (`outnumbering()`), so that a deploy
 * does not erase them, and hears of later doubts in the answers of the others (`isOutnumbered`).
 * The members that end a partition are no newcomers, unless this side was the larger one, and may have gone on without them.
 */
export class AbsentMembers {
  readonly #context: Context;
  readonly #pinged = new WeakSet<Peer>();
  /** The failed members that we reach, but with which we share no key. */
  readonly #strangers = new WeakSet<Peer>();
  /** For each inherited failure, when we last tried its port, and whether that was closed. */
  readonly #ports = new WeakMap<Peer, { readonly triedAt: number; isClosed: boolean }>();
  /** The runs that have ended, in that order. */
  readonly #runs: Run[] = [];

  constructor(context: Context) {
    this.#context = context;
    const { endpoints, events, ports, table } = context;
    const onGone = ({ host, name, port, state }: Member): void => {
      const [address, goneAt] = [{ host, port }, ports.clock.now()];
      const { listedAt = goneAt, startId = NO_BYTES } = table.get(name) ?? {};
      const probedAt = context.delegates.absences?.heardAt(name) ?? -Infinity;
      const lastSign = state === 'left' ? goneAt : Math.max(endpoints.heardAt(address), probedAt);
      const heardAt = Math.min(Math.max(lastSign, listedAt, goneAt - DETECTION_MS), goneAt);
      this.#runs.push({ name, address, startId, listedAt, heardAt, goneAt });
      if (this.#runs.length > MAX_RUNS) this.#runs.shift();
    };
    events.listeners.on('fail', onGone);
    events.listeners.on('leave', onGone);
  }

  get hasMetMember(): boolean {
    return this.#runs.length > 0 || this.#context.table.memberCount() > 1;
  }

  /** What we tell others. A joiner is not told of our suspects, so our earlier members must outnumber those too. */
  get isOutnumbered(): boolean {
    return !this.isMajority() || this.#outnumberingSuspects() !== null;
  }

  /** The members that failed together, or are suspects, and are at least as many as their witnesses. */
  outnumbering(): Map<string, number> {
    const groups = [this.#outnumberingSuspects(), this.#outnumberingFailures(this.#failed())];
    return new Map(groups.flatMap((it) => it?.names.map((name) => [name, it.witnesses]) ?? []));
  }

  /** The failed members that may still run, and that a revocation would shut out. A replacement is no proof of an end. */
  names(): string[] {
    return [...this.#failed(), ...this.#inherited()].map(({ name }) => name).sort();
  }

  /** The members that had failed before we came, and whose ports are not closed. After a deploy, nobody else names them. */
  async reportedNames(): Promise<string[]> {
    const { delegates, pinger } = this.#context;
    const isClosed = (peer: Peer): Promise<boolean> =>
      new Promise((resolve) =>
        pinger.streamPing(peer, CLOSED_MS, (outcome) => resolve(outcome === 'refused')),
      );
    const reported = delegates.absences?.reported() ?? [];
    const closed = await Promise.all(reported.slice(0, MAX_PINGS).map(isClosed));
    return reported.filter((_, at) => closed[at] !== true).map(({ name }) => name);
  }

  silentSeeds(): string[] {
    return this.#otherHosts(this.#context.seeds.unansweredHosts(), []);
  }

  /**
   * The seeds that do not answer, and on which we have never known a member. A member that starts behind a partition
   * sees no failure, so they are its only sign of the other side.
   */
  strangeSeeds(): string[] {
    const silent = this.silentSeeds();
    const known = silent.length === 0 ? [] : this.#known().map(({ host }) => host);
    return this.#otherHosts(silent, known);
  }

  /** Whether we have ever known a member at a seed's address. */
  hasKnown({ host, ports }: SeedHost): boolean {
    return this.#known().some((it) => it.host === host && ports.includes(it.port));
  }

  /**
   * Whether so many members, by default all live ones, are a majority. If not, it looks for closed ports among the absent.
   *
   * @param countsStrangers - whether such seeds, and members that refuse all our keys, count against it
   */
  isMajority(count?: number, countsStrangers = true): boolean {
    const { keyManager, pinger, rejoin, seeds, table } = this.#context;
    // The cluster has gone on without a member that is shut out, whoever has stopped or been forgotten since.
    if (countsStrangers && keyManager.shutOut.reason !== null) return false;
    const failed = this.#failed().filter((it) => countsStrangers || !it.isStranger);
    const strange = countsStrangers ? this.strangeSeeds().length : 0;
    const listed = strange === 0 ? [] : seeds.hosts().map(({ host }) => host);
    const reached = this.#otherHosts(listed, seeds.unansweredHosts()).length + 1;
    const against = failed.filter(({ isReplaced }) => isReplaced !== true).length + strange;
    const isMost = 2 * (count ?? table.memberCount()) > table.memberCount() + against;
    const inherited = this.#inherited().filter((it) => countsStrangers || !this.#strangers.has(it));
    const areOutlived =
      this.#outnumberingFailures(failed) === null &&
      inherited.every(({ witnesses }) => witnesses > inherited.length);
    if (isMost && reached > strange && areOutlived) return true;
    for (const peer of inherited) this.#tryPort(peer);
    for (const peer of failed.flatMap((it) => it.peer ?? [])) {
      if (this.#pinged.has(peer)) continue;
      this.#pinged.add(peer);
      pinger.streamPing(peer, PING_MS, (it) =>
        rejoin.lost.noteAttempt(peer.name, it === 'refused'),
      );
    }
    return false;
  }

  /** Notes that the process at an address has refused all our keys. */
  refusedBy(address: Address): void {
    for (const peer of [...this.#failed().flatMap((it) => it.peer ?? []), ...this.#inherited()])
      if (sameAddress(peer.address, address)) this.#strangers.add(peer);
  }

  #known(): Address[] {
    const { delegates, table } = this.#context;
    const left = delegates.absences?.left() ?? [];
    return [...this.#runs, ...table.all(), ...left].map(({ address }) => address);
  }

  /** The inherited failures whose ports we have not found closed. */
  #inherited(): InheritedFailure[] {
    const all = this.#context.delegates.absences?.inherited() ?? [];
    return all.filter((it) => this.#ports.get(it)?.isClosed !== true);
  }

  #tryPort(peer: Peer): void {
    const { pinger, ports } = this.#context;
    const triedAt = ports.clock.now();
    if (triedAt - (this.#ports.get(peer)?.triedAt ?? -Infinity) < RETRY_MS) return;
    const port = { triedAt, isClosed: false };
    this.#ports.set(peer, port);
    pinger.streamPing(peer, PING_MS, (outcome) => (port.isClosed = outcome === 'refused'));
  }

  #outnumberingSuspects(): Group | null {
    const all = this.#context.table.all();
    const suspects = all.filter(({ state }) => state === 'suspect');
    if (suspects.length === 0) return null;
    const since = Math.min(...suspects.map(({ stateChangedAt }) => stateChangedAt));
    const witnesses = countEarlier(all.filter(isMember), since) - suspects.length;
    if (witnesses > suspects.length) return null;
    return { names: suspects.map(({ name }) => name), witnesses: Math.max(1, witnesses) };
  }

  /** The failed members that nobody has forgotten, and whose ports are neither closed nor another member's. */
  #failed(): { name: string; isReplaced?: boolean; isStranger: boolean; peer: Peer | undefined }[] {
    const { delegates, endpoints, rejoin } = this.#context;
    const all = delegates.absences?.failed() ?? rejoin.lost.names().map((name) => ({ name }));
    return all.flatMap((member) => {
      const peer = rejoin.lost.get(member.name);
      const holder = peer && endpoints.find(peer.address);
      const isTaken = holder?.state === 'alive' && holder.name !== member.name;
      if (isTaken || rejoin.lost.hasEnded(member.name)) return [];
      return { ...member, peer, isStranger: peer !== undefined && this.#strangers.has(peer) };
    });
  }

  /** The first group of members that fell silent together, and was not outlived by more members of that time than it has. */
  #outnumberingFailures(failed: readonly { readonly name: string }[]): Group | null {
    if (failed.length === 0) return null;
    const live = this.#context.table.all().filter(isMember);
    const isOpen = new Set(failed.map(({ name }) => name));
    const liveIds = new Map(live.map(({ name, startId }) => [name, startId.join()]));
    const returned = this.#runs.filter(({ name, startId }) => liveIds.get(name) === startId.join());
    let open = this.#runs.toReversed().filter(({ name }) => isOpen.delete(name));
    for (let first = open.at(-1); first !== undefined; first = open.at(-1)) {
      const { goneAt: failedAt } = first;
      const group = open.filter(({ heardAt }) => heardAt <= failedAt);
      const cameAt = Math.min(...group.map(({ listedAt }) => listedAt + TOGETHER_MS), failedAt);
      const silentAt = Math.max(...group.map(({ heardAt }) => heardAt), cameAt);
      const outlived = this.#runs.filter(
        (run) => run.goneAt > silentAt && (run.heardAt > failedAt || liveIds.has(run.name)),
      );
      const witnesses = countEarlier([...live, ...outlived], silentAt);
      // We were not the larger side if as many have returned as it had: the witnesses and the group.
      const all = countEarlier([...live, ...outlived, ...returned], silentAt);
      if (witnesses <= group.length && all - witnesses < witnesses + group.length)
        return { names: group.map(({ name }) => name), witnesses: Math.max(1, witnesses) };
      open = open.filter(({ heardAt }) => heardAt > failedAt);
    }
    return null;
  }

  /** Leaves out `except`, our own host, and addresses of the other IP family, which may be twins. */
  #otherHosts(hosts: readonly string[], except: readonly string[]): string[] {
    const [rest, own] = [new Set(hosts), this.#context.local.address.host];
    for (const host of except) rest.delete(host);
    const isOurFamily = (host: string): boolean => host.includes(':') === own.includes(':');
    return [...rest].filter((host) => isOurFamily(host) && !isOwnHost(this.#context, host));
  }
}

/** Counts the members that we had listed by a time. */
function countEarlier(some: readonly Pick<Run, 'name' | 'listedAt'>[], time: number): number {
  return new Set(some.flatMap(({ listedAt, name }) => (listedAt <= time ? name : []))).size;
}

const MAX_RUNS = 2048;
const PING_MS = 3000;
/** A closed port refuses a connection within this time. */
const CLOSED_MS = 1000;
const MAX_PINGS = 64;
const RETRY_MS = 10_000;
/** Members that we have listed within this time of each other have come together, as in the answer to our join. */
const TOGETHER_MS = 1000;
/** A failure is noticed within this time. It bounds the silence of a member whose packets come from another address. */
const DETECTION_MS = 60_000;
