import { NO_COPY_PREFIX, SILENT_HOLDER_PREFIX } from '../../../networkdb/index.ts';
import { duration } from '../../../runtime/index.ts';
import { counted, named } from '../asking.ts';
import type { Status } from '../status.ts';
import type { Answered, Survey } from '../surveyed.ts';
import { answeredOf } from '../surveyed.ts';
import type { Finding } from './finding.ts';

/*
 * Members that are not ready yet. That is normal in a deploy, and a problem only if it lasts.
 */

/** Longer than a first member waits for DNS. */
const STUCK_MS = 60_000;
/** A wait for a copy has no limit, so it is a problem as soon as the member warns of it. */
const NO_COPY_STUCK_MS = 10_000;
const MAX_NOTES = 3;
const FIX =
  'remove the cause that it names: it needs seeds that answer, the key and label of the cluster, a name of its own, and TCP to the members';
const NO_COPY_FIX =
  'if members with the tables still run, correct the seeds or the firewall that keeps it from them; at a first start, or if every copy is lost, start one member without NETWORKDB_EXISTING_NETWORKS, and then import your backup';
const SILENT_HOLDER_FIX =
  'let it reach that member; if that is gone for good, run networkdb forget for it, and then import your backup';
/** The fixes of the waits for a copy, by the start of their reason. */
const COPY_FIXES = [
  [NO_COPY_PREFIX, NO_COPY_FIX],
  [SILENT_HOLDER_PREFIX, SILENT_HOLDER_FIX],
] as const;

/** The network on which a member has been joining longest. */
export interface Joining {
  readonly network: string;
  readonly forMs: number;
  readonly reason: string;
}

/** Null if the member is ready on all its networks, or has not said. */
export function joiningOf(status: Status | null): Joining | null {
  const all = (status?.networks ?? [])
    .filter(({ standing }) => standing === 'joining')
    .map(({ network, joiningMs, joiningReason }) => ({
      network,
      forMs: joiningMs ?? 0,
      reason: joiningReason ?? 'it does not say why',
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
    const { forMs, network, reason } = joining;
    const text = `${name} has been joining ${network} for ${duration(forMs)}, because ${reason}`;
    const [, copyFix] = COPY_FIXES.find(([prefix]) => reason.startsWith(prefix)) ?? [];
    const isStuck = forMs >= (copyFix === undefined ? STUCK_MS : NO_COPY_STUCK_MS);
    return { member: name, isStuck, text, fix: copyFix ?? FIX };
  });
}
