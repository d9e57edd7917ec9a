import type { MemberQueries, PathLine } from '../../memberlist/index.ts';
import { linesOf, mapSome } from './asking.ts';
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

/**
 * Asks members to probe each other, a few members at a time.
 *
 * @param surveyed - the members to probe, at most 50
 */
export async function tryPaths(
  client: MemberQueries,
  surveyed: readonly Surveyed[],
): Promise<readonly Pair[]> {
  const names = surveyed.map(({ name }) => name);
  const found = new Map<string, Map<string, Trial>>();
  const answered = surveyed.filter(({ status }) => status !== null);
  await mapSome(answered, CONCURRENCY, async ({ name, via }) => {
    const trials = new Map<string, Trial>();
    try {
      const members = names.filter((other) => other !== name);
      for await (const line of linesOf<PathLine>(client.ask(via, { ask: 'probe', members }))) {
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
    found.set(name, trials);
  });
  const foreign = new Set(surveyed.filter(hasOtherKey).map(({ name }) => name));
  return surveyed.flatMap(({ name: a, status: ofA }, at) =>
    surveyed.slice(at + 1).flatMap(({ name: b, status: ofB }) => {
      const lacksKey =
        lacksKeyOf(ofA, ofB) || lacksKeyOf(ofB, ofA) || foreign.has(a) !== foreign.has(b);
      const fromA = found.get(a)?.get(b) ?? null;
      const fromB = found.get(b)?.get(a) ?? null;
      return fromA === null && fromB === null ? [] : [{ a, b, fromA, fromB, lacksKey }];
    }),
  );
}

/** A rotated key does not count: a member fetches it as soon as the network allows. */
function lacksKeyOf(sender: Surveyed['status'], receiver: Surveyed['status']): boolean {
  const key = sender?.keys.find(({ isPrimary }) => isPrimary)?.fingerprint;
  if (key === undefined || receiver === null || sender?.given?.includes(key) !== true) return false;
  const held = [...receiver.keys.map(({ fingerprint }) => fingerprint), ...(receiver.admits ?? [])];
  // While encryption is being turned on, members with a key still send plain packets to those without.
  return held.length > 0 && !held.includes(key);
}

/** The members whose paths can be tested. */
export function testable({ members }: Survey): readonly Surveyed[] {
  return members.filter((member) => isPresent(member) || member.isRunning);
}

/** Selects the members to probe, by name. Every group gets its turn. */
export function chooseForPaths(survey: Survey, most: number = MAX_MEMBERS): readonly Surveyed[] {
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
const MAX_MEMBERS = 50;
