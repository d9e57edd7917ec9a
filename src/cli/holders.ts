import type { AnswerLine } from '../memberlist/index.ts';
import type { Address } from '../runtime/index.ts';
import type { Session } from './connect.ts';
import { EXIT, Failure } from './failure.ts';
import { answersQueries } from './survey.ts';

/** A member that supports queries. */
export interface Holder {
  readonly name: string;
  readonly address: Address;
}

/** Returns the members that support queries, seed first. @throws Failure when there are none */
export function holdersOf({ nodes, seed }: Session): readonly Holder[] {
  const holders = nodes.filter(answersQueries).map(({ name, host, port }) => {
    return { name, address: { host, port } };
  });
  if (holders.length === 0) {
    throw new Failure(
      EXIT.problem,
      'no member answers queries: only members that run networkdb can',
    );
  }
  const isSeed = ({ address }: Holder): boolean =>
    address.port === seed.port && address.host === seed.host;
  return holders.sort((a, b) => Number(isSeed(b)) - Number(isSeed(a)));
}

/**
 * Finds a member that is on a network.
 *
 * @throws Failure when none is, or none answers
 */
export async function findOnNetwork(session: Session, network: string): Promise<Holder> {
  let refusal: string | null = null;
  for (const holder of holdersOf(session)) {
    try {
      for await (const { isHere } of askEntries(session, holder, { network, limit: 0 })) {
        if (isHere === true) return holder;
      }
    } catch (error) {
      refusal ??= (error as Error).message;
    }
  }
  const why = refusal === null ? '' : `, of those that answered: ${refusal}`;
  throw new Failure(
    refusal === null ? EXIT.problem : EXIT.noAnswer,
    `no member is on the network ${JSON.stringify(network)}${why}`,
  );
}

/** Fetches one member's copy of a table. The first line says whether the member is on the network. */
export function askEntries(
  { client }: Session,
  { address }: Holder,
  about: Readonly<Record<string, unknown>>,
): AsyncGenerator<AnswerLine, void> {
  return client.ask(address, { table: '', ...about, ask: 'entries' });
}

/** Formats a value as text, or as hex if it is binary. */
export function valueShown(value: unknown): string {
  if (typeof value === 'string') return value;
  const { hex } = (value ?? {}) as { hex?: unknown };
  return typeof hex === 'string' ? `hex:${hex}` : '';
}
