import type { AnswerLine } from '../memberlist/index.ts';
import type { Address } from '../runtime/index.ts';
import { formatAddress, sameAddress } from '../runtime/index.ts';
import { isPresent, traitsOf } from '../survey/index.ts';
import type { Session } from './connect.ts';
import { EXIT, Failure } from './failure.ts';

/** A member that supports queries. */
export interface Holder {
  readonly name: string;
  readonly via: Address;
}

/** Returns the members that support queries, seed first. @throws Failure when there are none */
export function holdersOf({ nodes, seed }: Pick<Session, 'nodes' | 'seed'>): readonly Holder[] {
  const holders = nodes
    .filter((node) => isPresent(node) && traitsOf(node).canAnswer)
    .map(({ name, host, port }) => ({ name, via: { host, port } }));
  if (holders.length === 0) {
    throw new Failure(
      EXIT.problem,
      'no member answers queries: only members that run networkdb can',
    );
  }
  // Without a key, a member answers over loopback but not at the address that it advertises.
  const isListed = nodes.some((node) => sameAddress(node, seed));
  if (!isListed) return [{ name: formatAddress(seed), via: seed }, ...holders];
  const isSeed = ({ via }: Holder): number => Number(sameAddress(via, seed));
  return holders.sort((a, b) => isSeed(b) - isSeed(a));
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
  { via }: Holder,
  about: Readonly<Record<string, unknown>>,
): AsyncGenerator<AnswerLine, void> {
  return client.ask(via, { table: '', ...about, ask: 'entries' });
}

/** Formats a value as text, or as hex if it is binary. */
export function valueShown(value: unknown): string {
  if (typeof value === 'string') return value;
  const { hex } = (value ?? {}) as { hex?: unknown };
  return typeof hex === 'string' ? `hex:${hex}` : '';
}
