import type { Address } from '../../runtime/index.ts';
import { formatAddress, randomFraction } from '../../runtime/index.ts';
import { isConfined, withoutMembers } from '../../memberlist/index.ts';
import type { PingContext, Uses } from '../../memberlist/index.ts';
import type { AbsentMembers } from './absent-members.ts';
import { hasMemberOn } from './moved-seeds.ts';
import { isOwnHost } from './own-host.ts';

/*
 * An unlisted seed is one at which no member is listed. In a rolling deploy DNS always has some: pods that are starting,
 * and pods that have just stopped. Each has 32 ports, so dialling them all would be most of the deploy's cost. But a
 * separate cluster looks the same, and so does a restarted seed that has no seeds itself.
 *
 * So a member that has company pings the low ports of such a host, and exchanges member lists if one answers. Dials
 * remain for a process that gets no packets or listens on a high port, and for telling a silent host from a closed one:
 *
 *   a join                 dials the first port of `DIALLED_BY_JOIN` hosts, if its cluster outnumbers all the absent
 *   the periodic search    `SEARCHERS` members dial the first port, and the others once the host has long been unlisted
 *
 * Nobody dials a host whose member has just left, or the other ports of a host on which a member is listed. A
 * host that has never had a member is always dialled if its silence could decide who is the majority.
 */

type Context = Uses<'config' | 'delegates' | 'endpoints' | 'local' | 'ports' | 'table'> &
  Pick<PingContext, 'pinger'> & {
    readonly absent: Pick<AbsentMembers, 'names' | 'strangeSeeds'>;
    readonly seeds: { hosts(): Address[] };
  };

/** Decides which addresses one round of contacts dials. The fields are hooks of a `Joiner`. */
export interface DialRule {
  readonly choose: (endpoints: readonly Address[]) => readonly Address[];
  /** @param first - the first port that the seed has on that host */
  readonly isWanted: (to: Address, first: Address) => boolean;
}

const DIALLED_BY_JOIN = 2;
/** How many of the members that are seeds dial an unlisted one in each interval, on average. */
const SEARCHERS = 4;
/** How many of them ping it. A pod answers for a moment before all list it, and each that pings it then dials it too. */
const PINGERS = 32;
/** Workers take the low ports first. */
const PINGED_PORTS = 4;
/** A search pings about this many hosts at most, because half of the seeds are unlisted during a partition. */
const PINGED_HOSTS = 16;
/** Pods start, and DNS drops stopped ones, within this time. */
const SETTLED_MS = 30_000;

/** Chooses between a dial and a ping for the seeds at which no member is listed. */
export class UnlistedSeeds {
  readonly #context: Context;
  readonly #exchange: (to: Address) => void;
  /** For each seed that the latest search found unlisted, since when the searches have. */
  #since = new Map<string, number>();

  /** @param exchange - called with an address that has answered a ping */
  constructor(context: Context, exchange: (to: Address) => void) {
    this.#context = context;
    this.#exchange = exchange;
  }

  /** The rule for a `join`. It dials everything until a ready member is known, and the absent cannot be a majority. */
  forJoin(): DialRule {
    const { delegates, endpoints, table } = this.#context;
    const seeds: Address[] = [];
    let counted = { at: '', isMajority: false };
    let dials = DIALLED_BY_JOIN;
    const isSettled = (): boolean => {
      if (delegates.readiness?.readyMember() !== 'known') return false;
      const at = `${seeds.length} ${table.memberCount()}`;
      if (at === counted.at) return counted.isMajority;
      counted = { at, isMajority: this.#outnumbers(withoutMembers(table, seeds).length) };
      return counted.isMajority;
    };
    return {
      choose: (found) => (seeds.push(...found), found),
      isWanted: (to, first) => {
        if (endpoints.find(to) !== undefined || !this.#mayPing(to)) return true;
        const isFirst = to.port === first.port;
        if (!isFirst && hasMemberOn(this.#context, to.host)) return false;
        if (!isSettled() || (isFirst && (dials -= 1) >= 0)) return true;
        this.#ping(to, first);
        return false;
      },
    };
  }

  /** The rule for one periodic search. Each host's lot is drawn when the search gets to it. */
  forSearch(): DialRule {
    const { absent, endpoints, ports, seeds, table } = this.#context;
    const [former, since] = [this.#since, (this.#since = new Map<string, number>())];
    const now = ports.clock.now();
    const lots = new Map<string, { isDialled: boolean; isPinged: boolean }>();
    return {
      choose: (found) => {
        const unlisted = withoutMembers(table, found);
        if (unlisted.length === 0) return unlisted;
        const all = seeds.hosts();
        const unlistedCount = withoutMembers(table, all).length;
        const decisive = new Set(this.#outnumbers(unlistedCount) ? [] : absent.strangeSeeds());
        const left = table
          .all()
          .filter(({ state, stateChangedAt: at }) => state === 'left' && now - at < SETTLED_MS);
        for (const seed of unlisted) {
          const key = formatAddress(seed);
          const hasLeft = left.some(({ address }) => address.host === seed.host);
          const lot = randomFraction(ports.random);
          since.set(key, hasLeft ? now : (former.get(key) ?? now));
          const rank = lot * (all.length - unlistedCount);
          lots.set(key, {
            isDialled: !hasLeft && (rank < SEARCHERS || decisive.has(seed.host)),
            isPinged: rank < PINGERS && lot * unlistedCount < PINGED_HOSTS,
          });
        }
        return unlisted;
      },
      isWanted: (to, first) => {
        if (endpoints.find(to) !== undefined) return false;
        if (!this.#mayPing(to)) return true;
        const isFirst = to.port === first.port;
        if (!isFirst && hasMemberOn(this.#context, to.host)) return false;
        const key = formatAddress(first);
        const { isDialled = true, isPinged = true } = lots.get(key) ?? {};
        const isDue = table.memberCount() <= 1 || now - (since.get(key) ?? now) >= SETTLED_MS;
        if (isDialled && (isFirst || isDue)) return true;
        if (isPinged) this.#ping(to, first);
        return false;
      },
    };
  }

  /** Whether the members would be a majority even if so many seeds were silent. */
  #outnumbers(unlistedCount: number): boolean {
    const { absent, table } = this.#context;
    return table.memberCount() > absent.names().length + unlistedCount;
  }

  /** On its own host a node must know who runs at each port. A node without a key sends nothing to other hosts. */
  #mayPing({ host }: Address): boolean {
    const { config, ports } = this.#context;
    return !isOwnHost(this.#context, host) && !isConfined(config, ports.transport);
  }

  #ping(address: Address, first: Address): void {
    const { config, endpoints, pinger } = this.#context;
    if (address.port - first.port >= PINGED_PORTS) return;
    pinger.check({ name: '', address }, { timeoutMs: 2 * config.probe.timeoutMs }, (isThere) => {
      if (isThere && endpoints.find(address) === undefined) this.#exchange(address);
    });
  }
}
