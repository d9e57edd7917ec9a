import type { ListedNode, MemberQueries } from '../../cluster/index.ts';
import { parseJoinTarget } from '../../cluster/index.ts';
import { isClosedPort, isRejection } from '../../memberlist/index.ts';
import { machineOf } from '../../networkdb/index.ts';
import type { Address } from '../../runtime/index.ts';
import { formatAddress, GossipError, namesChecksum, sameAddress } from '../../runtime/index.ts';
import { collect, groupBy, mapSome } from './asking.ts';
import type { Status } from './status.ts';
import { MAX_REPORTED_FAILURES, readStatus } from './status.ts';
import type { SilentSeed, Survey, Surveyed } from './surveyed.ts';
import { answeredOf, canAnswer, isPresent, NOT_ASKED } from './surveyed.ts';

/*
 * Finds the whole cluster, also the parts that the seeds have lost:
 *
 *   member lists of the seeds ─▶ status of each node ─▶ the failed members that they remember
 *                                     ▲                  member lists with a new checksum
 *                                     └───────────────────────────┘
 *
 * A healthy cluster has one list, so it costs one query per member. Members that appear in a list
 * together form a group.
 */

/** The list of one member. */
export interface MemberList {
  readonly from: Address;
  readonly nodes: readonly ListedNode[];
}

/**
 * Surveys the cluster of these lists.
 *
 * @param isBrief - whether to ask only the seeds and the failed members, and trust the lists about all others
 */
export function search(
  client: MemberQueries,
  lists: readonly MemberList[],
  isBrief: boolean,
): Promise<Pick<Survey, 'members' | 'groups'>> {
  return new Search(client, lists, isBrief).run();
}

/** Asks a member for its list. */
export async function fetchList(
  client: MemberQueries,
  from: Address,
): Promise<MemberList | SilentSeed> {
  try {
    return { from, nodes: await client.members(from) };
  } catch (error) {
    if (!(error instanceof GossipError)) throw error;
    const isClosed = isClosedPort(error);
    return { address: from, message: error.message, isRejection: isRejection(error), isClosed };
  }
}

type Visit = Pick<
  Surveyed,
  'via' | 'roundTripMs' | 'status' | 'queryError' | 'isRunning' | 'absence'
>;

/** One survey in progress. */
class Search {
  readonly #client: MemberQueries;
  readonly #endsAt: number;
  readonly #isBrief: boolean;
  readonly #lists: MemberList[] = [];
  readonly #nodes = new Map<string, ListedNode>();
  /** Names whose record is the first seed's. */
  readonly #fixed: ReadonlySet<string>;
  readonly #visits = new Map<string, Visit>();
  readonly #via = new Map<string, Address>();

  constructor(client: MemberQueries, lists: readonly MemberList[], isBrief: boolean) {
    this.#client = client;
    this.#isBrief = isBrief;
    this.#endsAt = client.now() + LIMIT_MS;
    for (const { nodes } of lists.slice(0, 1)) for (const node of nodes) this.#note(node);
    this.#fixed = new Set(this.#nodes.keys());
    for (const list of lists) this.#addList(list);
  }

