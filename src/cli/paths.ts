import { EXIT, Failure } from './failure.ts';
import type { Terminal } from '../runtime/index.ts';
import type { Session } from './connect.ts';
import type { Surveyed } from './survey.ts';

/** The result of one member probing another. */
interface Trial {
  /** Round trip over UDP; null when no packet was answered. */
  readonly udpMs: number | null;
  readonly hasTcp: boolean;
  /** The largest packet that was answered; null for none. */
  readonly packetBytes: number | null;
  /** The largest packet that members send. */
  readonly maxPacketBytes: number;
}

/** Two members and their probes of each other; null if that member did not report. */
export interface Pair {
  readonly a: string;
  readonly b: string;
  readonly fromA: Trial | null;
  readonly fromB: Trial | null;
}

/** A fault on the path between two members. */
export type PairFault = 'no path' | 'UDP blocked' | 'TCP blocked' | 'TCP one way' | 'small packets';

/**
 * Asks members to probe each other, a few members at a time.
 *
 * @param surveyed - the members to probe, at most 50
 */
export async function tryPaths(
  { client }: Session,
  surveyed: readonly Surveyed[],
): Promise<readonly Pair[]> {
  const names = surveyed.map(({ name }) => name);
  const found = new Map<string, Map<string, Trial>>();
  const waiting = surveyed.filter(({ status }) => status !== null).values();
  const work = async (): Promise<void> => {
    for (const { name, address } of waiting) {
      const trials = new Map<string, Trial>();
      try {
        const members = names.filter((other) => other !== name);
        for await (const line of client.ask(address, { ask: 'probe', members })) {
          trials.set(String(line['to']), {
            udpMs: numberOr(line['udpMs']),
            hasTcp: line['tcp'] === 'answered',
            packetBytes: numberOr(line['packetBytes']),
            maxPacketBytes: Number(line['maxPacketBytes']),
          });
        }
      } catch {
        // Keep the partial answer and the other members' results.
      }
      found.set(name, trials);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  return names.flatMap((a, at) =>
    names.slice(at + 1).flatMap((b) => {
      const fromA = found.get(a)?.get(b) ?? null;
      const fromB = found.get(b)?.get(a) ?? null;
      return fromA === null && fromB === null ? [] : [{ a, b, fromA, fromB }];
    }),
  );
}

/** Selects up to 50 members to probe. @param words - member names; empty for all. @throws Failure */
export function chooseForPaths(
  surveyed: readonly Surveyed[],
  words: readonly string[] = [],
): readonly Surveyed[] {
  const present = surveyed.filter(({ state }) => state === 'alive' || state === 'suspect');
  for (const word of words) {
    if (present.some(({ name }) => name === word)) continue;
    throw new Failure(EXIT.problem, `there is no member ${JSON.stringify(word)}`);
  }
  const wanted = words.length === 0 ? present : present.filter(({ name }) => words.includes(name));
  return wanted.slice(0, MAX_MEMBERS);
}

/** Prints a note if the limit left some members unprobed. */
export function reportUntried(
  surveyed: readonly Surveyed[],
  tried: readonly Surveyed[],
  terminal: Terminal,
): void {
  const present = surveyed.filter(({ state }) => state === 'alive' || state === 'suspect').length;
  if (tried.length < MAX_MEMBERS || present === tried.length) return;
  const text = `tested ${tried.length} of ${present} members; to test others: networkdb reach MEMBER ...`;
  terminal.tell(`note: ${text}`);
}

/** Returns the fault between two members, or null if the path is healthy. */
export function faultOf({ fromA, fromB }: Pair): PairFault | null {
  const trials = [fromA, fromB].filter((trial) => trial !== null);
  const hasUdp = trials.some(({ udpMs }) => udpMs !== null);
  const ways = trials.filter(({ hasTcp }) => hasTcp).length;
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
