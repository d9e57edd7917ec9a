import type { AnswerLine } from '../memberlist/index.ts';
import type { Terminal } from '../runtime/index.ts';
import type { Answered, Survey } from '../survey/index.ts';
import { answeredOf, collect, counted, field, named, queryNotes } from '../survey/index.ts';
import type { Cluster } from './connect.ts';
import { EXIT, Failure } from './failure.ts';
import { tellNotes } from './output.ts';

/** A value as answers and exports hold it: text, or bytes that are not UTF-8. */
export type Value = string | { readonly hex: string };

/** One change of a lasting entry. A value of null deletes it. */
export interface Change {
  readonly table: string;
  readonly key: string;
  readonly value: Value | null;
  /** Milliseconds since 1970, in a table whose entries expire. */
  readonly expiresAt?: number;
}

/** How far the changes have spread. */
export interface Spread {
  /** The members that hold them, and all that should. */
  readonly holders: number;
  readonly members: number;
  /** Those that the acting member sees but that did not confirm. */
  readonly missing: readonly string[];
}

/** The member that acts for the command on one network. */
export class Actor {
  readonly network: string;
  readonly member: Answered;
  readonly #client: Cluster['client'];
  readonly #memberCount: number;

  /** Chooses a member of 0.3, in the largest group that has one. @throws Failure if there is none */
  constructor({ client }: Cluster, survey: Survey, network: string) {
    const on = answeredOf(survey).filter(
      ({ isRunning, status }) =>
        isRunning && status.networks.some((one) => one.network === network),
    );
    const able = on.filter(({ canAct }) => canAct);
    const [member] = survey.groups.flatMap(
      (group) => able.find(({ name }) => group.includes(name)) ?? [],
    );
    if (member === undefined) throw noActor(survey, network, on.length);
    this.network = network;
    this.member = member;
    this.#client = client;
    this.#memberCount = on.length;
  }

  /** The entries of a table, or the one of a key. */
  async *entries(
    table: string,
    about: { key?: string; limit?: number } = {},
  ): AsyncGenerator<Change, void> {
    const query = { ask: 'entries', network: this.network, table, isWhole: true, ...about };
    for await (const line of this.#client.ask(this.member.via, query, LONGEST_MS)) {
      if (line['isHere'] === false)
        throw new Failure(EXIT.problem, `${this.member.name} has left the network`);
      if (typeof line['key'] !== 'string') continue;
      const { key, value, expiresAt } = line as unknown as Change;
      yield { table, key, value, ...(expiresAt === undefined ? {} : { expiresAt }) };
    }
  }

  /**
   * Checks the changes and, unless it is a dry run, makes them.
   *
   * @returns one line per change, or one line with `bad` and `problem` if none was made
   */
  write(
    changes: readonly Change[],
    how: { isDryRun?: boolean; wantsOld?: boolean },
  ): Promise<AnswerLine[]> {
    const query = { ask: 'write', network: this.network, ...how };
    const body = changes.map((change) => ({ ...change }));
    return collect(this.#client.ask(this.member.via, query, LONGEST_MS, { body }));
  }

  /** Waits until the other members hold the changes, for at most 20 s. */
  async flush(): Promise<Spread> {
    const query = { ask: 'flush', network: this.network };
    const [line] = await collect(this.#client.ask(this.member.via, query));
    const { holders, missing } = readFlush(line);
    return { holders, members: Math.max(this.#memberCount, holders + missing.length), missing };
  }
}

/** Surveys the cluster before acting on it, and warns of a split. */
export async function surveyToAct({ surveyor }: Cluster, terminal: Terminal): Promise<Survey> {
  const survey = await surveyor.survey();
  if (survey.groups.length > 1) {
    tellNotes(terminal, ['the cluster is split: this command works with the largest group only']);
  }
  return survey;
}

/** `3 of 4 members hold it`. */
export function spreadText({ holders, members, missing }: Spread, what: string): string {
  const others = missing.length === 0 ? '' : `; not confirmed by ${named(missing)}`;
  return `${holders} of ${counted(members, 'member holds', 'members hold')} ${what}${others}`;
}

function noActor(survey: Survey, network: string, memberCount: number): Failure {
  const name = JSON.stringify(network);
  if (memberCount > 0) {
    const text = `the members on the network ${name} run 0.2, which cannot do this: upgrade one of them`;
    return new Failure(EXIT.problem, text);
  }
  const [why] = queryNotes(survey.members);
  if (why === undefined) return new Failure(EXIT.problem, `no member is on the network ${name}`);
  return new Failure(EXIT.noAnswer, `no member that answers is on the network ${name}; ${why}`);
}

const readFlush = field.shape({ holders: field.number, missing: field.listOf(field.text) });
const LONGEST_MS = 600_000;
