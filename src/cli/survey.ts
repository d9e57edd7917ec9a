import type { NodeState } from '../codec/index.ts';
import type { AnswerLine, ListedNode } from '../memberlist/index.ts';
import { decodeCapabilities, FEATURE } from '../networkdb/index.ts';
import type { Address, Terminal } from '../runtime/index.ts';
import { formatAddress, printable } from '../runtime/index.ts';
import type { Session } from './connect.ts';

/** The survey result for one member. */
export interface Surveyed {
  readonly name: string;
  readonly address: Address;
  /** The state according to the seed. */
  readonly state: NodeState;
  /** Round trip of a packet from here in milliseconds; null when none was answered. */
  readonly roundTripMs: number | null;
  /** Whether the member advertises support for queries. */
  readonly canAnswer: boolean;
  /** The first line of its status answer, which describes the member itself. */
  readonly status: AnswerLine | null;
  /** The other lines. */
  readonly lines: readonly AnswerLine[];
  /** Why its status is missing, if the query failed or was skipped. */
  readonly queryError: string | null;
}

/** Fetches the status of all members concurrently. Go members are only pinged. */
export async function survey(session: Session): Promise<readonly Surveyed[]> {
  const surveyed: Surveyed[] = [];
  const endsAt = session.client.now() + LIMIT_MS;
  const waiting = [...session.nodes].sort((a, b) => (a.name < b.name ? -1 : 1)).entries();
  const work = async (): Promise<void> => {
    for (const [at, node] of waiting) surveyed[at] = await visit(session, node, endsAt);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  return surveyed;
}

/** Whether a member is alive or suspect and supports queries. */
export function answersQueries(node: ListedNode): boolean {
  return (node.state === 'alive' || node.state === 'suspect') && announcesAnswers(node);
}

function announcesAnswers({ metadata }: ListedNode): boolean {
  return (decodeCapabilities(metadata).features & FEATURE.queries) !== 0;
}

async function visit({ client }: Session, node: ListedNode, endsAt: number): Promise<Surveyed> {
  const { name, port, state } = node;
  const address = { host: node.host, port };
  const canAnswer = announcesAnswers(node);
  const isMember = state === 'alive' || state === 'suspect';
  const known = { name, address, state, canAnswer, status: null, lines: [], queryError: null };
  if (!isMember || address.host === '') return { ...known, roundTripMs: null };
  if (client.now() > endsAt) return { ...known, roundTripMs: null, queryError: NOT_ASKED };
  // Take the faster of two pings: the first may be lost or delayed by our own work.
  const place = { name, address };
  const pings = [await client.ping(place, PING_MS), await client.ping(place, PING_MS)];
  const answered = pings.filter((pingMs) => pingMs !== null);
  const roundTripMs = answered.length === 0 ? null : Math.min(...answered);
  if (!canAnswer) return { ...known, roundTripMs };
  try {
    const told: AnswerLine[] = [];
    for await (const line of client.ask(address, { ask: 'status' }, STATUS_MS)) told.push(line);
    const [status = null, ...lines] = told;
    return { ...known, status, lines, roundTripMs };
  } catch (error) {
    return { ...known, queryError: (error as Error).message, roundTripMs };
  }
}

/** Prints why members did not report their status, grouped by reason. */
export function reportQueryErrors(surveyed: readonly Surveyed[], terminal: Terminal): void {
  const byReason = new Map<string, string[]>();
  for (const { name, address, queryError } of surveyed) {
    if (queryError === null) continue;
    const reason = queryError.replace(formatAddress(address), '').trim();
    byReason.set(reason, [...(byReason.get(reason) ?? []), name]);
  }
  for (const [reason, [first = '', ...others]] of byReason) {
    const more = others.length === 0 ? '' : ` and ${others.length} more`;
    terminal.tell(`note: ${printable(first)}${more}: ${printable(reason)}`);
  }
}

/** The reason given for a member that the survey skipped. */
export const NOT_ASKED = 'not asked, since the others took more than 10 s';
/** Number of members queried concurrently. */
const CONCURRENCY = 128;
/** No query starts after this deadline. Many unresponsive members would otherwise take minutes. */
const LIMIT_MS = 10_000;
const STATUS_MS = 5_000;
const PING_MS = 500;
