import { groupBy, MAX_NAMED } from '../asking.ts';
import type { Finding } from './finding.ts';

/*
 * Keeps the findings of a large cluster readable. Whatever is merged or cut here is still counted.
 */

/** One line of a report, which stands for one finding or for many. */
export interface FindingGroup extends Pick<Finding, 'code' | 'problem' | 'fix'> {
  readonly count: number;
  /** All members that the findings are about. */
  readonly members: readonly string[];
}

/** Lists the first findings of one kind, and says how many more there are. */
export function shortened(findings: readonly Finding[]): readonly Finding[] {
  const next = findings[MAX_PER_KIND];
  if (next === undefined) return findings;
  const problem = moreLike(next, findings.length - MAX_PER_KIND);
  return [...findings.slice(0, MAX_PER_KIND), { ...next, problem }];
}

/** Gives the findings of one kind a line each, and those that many members share one line together. */
export function grouped(findings: readonly Finding[]): readonly FindingGroup[] {
  const merged = new Map<Finding, FindingGroup[]>();
  for (const alike of groupBy(findings, likenessOf).values()) {
    const group = mergedIfMany(alike);
    if (group !== null) for (const one of alike) merged.set(one, one === alike[0] ? [group] : []);
  }
  const groups = findings.flatMap((one) => merged.get(one) ?? groupOf([one], one));
  const [next, rest] = [groups[MAX_PER_KIND], groups.slice(MAX_PER_KIND)];
  if (next === undefined) return groups;
  const count = countFindings(rest);
  const members = [...new Set(rest.flatMap((group) => group.members))];
  const last = { ...next, problem: moreLike(next, count), count, members };
  return [...groups.slice(0, MAX_PER_KIND), last];
}

/** The number of findings that some groups stand for. */
export function countFindings(groups: readonly FindingGroup[]): number {
  return groups.reduce((sum, { count }) => sum + count, 0);
}

/** `120 members stall (a, b, c and 117 more); for example, …`. There must be more than {@link MAX_NAMED} members. */
export function sharedText(members: readonly string[], what: string, example: string): string {
  const names = `${members.slice(0, NAMED).join(', ')} and ${members.length - NAMED} more`;
  return `${members.length} members ${what} (${names}); for example, ${example}`;
}

function likenessOf(finding: Finding): unknown {
  const { code, fix, shared } = finding;
  return shared === undefined ? finding : JSON.stringify([code, fix, shared.what, shared.cause]);
}

function mergedIfMany(alike: readonly Finding[]): FindingGroup | null {
  const severityOf = ({ shared }: Finding): number => shared?.severity ?? 0;
  const worst = alike.reduce((a, b) => (severityOf(b) > severityOf(a) ? b : a));
  const group = groupOf(alike, worst);
  if (worst.shared === undefined || group.members.length <= MAX_NAMED) return null;
  return { ...group, problem: sharedText(group.members, worst.shared.what, worst.problem) };
}

function groupOf(findings: readonly Finding[], { code, problem, fix }: Finding): FindingGroup {
  const members = findings.flatMap(({ member, shared }) => shared?.members ?? member ?? []);
  return { code, problem, fix, count: findings.length, members: [...new Set(members)] };
}

function moreLike({ problem }: Pick<Finding, 'problem'>, count: number): string {
  return `${count} more like this: ${problem}`;
}

/** The most findings of one kind that are listed. */
export const MAX_PER_KIND = 20;
const NAMED = 3;
