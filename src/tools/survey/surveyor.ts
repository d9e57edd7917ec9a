import type { ListedNode, MemberQueries } from '../../cluster/index.ts';
import type { Address } from '../../runtime/index.ts';
import { formatAddress, GossipError } from '../../runtime/index.ts';
import { IndirectReports } from './indirect-reports.ts';
import type { MemberList } from './search.ts';
import { fetchList, search } from './search.ts';
import type { SilentSeed, Survey } from './surveyed.ts';
import { isPresent } from './surveyed.ts';

/** Where the client's keys come from. */
export interface KeySource {
  /** Looks for new keys, and calls {@link Surveyor.keysChanged} if there are some. */
  readonly reread: () => Promise<void>;
  /** What the operator can do when the members refuse the keys. */
  readonly advice: string;
  readonly onRefused: (error: GossipError) => void;
}

/** Surveys a cluster, once or again and again. If its seeds are gone, it turns to the members that it has seen, and then to `findMember`. */
export class Surveyor {
  readonly client: MemberQueries;
  keySource: KeySource | null = null;
  /** Searches for a member anew. A deploy may have replaced all known ones by members at other addresses. */
  findMember: (() => Promise<Address | null>) | null = null;
  readonly #seeds: () => readonly Address[];
  readonly #indirectReports: IndirectReports;
  #former: readonly Address[] = [];
  /** The seeds that took the client's present keys, and whether `#former` is from a member that did. */
  #accepting = { seeds: new Set<string>(), hasListed: true };

  /** @param known - a list that the caller has fetched already */
  constructor(
    client: MemberQueries,
    seeds: () => readonly Address[],
    known: readonly ListedNode[] = [],
  ) {
    this.#remember(known);
    this.client = client;
    this.#seeds = seeds;
    this.#indirectReports = new IndirectReports(client);
  }

  /** Asks the seeds and all members. @throws GossipError if nobody answers */
  async survey(): Promise<Survey> {
    const { lists, all } = await this.lists();
    const found = await search(this.client, lists, false);
    const results = await all;
    const whole = results.filter((result) => 'nodes' in result);
    // A slow seed may be the only way to another group.
    const heard = new Set(
      found.members.flatMap((one) => (one.isRunning && one.queryError === null ? one.name : [])),
    );
    const hasNews = whole.some(
      (list) =>
        !lists.includes(list) &&
        list.nodes.some((node) => isPresent(node) && !heard.has(node.name)),
    );
    const latest = hasNews ? await search(this.client, whole, false) : found;
    return { ...latest, silentSeeds: results.filter((result) => 'message' in result) };
  }

  /** Surveys, and adds what can be learned of the members that did not answer. @throws as {@link survey} */
  async inquire(): Promise<Survey> {
    return this.#indirectReports.complete(await this.survey());
  }

  /** Whether a member that a survey lists as present has left since. False if nobody answers. */
  async hasAnyLeft({ members }: Survey): Promise<boolean> {
    const present = new Set(members.filter(isPresent).map(({ name }) => name));
    const stayers = members.filter(({ status }) => status?.hasLeft === false);
    const { lists } = await this.#fetch(stayers.slice(0, WITNESSES).map(({ via }) => via));
    return lists.some(({ nodes }) =>
      nodes.some(({ name, state }) => state === 'left' && present.has(name)),
    );
  }

  /** Asks only the seeds and the members that they have lost, which is enough to find a split. @throws as {@link survey} */
  async glance(): Promise<Survey> {
    const { lists } = await this.lists();
    return { ...(await search(this.client, lists, true)), silentSeeds: [] };
  }

