import { duration } from '../../../runtime/index.ts';
import { counted, groupBy, named } from '../asking.ts';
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

/** Networks that a member is still joining for one reason. */
export interface Wait {
  /** Their names, for a sentence. */
  readonly networks: string;
  /** The longest. */
  readonly forMs: number;
  readonly reason: string;
  /** The part of the reason that says how to end the wait. */
  readonly wayOut: string | null;
}

/** The longest first. None if the member is ready on all its networks, or has not said. */
export function waitsOf(status: Status | null): Wait[] {
  const joining = (status?.networks ?? [])
    .filter(({ standing }) => standing === 'joining')
    .sort((a, b) => (b.joiningMs ?? 0) - (a.joiningMs ?? 0));
  return [...groupBy(joining, ({ joiningReason }) => joiningReason)].map(([reason, same]) => ({
    networks: named(same.map(({ network }) => network)),
    forMs: same[0].joiningMs ?? 0,
    reason: reason ?? 'it does not say why',
    wayOut: same[0].joiningWayOut,
  }));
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
  const patient = joinersOf(survey).filter(({ isStuck }) => !isStuck);
  const members = [...groupBy(patient, ({ member }) => member).values()];
  const notes = members.slice(0, MAX_NOTES).flatMap((all) => all.slice(0, MAX_NOTES));
  const rest = counted(members.length - MAX_NOTES, 'more member is', 'more members are');
  return [
    ...notes.map(({ text }) => text),
    ...(members.length > MAX_NOTES ? [`${rest} joining`] : []),
  ];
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
  return answeredOf(survey).flatMap(({ name, status }) =>
    waitsOf(status).map(({ forMs, networks, reason, wayOut }) => {
      const isStuck = forMs >= (wayOut === null ? STUCK_MS : WARNED_MS);
      const cause = isStuck && wayOut !== null ? reason.replace(` (${wayOut})`, '') : reason;
      const text = `${name} has been joining ${networks} for ${duration(forMs)}, because ${cause}`;
      return { member: name, isStuck, text, fix: wayOut ?? FIX };
    }),
  );
}
