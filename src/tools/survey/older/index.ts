import type { ListedNode } from '../../../memberlist/index.ts';
import { kindOf } from '../../../networkdb/index.ts';
import { named } from '../asking.ts';
import type { Status } from '../status.ts';

/*
 * What a member can do for the operators' tools. Go nodes and 0.1 answer no queries, 0.2 answers some, and
 * later releases answer all. The tools ask here for the one ability that they need.
 */

/** What a member's release can do. Only the folders `older/` read the fields. */
export interface Traits {
  /** Since 0.2. */
  readonly canAnswer: boolean;
  /** Since 0.3. */
  readonly canAct: boolean;
}

/** What a node can do, by its metadata. */
export function traitsOf({ metadata }: Pick<ListedNode, 'metadata'>): Traits {
  const canAnswer = kindOf(metadata) === 'current';
  return { canAnswer, canAct: canAnswer };
}

/** What is assumed of a member that is not listed, and is asked all the same. */
export const LEAST_TRAITS: Traits = { canAnswer: true, canAct: false };

/** Whether it gives its status, tables and entries. The others can only be pinged. */
export function answersQueries({ canAnswer }: Traits): boolean {
  return canAnswer;
}

/** Whether it acts for the CLI: writes, forgets members, asks others, and accepts that refused requests were the CLI's. */
export function actsForOperators({ canAct }: Traits): boolean {
  return canAct;
}

/** Whether it reports failures, backlogs and tasks, the kind and state of its tables, and the versions of entries. */
export function reportsInFull({ canAct }: Traits): boolean {
  return canAct;
}

/** Whether it takes part in tables whose entries expire. */
export function knowsExpiry({ canAct }: Traits): boolean {
  return canAct;
}

/** Whether a query has failed because the member's release does not have it. Newer queries have no feature bit. */
export function isUnknownQuery(error: unknown): boolean {
  return error instanceof Error && error.message.includes('does not support the query');
}

/** The events of a member that remembers only its warnings. Null if it can be asked for its events. */
export function eventsFromStatus(
  member: Traits & { readonly status: Status },
): { kind: string; text: string; agoMs: number }[] | null {
  if (member.canAct) return null;
  return member.status.warnings.map(({ warning, message, agoMs }) => ({
    kind: warning,
    text: message,
    agoMs,
  }));
}

/** Says what members of 0.2 cannot tell. */
export function versionNotes(survey: {
  readonly members: readonly (Traits & { readonly name: string; readonly status: Status | null })[];
}): string[] {
  const older = survey.members.filter(({ canAct, status }) => status !== null && !canAct);
  if (older.length === 0) return [];
  return [
    `members of 0.2 (${named(older.map(({ name }) => name))}) do not report table checksums, backlogs, outcomes of tasks, events other than warnings, or members that failed more than 30 s ago`,
  ];
}
