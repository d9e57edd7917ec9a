import type { EntriesHead, EntryLine } from '../../networkdb/index.ts';
import type { Address } from '../../runtime/index.ts';
import { formatAddress, sameAddress } from '../../runtime/index.ts';
import type { Received } from '../survey/index.ts';
import { canAnswer, isPresent } from '../survey/index.ts';
import type { Session } from './connect.ts';
import { EXIT, Failure } from './failure.ts';

/** A member that supports queries. */
export interface Holder {
  readonly name: string;
  readonly via: Address;
  /** Whether it is still joining the network on which it was found. */
  readonly isJoining?: boolean;
}

/** Returns the members that support queries, seed first. @throws Failure when there are none */
export function holdersOf({ nodes, seed }: Pick<Session, 'nodes' | 'seed'>): readonly Holder[] {
  const holders = nodes
    .filter((node) => isPresent(node) && canAnswer(node))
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
 * Finds a member that is on a network. If it can, it passes over those that may lack the table, such as one that is
 * still joining.
 *
 * @param withKept - whether a keeper will do, if the network has no member
 * @throws Failure when none is, or none answers
 */
export async function findOnNetwork(
  session: Session,
  network: string,
  table = '',
  withKept = false,
): Promise<Holder> {
  let doubtful: Holder | null = null;
  let refusal: string | null = null;
  for (const holder of holdersOf(session)) {
    try {
      for await (const line of askEntries(session, holder, {
        network,
        table,
        limit: 0,
        withKept,
      })) {
        if (line.isHere !== true) continue;
        const isJoining = line.isJoining === true;
        if (!isJoining && line.isSynced === true) return holder;
        doubtful ??= { ...holder, isJoining };
      }
    } catch (error) {
      refusal ??= (error as Error).message;
    }
  }
  if (doubtful !== null) return doubtful;
  const why = refusal === null ? '' : `, of those that answered: ${refusal}`;
  throw new Failure(
    refusal === null ? EXIT.problem : EXIT.noAnswer,
    `no member is on the network ${JSON.stringify(network)}${why}`,
  );
}

/** Fetches one member's copy of a table. The first line says whether the member is on the network. */
export function askEntries(
  { client }: Session,
  { via }: Pick<Holder, 'via'>,
  about: Readonly<Record<string, unknown>>,
): AsyncIterable<Received<EntriesHead | EntryLine>> {
  return client.ask(via, { table: '', ...about, ask: 'entries' });
}

/** Formats a value as text, or as hex if it is binary. */
export function valueShown(value: unknown): string {
  if (typeof value === 'string') return value;
  const { hex } = (value ?? {}) as { hex?: unknown };
  return typeof hex === 'string' ? `hex:${hex}` : '';
}
