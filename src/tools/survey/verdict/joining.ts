import { duration } from '../../../runtime/index.ts';
import { counted, named } from '../asking.ts';
import type { Status } from '../status.ts';
import type { Answered, Survey } from '../surveyed.ts';
import { answeredOf } from '../surveyed.ts';
import type { Finding } from './finding.ts';

/*
 * Members that are not ready yet. That is normal in a deploy, and a problem only if it lasts.
 */

/** Large tables on a slow path can take this long. */
const STUCK_MS = 60_000;
/** A wait that the operator can end is a problem as soon as the member warns of it. */
const WARNED_MS = 10_000;
const MAX_NOTES = 3;
const FIX =
  'remove the cause that it names: it needs seeds that answer, the key and label of the cluster, a name of its own, and TCP to the members';

/** The network on which a member has been joining longest. */
export interface Joining {
  readonly network: string;
  readonly forMs: number;
  readonly reason: string;
  /** The part of the reason that says how to end the wait. */
  readonly wayOut: string | null;
}

/** Null if the member is ready on all its networks, or has not said. */
export function joiningOf(status: Status | null): Joining | null {
  const all = (status?.networks ?? [])
    .filter(({ standing }) => standing === 'joining')
    .map(({ network, joiningMs, joiningReason, joiningWayOut }) => ({
      network,
      forMs: joiningMs ?? 0,
      reason: joiningReason ?? 'it does not say why',
      wayOut: joiningWayOut,
    }));
  return all.sort((a, b) => b.forMs - a.forMs)[0] ?? null;
}

export function findStuckJoiners(survey: Survey): Finding[] {
  return joinersOf(survey)
    .filter(({ isStuck }) => isStuck)
    .map(({ fix, member, text }) => ({
      code: 'joining',
      member,
      problem: text,
      fix,
      shared: { members: [member], what: 'are stuck joining' },
    }));
}

export function joiningNotes(survey: Survey): string[] {
  const notes = joinersOf(survey).flatMap(({ isStuck, text }) => (isStuck ? [] : text));
  if (notes.length <= MAX_NOTES) return notes;
  const rest = counted(notes.length - MAX_NOTES, 'more member is', 'more members are');
  return [...notes.slice(0, MAX_NOTES), `${rest} joining`];
}

/** Members that listen but are on no network. They share nothing yet, which an OK alone would hide. */
export function noNetworkNotes(members: readonly Answered[]): string[] {
  const names = members
    .filter(({ status }) => status.networks.length === 0 && !status.hasLeft)
    .map(({ name }) => name);
  if (names.length === 0) return [];
  const [has, it] = names.length === 1 ? ['has', 'it holds'] : ['have', 'they hold'];
  return [`${named(names)} ${has} joined no network, so ${it} no tables yet`];
}

function joinersOf(
  survey: Survey,
): { member: string; isStuck: boolean; text: string; fix: string }[] {
  return answeredOf(survey).flatMap(({ name, status }) => {
    const joining = joiningOf(status);
    if (joining === null) return [];
    const { forMs, network, reason, wayOut } = joining;
    const isStuck = forMs >= (wayOut === null ? STUCK_MS : WARNED_MS);
    const cause = isStuck && wayOut !== null ? reason.replace(` (${wayOut})`, '') : reason;
    const text = `${name} has been joining ${network} for ${duration(forMs)}, because ${cause}`;
    return { member: name, isStuck, text, fix: wayOut ?? FIX };
  });
}
