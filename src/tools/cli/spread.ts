import type { ListedNode } from '../../cluster/index.ts';
import type { FlushLine } from '../../networkdb/index.ts';
import type { Answered } from '../survey/index.ts';
import { canAnswer, collect, counted, field, isPresent, named } from '../survey/index.ts';
import type { Cluster } from './connect.ts';
import type { Roster } from './roster.ts';
import { NEWS_MS } from './roster.ts';

/*
 * Counts the members that hold a command's changes. A flush passes over members that have left and members that have
 * failed alike, and only counts its holders. So the writer's member list tells the two apart, by name:
 *
 *   left                      does not count
 *   failed                    counts, and is named as missing
 *   not listed                a new survey says which of the two it is
 *   listed, not confirmed     is probably starting or stopping, so the flush is repeated for a few seconds
 */

/** How far the changes have spread. */
export interface Spread {
  /** The members that hold them, and all that should. */
  readonly holders: number;
  readonly members: number;
  /** Those that did not confirm, or have failed since the command began. */
  readonly missing: readonly string[];
}

/**
 * Waits until the other members hold what one member has written.
 *
 * @param isRestored - whether the writes are a whole backup, which then counts as the network's copy
 * @throws GossipError if the writer does not answer
 */
export async function awaitSpread(
  client: Cluster['client'],
  roster: Roster,
  writer: Answered,
  network: string,
  isRestored: boolean,
): Promise<Spread> {
  const flush = async (): Promise<FlushLine> =>
    readFlush((await collect(client.ask(writer.via, { ask: 'flush', network, isRestored })))[0]);
  const startedAt = client.now();
  let due = roster.members.map(({ name }) => name);
  let { holders, missing } = await flush();
  const endsAt = Math.min(client.now() + REPEATS_MS, startedAt + FLUSH_MS);
  // A member that starts after this flush fetches the changes before it is ready, so it is not added later.
  due = [...new Set([...due, ...missing])];
  for (;;) {
    const nodes = await client.members(writer.via).catch((error: unknown) => {
      if (holders < due.length || missing.length > 0) throw error;
      return null;
    });
    // The writer has stopped just after everybody had confirmed.
    if (nodes === null) return { holders, members: holders, missing: [] };
    const listed = new Map(nodes.map((node) => [node.name, node]));
    due = due.filter((name) => listed.get(name)?.state !== 'left');
    let spread = spreadOf(due, { holders, missing }, listed);
    const isUnexplained = spread.holders + spread.missing.length < spread.members;
    if (isUnexplained || due.some((name) => !listed.has(name))) {
      await roster.update();
      const staying = roster.staying();
      due = due.filter((name) => staying.has(name));
      spread = spreadOf(due, { holders, missing }, listed);
    }
    const isFinal = spread.missing.some((name) => !mayConfirm(listed.get(name)));
    if (spread.holders >= spread.members || isFinal || client.now() >= endsAt) return spread;
    await client.pause(NEWS_MS);
    ({ holders, missing } = await flush());
  }
}

/** @param due - the members that must hold the changes */
function spreadOf(
  due: readonly string[],
  flushed: FlushLine,
  listed: ReadonlyMap<string, ListedNode>,
): Spread {
  const { holders } = flushed;
  const unconfirmed = new Set(flushed.missing);
  const missing = due.filter((name) => {
    const node = listed.get(name);
    return node === undefined || !isPresent(node) || unconfirmed.has(name);
  });
  // A stopping member drains first. The flush gives it the changes, but does not count it as a holder.
  const staying = due.filter((name) => listed.get(name)?.isDraining !== true);
  return { holders, members: Math.max(staying.length, holders + missing.length), missing };
}

function mayConfirm(node: ListedNode | undefined): boolean {
  return node !== undefined && isPresent(node) && canAnswer(node);
}

/** `3 of 4 members hold it`. */
export function spreadText({ holders, members, missing }: Spread, what: string): string {
  const others = missing.length === 0 ? '' : `; not confirmed by ${named(missing)}`;
  return `${holders} of ${counted(members, 'member holds', 'members hold')} ${what}${others}`;
}

const readFlush = field.shape<FlushLine>({
  holders: field.number,
  missing: field.listOf(field.text),
});
/** A member gives up a flush after this long. Such a flush is not repeated. */
const FLUSH_MS = 20_000;
const REPEATS_MS = 5_000;
