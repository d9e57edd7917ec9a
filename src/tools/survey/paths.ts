import type { MemberQueries, PathLine } from '../../cluster/index.ts';
import { groupBy, linesOf, mapSome } from './asking.ts';
import type { Survey, Surveyed } from './surveyed.ts';
import { groupNumbers, hasOtherKey, isPresent } from './surveyed.ts';

/** The result of one member probing another. */
type Trial = Omit<PathLine, 'to' | 'tcp'> & { readonly hasTcp: boolean };

/** Two members and their probes of each other; null if that member did not report. */
export interface Pair {
  readonly a: string;
  readonly b: string;
  readonly fromA: Trial | null;
  readonly fromB: Trial | null;
  /** Whether one of them encrypts with an operator's key that the other lacks, or only one could decrypt our query. */
  readonly lacksKey?: boolean;
}

/** A fault on the path between two members. */
export type PairFault =
  | 'key missing'
  | 'no path'
  | 'UDP blocked'
  | 'TCP blocked'
  | 'TCP one way'
  | 'small packets';

/** A member that is asked to probe another. */
export type Route = readonly [from: Surveyed, to: Surveyed];

/** The probes of one test. Each costs a connection, and so does each member that is asked to probe. */
export class Probes {
  readonly #client: MemberQueries;
  readonly #members: readonly Surveyed[];
  /** By the name of the member that probes, and then of its target. Null while there is no result. */
  readonly #trials = new Map<string, Map<string, Trial | null>>();

  /** @param members - all that the routes may have, in the order of the results */
  constructor(client: MemberQueries, members: readonly Surveyed[]) {
    this.#client = client;
    this.#members = members;
  }

  /** Tests the routes that have not been tried. It never rejects. @param width - how many members probe at once */
  async run(routes: readonly Route[], width: number): Promise<void> {
    const able = routes.filter(([from, to]) => from.status !== null && from !== to);
    await mapSome([...groupBy(able, ([from]) => from)], width, async ([{ name, via }, own]) => {
      const trials = this.#trials.getOrInsert(name, new Map());
      const members = [...new Set(own.map(([, to]) => to.name))].filter((to) => !trials.has(to));
      if (members.length === 0) return;
      for (const to of members) trials.set(to, null);
      try {
        const answer = this.#client.ask(via, { ask: 'probe', members });
        for await (const line of linesOf<PathLine>(answer)) {
          trials.set(String(line.to), {
            udpMs: numberOr(line.udpMs),
            hasTcp: line.tcp === 'answered',
            packetBytes: numberOr(line.packetBytes),
            maxPacketBytes: Number(line.maxPacketBytes),
          });
        }
      } catch {
        // Keep the partial answer and the other members' results.
      }
    });
  }

  /** The pairs with a result in at least one direction. */
  pairs(): Pair[] {
    const trialOf = (from: Surveyed, to: Surveyed): Trial | null =>
      this.#trials.get(from.name)?.get(to.name) ?? null;
    return this.#members.flatMap((a, at) =>
      this.#members.slice(at + 1).flatMap((b) => {
        const [fromA, fromB] = [trialOf(a, b), trialOf(b, a)];
        if (fromA === null && fromB === null) return [];
        const lacksKey =
          lacksKeyOf(a.status, b.status) ||
          lacksKeyOf(b.status, a.status) ||
          hasOtherKey(a) !== hasOtherKey(b);
        return { a: a.name, b: b.name, fromA, fromB, lacksKey };
      }),
    );
  }
}

/** Asks members to probe each other, a few members at a time. @param surveyed - at most {@link MAX_PAIRED} */
export async function tryPaths(
  client: MemberQueries,
  surveyed: readonly Surveyed[],
): Promise<readonly Pair[]> {
  const probes = new Probes(client, surveyed);
  await probes.run(routesAmong(surveyed), CONCURRENCY);
  return probes.pairs();
}

/**
 * Drops the pairs of members that answered the survey, and have stopped or frozen since. Their probes look like those
 * of a blocked path.
 */
export async function betweenSurvivors(
  client: MemberQueries,
  { members }: Survey,
  pairs: readonly Pair[],
): Promise<readonly Pair[]> {
  const faulty = new Set(pairs.flatMap((pair) => (faultOf(pair) === null ? [] : [pair.a, pair.b])));
  const doubted = members.filter(({ name, status }) => faulty.has(name) && status !== null);
  const gone = new Set<string>();
  await mapSome(doubted, RECHECK_WIDTH, async ({ name, via }) => {
    const peer = { name, address: via };
    if ((await client.ping(peer, RECHECK_MS)) !== null) return;
    if ((await client.streamPing(peer, RECHECK_MS)) !== 'answered') gone.add(name);
  });
  return pairs.filter(({ a, b }) => !gone.has(a) && !gone.has(b));
}

/** From each member to each. */
export function routesAmong(members: readonly Surveyed[]): Route[] {
  return members.flatMap((from) => members.map((to): Route => [from, to]));
}

/** A rotated key does not count: a member fetches it as soon as the network allows. */
function lacksKeyOf(sender: Surveyed['status'], receiver: Surveyed['status']): boolean {
  const key = sender?.keys.find(({ isPrimary }) => isPrimary)?.fingerprint;
  if (key === undefined || receiver === null || sender?.given.includes(key) !== true) return false;
  const held = [...receiver.keys.map(({ fingerprint }) => fingerprint), ...receiver.admits];
  // While encryption is being turned on, members with a key still send plain packets to those without.
  return held.length > 0 && !held.includes(key);
}

/** The members whose paths can be tested. */
export function testable({ members }: Survey): readonly Surveyed[] {
  return members.filter((member) => isPresent(member) || member.isRunning);
}

/** Selects the members to probe, by name. Every group gets its turn. */
export function chooseForPaths(survey: Survey, most: number = MAX_PAIRED): readonly Surveyed[] {
  const groups = groupNumbers(survey);
  const taken = new Map<number | undefined, number>();
  return testable(survey)
    .map((member) => {
      const turn = taken.get(groups.get(member.name)) ?? 0;
      taken.set(groups.get(member.name), turn + 1);
      return { member, turn };
    })
    .sort((a, b) => a.turn - b.turn)
    .slice(0, most)
    .map(({ member }) => member)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Returns the fault between two members, or null if the path is healthy. */
export function faultOf({ fromA, fromB, lacksKey }: Pair): PairFault | null {
  const trials = [fromA, fromB].filter((trial) => trial !== null);
  const hasUdp = trials.some(({ udpMs }) => udpMs !== null);
  const ways = trials.filter(({ hasTcp }) => hasTcp).length;
  if (!hasUdp && lacksKey === true) return 'key missing';
  if (!hasUdp && ways === 0) return 'no path';
  if (!hasUdp) return 'UDP blocked';
  if (ways === 0) return 'TCP blocked';
  if (ways < trials.length) return 'TCP one way';
  const isSmall = trials.some(({ packetBytes, maxPacketBytes }) => {
    return packetBytes !== null && packetBytes < maxPacketBytes;
  });
  return isSmall ? 'small packets' : null;
}

function numberOr(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}

/** Number of members that probe concurrently. */
const CONCURRENCY = 4;
const RECHECK_WIDTH = 128;
const RECHECK_MS = 1_000;
/** The most members among which all pairs are tested. */
export const MAX_PAIRED = 50;
