import type { JudgeLine } from '../../networkdb/index.ts';
import type { Answered, Received } from '../survey/index.ts';
import { collect, field, isUnknownQuery, mapSome, named } from '../survey/index.ts';
import type { Change } from './change.ts';
import type { Cluster } from './connect.ts';

/*
 * Only a member that has opened a table knows its codec, and members may run different programs or releases. So all
 * members of the network are asked, and a value is unreadable if any of them refuses it.
 */

/** Who cannot read a value, and why. */
export interface Objection {
  readonly members: readonly string[];
  readonly problem: string;
  /** Whether one of them can read the value that the key has now. */
  readonly replacesReadable: boolean;
}

/** What the members say about a value. It is `unjudged` if none that answers has the table open. */
export type Verdict = 'readable' | 'unjudged' | Objection;

interface Opinion {
  readonly member: Answered;
  readonly line: Received<JudgeLine>;
}

/** Asks the members of one network whether their codecs read values. */
export class Judges {
  readonly #client: Cluster['client'];
  readonly #network: string;
  /** A member that fails to answer is removed, so that it delays a long import only once. */
  readonly #members: Set<Answered>;
  /** For each table that was asked about, the members that have it open. */
  readonly #readers = new Map<string, readonly Answered[]>();
  readonly #tooOld: string[] = [];
  readonly #silent: string[];

  /** @param silent - the members that may be on the network, but have not answered the survey */
  constructor(
    client: Cluster['client'],
    network: string,
    members: readonly Answered[],
    silent: readonly string[],
  ) {
    this.#client = client;
    this.#network = network;
    this.#members = new Set(members);
    this.#silent = [...silent];
  }

  /**
   * Returns a verdict for each change. None may be a delete.
   *
   * @param mostReaders - how many members are asked about a table that an earlier call has asked all about
   */
  async judge(changes: readonly Change[], mostReaders: number = Infinity): Promise<Verdict[]> {
    const cases = changes.map((change) => ({ change, opinions: [] as Opinion[] }));
    await mapSome([...this.#members], WIDTH, async (member) => {
      const own = cases.filter(
        ({ change }) => this.#readers.get(change.table)?.includes(member) ?? true,
      );
      const lines = await this.#ask(
        member,
        own.map(({ change }) => change),
      );
      for (const [at, line] of lines.entries())
        if (line.isOpen === true) own[at]?.opinions.push({ member, line });
    });
    for (const { change, opinions } of cases)
      this.#readers.set(
        change.table,
        opinions.slice(0, mostReaders).map(({ member }) => member),
      );
    return cases.map(({ opinions }) => verdictOf(opinions));
  }

  /** Names the members that could not be asked. */
  doubts(): string[] {
    const [tooOld, silent] = [named(this.#tooOld.toSorted()), named(this.#silent.toSorted())];
    return [
      tooOld && `members of 1.5 or earlier (${tooOld}) cannot check values`,
      silent && `${silent} did not answer the check`,
    ].filter((doubt) => doubt !== '');
  }

  async #ask(member: Answered, changes: readonly Change[]): Promise<Received<JudgeLine>[]> {
    if (changes.length === 0) return [];
    const query = { ask: 'judge', network: this.#network };
    const body = changes.map(({ table, key, value, expiresAt }) => ({
      table,
      key,
      value,
      expiresAt,
    }));
    const timeoutMs = ANSWER_MS + changes.length * VALUE_MS;
    try {
      return await collect<JudgeLine>(this.#client.ask(member.via, query, timeoutMs, { body }));
    } catch (error) {
      this.#members.delete(member);
      (isUnknownQuery(error) ? this.#tooOld : this.#silent).push(member.name);
      return [];
    }
  }
}

/** Why `--check` fails for a value that is `unjudged`. */
export function unjudgedText(table: string): string {
  return `no member can check values of the table ${JSON.stringify(table)}: check its name, or start a member that opens it with a codec`;
}

/** `the key "a" in the table "flags" would read as absent on web-1: why`. @param key - null if it may be a secret */
export function objectionText(
  { table, key }: { readonly table: string; readonly key: string | null },
  verb: 'reads' | 'would read',
  { members, problem }: Pick<Objection, 'members' | 'problem'>,
): string {
  const fact = `in the table ${JSON.stringify(table)} ${verb} as absent on ${named(members)}`;
  // The path of a field can contain the key of a record, so it is hidden with the keys.
  return key === null ? `a value ${fact}` : `the key ${JSON.stringify(key)} ${fact}: ${problem}`;
}

function verdictOf(opinions: readonly Opinion[]): Verdict {
  const against = opinions.filter(({ line }) => line.problem !== undefined);
  const gravest = against.find(({ line }) => line.replacesReadable === true) ?? against[0];
  if (gravest === undefined) return opinions.length === 0 ? 'unjudged' : 'readable';
  return {
    members: against.map(({ member }) => member.name).sort(),
    problem: field.text(gravest.line.problem),
    replacesReadable: field.flag(gravest.line.replacesReadable),
  };
}

const WIDTH = 16;
/** A member has this long for its answer, and a little more for each value. */
const ANSWER_MS = 5_000;
const VALUE_MS = 15;
