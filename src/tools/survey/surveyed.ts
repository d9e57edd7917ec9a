import type { ListedNode } from '../../cluster/index.ts';
import { kindOf } from '../../networkdb/index.ts';
import type { Address } from '../../runtime/index.ts';
import { groupBy } from './asking.ts';
import type { Status } from './status.ts';

/** What a survey found out about one member. */
export interface Surveyed {
  readonly name: string;
  /** Whether it answers queries. The others, such as Go members, can only be pinged. */
  readonly canAnswer: boolean;
  /** The address that it advertises. */
  readonly address: Address;
  /** The address at which it is asked. A seed may be given by another one, such as loopback. */
  readonly via: Address;
  /** The state according to the first seed or, if that does not list it, to another member. In a split, to its own group. */
  readonly state: ListedNode['state'];
  readonly hostname: string | null;
  /** The id of its machine; null if it announces none. Members at one address are on one machine too. */
  readonly machine: string | null;
  readonly tags: Readonly<Record<string, string>>;
  readonly isDraining: boolean;
  /** Round trip of a packet from here in milliseconds; null when none was answered. */
  readonly roundTripMs: number | null;
  readonly status: Status | null;
  /** Why its status is missing, if the query failed or was skipped. */
  readonly queryError: string | null;
  /** Whether it gave any sign of life to this machine. */
  readonly isRunning: boolean;
  /**
   * For a dead member: nobody listens on its port, a process with another key or label does, or nothing answers. A
   * member that has only just ended can be `closed` too.
   */
  readonly absence: 'closed' | 'foreign' | 'silent' | null;
  /** In place of a missing status: one that another member has fetched, or else the last that this surveyor got. */
  readonly indirect: IndirectReport | null;
  /** How long ago a member saw it fail; null if none remembers that. */
  readonly failedAgoMs: number | null;
  /** Whether it has failed and a new member has taken its place. */
  readonly isReplaced: boolean;
}

/** The status of a member that this machine cannot ask. */
export interface IndirectReport {
  readonly status: Status;
  /** The member that has just fetched it; null if it is from an earlier survey. */
  readonly through: string | null;
  readonly ageMs: number;
}

/** A member that reported its status. */
export type Answered = Surveyed & { readonly status: Status };

/** The whole cluster at one moment. */
export interface Survey {
  /** By name. Failed members are included until they return or are forgotten. */
  readonly members: readonly Surveyed[];
  /** The running members, in groups that do not list each other. More than one is a split. */
  readonly groups: readonly (readonly string[])[];
  /** Seeds that were asked, and did not give their member list. */
  readonly silentSeeds: readonly SilentSeed[];
}

/** A seed that is down, or does not accept this key or label. */
export interface SilentSeed {
  readonly address: Address;
  readonly message: string;
  /** Whether nobody listens there. */
  readonly isClosed: boolean;
  readonly isRejection: boolean;
}

/** The members that reported their status. */
export function answeredOf({ members }: Pick<Survey, 'members'>): readonly Answered[] {
  return members.filter((member): member is Answered => member.status !== null);
}

/** Whether a state is alive or suspect. */
export function isPresent({ state }: Pick<ListedNode, 'state'>): boolean {
  return state === 'alive' || state === 'suspect';
}

/** Whether a member needs attention: it is suspect, or dead and not replaced. */
export function isAiling({ state, isReplaced }: Pick<Surveyed, 'state' | 'isReplaced'>): boolean {
  return state === 'suspect' || (state === 'dead' && !isReplaced);
}

/** Whether a member may be running out of sight: it is dead, and nothing answers at its address, not even a refusal. */
export function isOutOfReach({ absence, isReplaced }: Surveyed): boolean {
  return absence === 'silent' && !isReplaced;
}

/** Whether a member could not decrypt the query, although the member that listed it could. */
export function hasOtherKey({ queryError }: Surveyed): boolean {
  return queryError?.includes('shares no key') === true;
}

/** The command may have been given that key too, but it goes on with the keys of the members that answer. */
export const OTHER_KEY = 'uses another key than the members that answered';

/** The number of each running member's group, from 1. */
export function groupNumbers({ groups }: Pick<Survey, 'groups'>): ReadonlyMap<string, number> {
  return new Map(groups.flatMap((names, at) => names.map((name) => [name, at + 1] as const)));
}

/** The reason given for a member that the survey skipped. */
export const NOT_ASKED = 'not asked, since the others took more than 10 s';

/** For each suspect, the members that get no answer from it, in order. */
export function accusersOf(survey: Survey): ReadonlyMap<string, readonly string[]> {
  const suspects = answeredOf(survey).flatMap(({ status }) => status.suspects);
  return new Map(
    [...groupBy(suspects, ({ suspect }) => suspect)].map(([name, reports]) => {
      return [name, [...new Set(reports.flatMap(({ by }) => by))].sort()];
    }),
  );
}

/** Milliseconds until a tool that keeps watching surveys again, so that it asks at most 50 members a second. */
export function pauseAfter({ members }: Survey): number {
  return Math.max(2_000, 20 * members.length);
}

/** Whether a node answers queries. Only members that run this library do. */
export function canAnswer({ metadata }: Pick<ListedNode, 'metadata'>): boolean {
  return kindOf(metadata) === 'current';
}