  /**
   * Asks the seeds for their member lists.
   *
   * @returns the lists that have come a second after the first, in the order of the seeds, and all outcomes
   * @throws GossipError if nobody answers, or with `ERR_KEY_MISMATCH` if members have stopped taking our key.
   * A process that still takes it has been shut out too, so it must not pass for the cluster.
   */
  async lists(): Promise<Fetched> {
    const accepting = this.#accepting;
    const { lists: given, all } = await this.#fetchSeeds();
    const answered = given.map(({ from }) => formatAddress(from));
    const isMissed =
      given.length === 0 || [...accepting.seeds].some((seed) => !answered.includes(seed));
    let rejection = rejectionsOf(isMissed ? await all : []).find(
      ({ address }) => given.length === 0 || accepting.seeds.has(formatAddress(address)),
    );
    let lists = given;
    if (given.length === 0 && rejection === undefined) {
      const former = await this.#fetch(this.#former);
      lists = former.lists;
      if (accepting.hasListed) [rejection] = rejectionsOf(await former.all);
    }
    if (lists.length === 0 && rejection === undefined) {
      const found = (await this.findMember?.()) ?? null;
      if (found !== null) ({ lists } = await this.#fetch([found]));
    }
    if (rejection !== undefined) {
      await this.keySource?.reread();
      if (accepting !== this.#accepting) return this.lists();
      const text = `the key of this command is refused by ${formatAddress(rejection.address)}: ${this.keySource?.advice ?? 'see networkdb keys'}`;
      const error = new GossipError('ERR_KEY_MISMATCH', text);
      this.keySource?.onRefused(error);
      throw error;
    }
    for (const seed of answered) accepting.seeds.add(seed);
    accepting.hasListed ||= lists.length > 0;
    if (lists[0] === undefined) {
      const why = (await all).flatMap((result) => ('message' in result ? result.message : []));
      throw new GossipError('ERR_REMOTE', ['no member answers', ...why.slice(0, 5)].join('; '));
    }
    this.#remember(lists[0].nodes);
    return { lists, all };
  }

  /** Call it when the client has other keys. Whoever took the earlier ones may rightly refuse these. */
  keysChanged(): void {
    this.#accepting = { seeds: new Set(), hasListed: false };
  }

  #remember(nodes: readonly ListedNode[]): void {
    const present = nodes.filter(isPresent).slice(0, MAX_FORMER);
    this.#former = present.map(({ host, port }) => ({ host, port }));
  }

  /**
   * Of many seeds, asks the first few, and then those that their lists lack. A DNS name may list every member, and a
   * listed member's status shows whether its list differs.
   */
  async #fetchSeeds(): Promise<Fetched> {
    const seeds = this.#seeds();
    if (seeds.length <= FEW_SEEDS) return this.#fetch(seeds);
    const first = await this.#fetch(seeds.slice(0, FIRST_SEEDS));
    const listed = new Set(
      first.lists.flatMap(({ nodes }) => nodes.filter(isPresent).map(formatAddress)),
    );
    const unlisted = seeds.slice(FIRST_SEEDS).filter((seed) => !listed.has(formatAddress(seed)));
    if (unlisted.length === 0) return first;
    const rest = await this.#fetch(unlisted, first.lists.length > 0);
    const all = Promise.all([first.all, rest.all]).then((both) => both.flat());
    return { lists: [...first.lists, ...rest.lists], all };
  }

  /** @param hasList - whether the caller has a list already, so that the time for slow seeds runs from the start */
  async #fetch(addresses: readonly Address[], hasList = false): Promise<Fetched> {
    const lists: (MemberList | undefined)[] = [];
    const { promise: isLate, resolve: goOn }: PromiseWithResolvers<void> = Promise.withResolvers();
    const startGrace = (): Promise<void> => this.client.pause(GRACE_MS).then(goOn, goOn);
    let grace = hasList ? startGrace() : undefined;
    const all = Promise.all(
      addresses.map(async (address, at) => {
        const result = await fetchList(this.client, address);
        if ('message' in result) return result;
        lists[at] = result;
        if (addresses.length > 1) grace ??= startGrace();
        return result;
      }),
    );
    await Promise.race([all, isLate]);
    return { lists: lists.filter((list) => list !== undefined), all };
  }
}

interface Fetched {
  readonly lists: readonly MemberList[];
  readonly all: Promise<readonly (MemberList | SilentSeed)[]>;
}

function rejectionsOf(results: readonly (MemberList | SilentSeed)[]): SilentSeed[] {
  return results.filter((result) => 'message' in result).filter(({ isRejection }) => isRejection);
}

const FEW_SEEDS = 16;
const FIRST_SEEDS = 3;
const WITNESSES = 4;
const MAX_FORMER = 16;
const GRACE_MS = 1_000;
