import type { Address } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { Peer, Pinger } from '../packets/pinger.ts';
import type { LostMembers } from './lost-members.ts';

type Context = Uses<'delegates' | 'endpoints' | 'events' | 'local' | 'table'> & {
  readonly seeds: { unansweredHosts(): string[] };
  readonly pinger: Pinger;
  readonly rejoin: { readonly lost: LostMembers };
};

/**
 * Tells which failed members may still run behind a partition, and so whether this side is the larger one. A firewall
 * that rejects connections makes the other side look crashed, and nothing here can tell the two apart.
 */
export class AbsentMembers {
  readonly #context: Context;
  readonly #pinged = new WeakSet<Peer>();
  /** The failed members that we reach, but with which we share no key. */
  readonly #strangers = new WeakSet<Peer>();
  /** The hosts on which we have known a member, oldest first. */
  readonly #knownHosts = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
    context.events.listeners.on('join', ({ host }) => {
      const [oldest = host] = this.#knownHosts.add(host);
      if (this.#knownHosts.size > MAX_HOSTS) this.#knownHosts.delete(oldest);
    });
  }

  /** The failed members that nobody has replaced or forgotten, and whose ports are not closed. */
  names(): string[] {
    const { delegates, endpoints, rejoin } = this.#context;
    const hasEnded = (name: string): boolean => {
      const peer = rejoin.lost.get(name);
      const holder = peer && endpoints.find(peer.address);
      return rejoin.lost.hasEnded(name) || (holder?.state === 'alive' && holder.name !== name);
    };
    return (delegates.mayStillRun?.() ?? rejoin.lost.names()).filter((it) => !hasEnded(it)).sort();
  }

  /**
   * The seeds that do not answer, and on which we have never known a member. A member that starts behind a partition
   * sees no failure, so they are its only sign of the other side. Addresses of the other IP family may be twins.
   */
  strangeSeeds(): string[] {
    const { local, seeds } = this.#context;
    const isOurFamily = (host: string): boolean =>
      host.includes(':') === local.address.host.includes(':');
    return seeds
      .unansweredHosts()
      .filter((host) => isOurFamily(host) && !this.#knownHosts.has(host));
  }

  /**
   * Whether so many members, by default all live ones, are a majority. If not, it looks for closed ports among the absent.
   *
   * @param countsStrangers - whether such seeds, and members that refuse all our keys, count against it
   */
  isMajority(count?: number, countsStrangers = true): boolean {
    const { pinger, rejoin, table } = this.#context;
    const absent = this.names()
      .map((name) => rejoin.lost.get(name))
      .filter((peer) => countsStrangers || peer === undefined || !this.#strangers.has(peer));
    const against = absent.length + (countsStrangers ? this.strangeSeeds().length : 0);
    if (2 * (count ?? table.memberCount()) > table.memberCount() + against) return true;
    for (const peer of absent) {
      if (peer === undefined || this.#pinged.has(peer)) continue;
      this.#pinged.add(peer);
      pinger.streamPing(peer, PING_MS, (it) =>
        rejoin.lost.noteAttempt(peer.name, it === 'refused'),
      );
    }
    return false;
  }

  /** Notes that the process at an address has refused all our keys. */
  refusedBy(address: Address): void {
    const { lost } = this.#context.rejoin;
    for (const peer of lost.names().flatMap((name) => lost.get(name) ?? []))
      if (sameAddress(peer.address, address)) this.#strangers.add(peer);
  }
}

const MAX_HOSTS = 8192;
const PING_MS = 3000;