  async run(): Promise<Pick<Survey, 'members' | 'groups'>> {
    await mapSome(this.#lists, WIDTH, (list) => this.#identify(list));
    for (let round = 0; round < MAX_ROUNDS; round += 1) {
      const due = this.#sorted().filter((node) => this.#isDue(node));
      if (due.length === 0) break;
      await mapSome(due, WIDTH, async (node) => this.#addVisit(node, await this.#visit(node)));
      const lists = await mapSome(this.#otherViews(due), WIDTH, (at) =>
        fetchList(this.#client, at),
      );
      for (const list of lists) if ('nodes' in list) this.#addList(list);
    }
    const members = withFailures(this.#sorted().map((node) => this.#surveyed(node)));
    const groups = groupsOf(members, this.#lists);
    const grouped = new Set(groups.length > 1 ? groups.flat() : []);
    // Each side of a split holds the other dead, and the seed's side is no more right.
    const judged = (one: Surveyed): Surveyed =>
      one.state === 'dead' && grouped.has(one.name) ? { ...one, state: 'alive' } : one;
    return { members: members.map(judged), groups };
  }

  #sorted(): ListedNode[] {
    return [...this.#nodes.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** A member that was known only as failed is visited again once a list says what it can do. */
  #isDue(node: ListedNode): boolean {
    const visit = this.#visits.get(node.name);
    if (visit === undefined) return !this.#isTrusted(node);
    const wasAsked = visit.status !== null || visit.queryError !== null;
    return visit.isRunning && !wasAsked && canAnswer(node);
  }

  #isTrusted(node: ListedNode): boolean {
    if (!this.#isBrief || !isPresent(node) || this.#via.has(node.name)) return false;
    return !this.#lists.some(({ from }) => sameAddress(from, node));
  }

  #addList(list: MemberList): void {
    this.#lists.push(list);
    for (const node of list.nodes) {
      const known = this.#nodes.get(node.name);
      const isBetter = known !== undefined && !isPresent(known) && isPresent(node);
      if (known === undefined || (isBetter && !this.#fixed.has(node.name))) this.#note(node);
    }
  }

  #note(node: ListedNode): void {
    if (this.#nodes.size < MAX_NODES) this.#nodes.set(node.name, node);
  }

  #addVisit({ name }: ListedNode, visit: Visit): void {
    this.#visits.set(name, visit);
    for (const { name: failed, address, hostname, tags } of visit.status?.failed ?? []) {
      if (this.#nodes.has(failed)) continue;
      const unknown = { metadata: new Uint8Array(0), isDraining: false };
      this.#note({
        name: failed,
        ...addressIn(address),
        state: 'dead',
        hostname,
        tags,
        ...unknown,
      });
    }
  }

  /** Finds out which member a seed is, if it is given by an address that none advertises. */
  async #identify({ from, nodes }: MemberList): Promise<void> {
    if (nodes.some((node) => sameAddress(node, from))) return;
    if (!nodes.some((node) => canAnswer(node))) return;
    const status = await this.#status(from).catch(() => null);
    if (status !== null) this.#via.set(status.member, from);
  }

  async #status(at: Address, timeoutMs = STATUS_MS): Promise<Status> {
    return readStatus(await collect(this.#client.ask(at, { ask: 'status' }, timeoutMs)));
  }

  async #visit(node: ListedNode): Promise<Visit> {
    const { name, host, port, state } = node;
    const via = this.#via.get(name) ?? { host, port };
    const peer = { name, address: via };
    const silent = { ...SILENT, via };
    if (state === 'left' || via.host === '') return silent;
    if (this.#client.now() > this.#endsAt) return { ...silent, queryError: NOT_ASKED };
    if (state === 'dead') {
      // This also checks the name: another process may have the address by now.
      const outcome = await this.#client.streamPing(peer, STREAM_PING_MS);
      if (outcome !== 'answered')
        return { ...silent, absence: outcome === 'refused' ? 'closed' : outcome };
    }
    // Take the faster of two pings: the first may be lost or delayed by our own work.
    const pings = [await this.#client.ping(peer, PING_MS), await this.#client.ping(peer, PING_MS)];
    const times = pings.filter((pingMs) => pingMs !== null);
    const roundTripMs = times.length === 0 ? null : Math.min(...times);
    const pinged = { ...silent, roundTripMs, isRunning: state === 'dead' || times.length > 0 };
    if (!canAnswer(node)) return pinged;
    try {
      const status = await this.#status(via, roundTripMs === null ? UNPINGED_STATUS_MS : STATUS_MS);
      if (status.member === name) return { ...pinged, status, isRunning: !status.hasLeft };
      return { ...pinged, queryError: `its address now belongs to ${status.member}` };
    } catch (error) {
      const isClosed = roundTripMs === null && error instanceof GossipError && isClosedPort(error);
      return {
        ...pinged,
        queryError: (error as Error).message,
        absence: isClosed ? 'closed' : null,
      };
    }
  }

  /** One running member for each member list that may be new. Without a checksum, its length must tell. */
  #otherViews(visited: readonly ListedNode[]): readonly Address[] {
    const lists = this.#lists.map(({ nodes }) => nodes.filter(isPresent));
    const checksums = new Set(lists.map(namesChecksum));
    const lengths = new Set(lists.map(({ length }) => length));
    const listed = new Set(lists.flatMap((nodes) => nodes.map(({ name }) => name)));
    const others = visited.flatMap(({ name }) => {
      const { isRunning, status, via } = this.#visits.get(name) as Visit;
      const checksum = status?.membersChecksum ?? null;
      const isKnown =
        checksum === null
          ? listed.has(name) && (status === null || lengths.has(status.members))
          : checksums.has(checksum);
      return isRunning && !isKnown ? [{ view: checksum ?? name, via }] : [];
    });
    const views = [...groupBy(others, ({ view }) => view).values()];
    return views.slice(0, MAX_LISTS_PER_ROUND).map(([{ via }]) => via);
  }

  #surveyed(node: ListedNode): Surveyed {
    const { name, host, port, state, hostname, tags, isDraining } = node;
    const address = { host, port };
    const visit = this.#visits.get(name) ?? {
      ...SILENT,
      via: address,
      queryError: NOT_ASKED,
      isRunning: this.#isTrusted(node),
    };
    return {
      name,
      address,
      state,
      hostname: hostname || null,
      machine: machineOf(node.metadata),
      tags,
      isDraining,
      canAnswer: canAnswer(node),
      ...visit,
      indirect: null,
      failedAgoMs: null,
      isReplaced: false,
    };
  }
}

/** Adds what the members remember of failures, and drops the dead whom they have forgotten. */
function withFailures(members: readonly Surveyed[]): readonly Surveyed[] {
  const witnesses = answeredOf({ members });
  const reports = groupBy(
    witnesses.flatMap(({ status }) => status.failed),
    ({ name }) => name,
  );
  const isComplete = witnesses.some(({ status }) => status.failed.length < MAX_REPORTED_FAILURES);
  return members.flatMap((member) => {
    const told = reports.get(member.name);
    const isDown = member.state === 'dead' && !member.isRunning;
    if (told === undefined) return isDown && isComplete ? [] : [member];
    const failedAgoMs = told.reduce((most, { agoMs }) => Math.max(most, agoMs), 0);
    const isReplaced = isDown && told.every((report) => report.isReplaced);
    return [{ ...member, failedAgoMs, isReplaced }];
  });
}

/** Merges the lists that share a running member. The largest group comes first. */
function groupsOf(members: readonly Surveyed[], lists: readonly MemberList[]): string[][] {
  const running = new Set(members.filter(({ isRunning }) => isRunning).map(({ name }) => name));
  let groups: Set<string>[] = [];
  for (const { nodes } of lists) {
    const names = nodes.flatMap((node) =>
      isPresent(node) && running.has(node.name) ? node.name : [],
    );
    const touched = groups.filter((group) => names.some((name) => group.has(name)));
    const merged = new Set([...names, ...touched.flatMap((group) => [...group])]);
    groups = [...groups.filter((group) => !touched.includes(group)), merged];
  }
  return groups
    .filter(({ size }) => size > 0)
    .map((group) => [...group].sort())
    .sort((a, b) => b.length - a.length || (String(a[0]) < String(b[0]) ? -1 : 1));
}

function addressIn(text: string): Address {
  try {
    const { host, port } = parseJoinTarget(text, 0);
    if (formatAddress({ host, port }) === text) return { host, port };
  } catch {
    // It is listed, but not contacted.
  }
  return { host: '', port: 0 };
}

const SILENT = {
  roundTripMs: null,
  status: null,
  queryError: null,
  isRunning: false,
  absence: null,
} as const;
/** Number of members asked at once. */
const WIDTH = 128;
/** No query starts after this deadline. Many unresponsive members would otherwise take minutes. */
const LIMIT_MS = 10_000;
const MAX_ROUNDS = 5;
const MAX_LISTS_PER_ROUND = 32;
const MAX_NODES = 100_000;
const STATUS_MS = 5_000;
/** A member that has missed two pings is probably frozen. */
const UNPINGED_STATUS_MS = 2_000;
const STREAM_PING_MS = 1_000;
const PING_MS = 500;
