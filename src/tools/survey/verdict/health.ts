import { byteSize, duration, EXPOSED_FILE, isLocalScope } from '../../../runtime/index.ts';
import { groupBy, MAX_NAMED, named } from '../asking.ts';
import type { PastWarning, Status } from '../status.ts';
import type { Answered } from '../surveyed.ts';
import type { Finding } from './finding.ts';
import { NEAR_LIMIT, RECENT_MS } from './finding.ts';
import { sharedText } from './grouping.ts';
import { comparedKeys } from './keys.ts';
import type { Evidence } from './warning-causes.ts';
import { causeOf } from './warning-causes.ts';

/*
 * Findings about single members: their event loops, settings, limits, files and warnings.
 */

/** Event loops that stall for long or often. One that has been quiet for a minute is cured. */
export function findStalls(members: readonly Answered[]): Finding[] {
  const fix =
    'find long synchronous work in that process (node --cpu-prof) and move it into a worker thread';
  return members.flatMap(({ name, status }): Finding | [] => {
    const { lastMinute, lastLong } = status;
    const { isProblem, longestMs, share } = stallsOf(status);
    const loop = `the event loop of ${name}`;
    if (isProblem) {
      const part = lastMinute === null ? '' : `, ${Math.ceil(100 * share)} % of the last minute`;
      return {
        code: 'stall',
        member: name,
        problem: `${loop} stalls: up to ${duration(longestMs)}${part}`,
        fix,
        shared: { members: [name], what: 'stall', severity: longestMs },
      };
    }
    if (lastLong === null || lastLong.agoMs >= RECENT_MS) return [];
    const problem = `${loop} stalled for ${duration(lastLong.stallMs)}, ${duration(lastLong.agoMs)} ago`;
    const shared = { members: [name], what: 'have stalled', severity: lastLong.stallMs };
    return { code: 'stall', problem, fix, isCured: true, shared };
  });
}

/** Stalls that are too short and too rare to be a problem, as a garbage collection or a busy host causes them. */
export function stallNotes(members: readonly Answered[]): string[] {
  const noted = members.flatMap(({ name, status }) => {
    const { isProblem, longestMs } = stallsOf(status);
    if (isProblem || longestMs < NOTED_STALL_MS) return [];
    const text = `the event loop of ${name} stalled for ${duration(longestMs)} within the last minute`;
    return { name, longestMs, text };
  });
  if (noted.length <= MAX_NAMED) return noted.map(({ text }) => text);
  const worst = noted.reduce((a, b) => (b.longestMs > a.longestMs ? b : a));
  const names = noted.map(({ name }) => name);
  return [sharedText(names, 'have stalled briefly', worst.text)];
}

/** The longest stall of the last minute, and the share of that minute that was lost. */
function stallsOf({ loopDelayMs, stalls, lastMinute }: Status): {
  isProblem: boolean;
  longestMs: number;
  share: number;
} {
  const recentMs = lastMinute?.longestMs ?? (stalls.agoMs < MINUTE_MS ? stalls.longestMs : 0);
  const longestMs = Math.max(recentMs, loopDelayMs);
  const share = lastMinute?.share ?? 0;
  return { isProblem: longestMs >= LONG_STALL_MS || share >= STALLED_SHARE, longestMs, share };
}

/** Keys and timings that differ between members. */
export function findOddSettings(members: readonly Answered[]): Finding[] {
  const keysOf = (status: Status): string => comparedKeys(status, members).join(' ') || 'none';
  const timingsOf = ({ timings }: Status, other?: Status): string =>
    Object.entries(timings)
      .filter(([name, value]) => value !== other?.timings[name])
      .map(([name, value]) => `${name} ${value}`)
      .join(', ');
  return [
    ...outliers(members, keysOf).map((odd) => ({
      code: 'keys',
      problem: `different keys on ${odd}`,
      fix: 'finish this step of the key change on your members (docs/run/keys.md); networkdb keys shows where each one is',
    })),
    ...outliers(members, timingsOf).map((odd) => ({
      code: 'profile',
      problem: `a different profile on ${odd}`,
      fix: 'give all members the same profile and the same probe, gossip and suspicion options',
    })),
  ];
}

/**
 * Describes the members whose value differs from the most common one.
 *
 * @param valueOf - given a second status, it may leave out what the two have in common
 */
function outliers(
  members: readonly Answered[],
  valueOf: (status: Status, other?: Status) => string,
): string[] {
  const kinds = [...groupBy(members, ({ status }) => valueOf(status)).values()];
  const [most = [], ...others] = kinds.sort((a, b) => b.length - a.length);
  return others.map((odd) => {
    const [theirs, usual] = [odd[0].status, (most[0] as Answered).status];
    return `${named(odd.map(({ name }) => name))}: ${valueOf(theirs, usual)}; most members have ${valueOf(usual, theirs)}`;
  });
}

const LIMIT_FIXES = new Map([
  [
    'tablesFileBytes',
    'delete lasting entries, or export them, leave out runtime.files, and import them',
  ],
  [
    'maxBytes',
    'delete entries, or raise limits.maxBytes on all members; networkdb status names the largest tables',
  ],
  [
    'memoryBytes',
    'delete entries, give every replica more memory, or set limits.maxBytes; networkdb status names the largest tables',
  ],
]);

/** Limits that are nearly reached. */
export function findFullLimits(members: readonly Answered[]): Finding[] {
  return members.flatMap(({ name, status }) =>
    status.limits
      .filter(({ used, allowed }) => used >= NEAR_LIMIT * allowed)
      .map(({ limit, used, allowed }) => ({
        code: 'limit',
        member: name,
        problem:
          limit === 'memoryBytes'
            ? `the tables of ${name} take about ${byteSize(used)}, and its process runs out of memory at about ${byteSize(2 * allowed)}`
            : `${name} has used ${used} of ${allowed} of limits.${limit}`,
        fix:
          LIMIT_FIXES.get(limit) ??
          `raise limits.${limit} on all members, or find the member that causes the load; docs/reference/limits.md says what happens at the limit`,
        shared: { members: [name], what: `are near the limit ${limit}`, severity: used / allowed },
      })),
  );
}

/** Files whose latest write failed. */
export function findUnwritable(members: readonly Answered[]): Finding[] {
  const fix =
    'free space on that disk, correct the permissions, or give each process a path of its own';
  return members.flatMap(({ name, status }) =>
    status.files.flatMap(({ path, error, sinceMs }): Finding | [] => {
      if (error !== null) {
        const problem = `${name} has been unable to write ${path} for ${duration(sinceMs)}: ${error.replace(`cannot write ${path}: `, '')}`;
        const shared = { members: [name], what: 'cannot write a file' };
        return { code: 'file', member: name, problem, fix, shared };
      }
      const problem = `${name} could not write ${path} until ${duration(sinceMs)} ago`;
      const shared = { members: [name], what: 'could not write a file' };
      return sinceMs < RECENT_MS ? { code: 'file', problem, fix, isCured: true, shared } : [];
    }),
  );
}

/** Recent warnings that no other finding covers, each cause once. */
export function findWarnings(members: readonly Answered[], evidence: Evidence): Finding[] {
  const recent = members
    .flatMap((member) => member.status.warnings.map((warning) => ({ member, ...warning })))
    .filter(({ warning, agoMs }) => agoMs <= RECENT_MS && !COVERED.has(warning))
    .filter((past) => !isHarmless(past, members))
    .filter(({ member, path }) => !member.status.files.some((file) => file.path === path))
    .map((past) => ({ ...past, cause: causeOf(past, past.member, evidence) }))
    .filter(({ cause }) => cause !== 'found')
    .sort((a, b) => a.agoMs - b.agoMs);
  // A network's only copy moves, and each holder warns in its turn.
  const causes = groupBy(recent, ({ warning, message, onNetwork }) => {
    const subject = warning === 'WARN_ONE_COPY' ? onNetwork : null;
    return `${warning} ${subject ?? message.replace(/:\d+\b/g, '')}`;
  });
  return [...causes.values()].map(([latest, ...earlier]) => ({
    code: latest.warning,
    problem: `${latest.member.name} warned ${duration(latest.agoMs)} ago, ${latest.warning}: ${latest.message}`,
    fix:
      FIXES.get(latest.warning) ??
      'the message says what to do; docs/reference/warnings.md has more on each code',
    isCured: latest.cause === 'over' || isOver(latest, latest.member, members),
    shared: {
      members: [latest, ...earlier].map(({ member }) => member.name),
      what: 'have warned',
      // Messages that differ only in figures, addresses or numbered names have one cause.
      cause: latest.message
        .split(' ')
        .filter((word) => !/\d/.test(word))
        .join(' '),
    },
  }));
}

/**
 * Warnings that are worth knowing, although the cluster works: files that other users can read, members without a key
 * on loopback, a cluster on a machine without a network, and recent mistakes of the application.
 */
export function warningNotes(members: readonly Answered[]): string[] {
  const all = (select: (status: Answered['status']) => readonly { message: string }[]) =>
    members.flatMap(({ name, status }) => select(status).map(({ message }) => ({ name, message })));
  const harmless = all(({ warnings }) => warnings.filter((past) => isHarmless(past, members)));
  const mistakes = all(({ notes }) => notes.filter(({ agoMs }) => agoMs <= RECENT_MS).reverse());
  return [...groupBy([...harmless, ...mistakes], ({ message }) => message)]
    .slice(0, MAX_NAMED)
    .map(([message, some]) => `${named([...new Set(some.map(({ name }) => name))])}: ${message}`);
}

function isHarmless(
  { warning, message, host }: PastWarning,
  members: readonly Answered[],
): boolean {
  if (warning === 'WARN_ADVERTISE_LOOPBACK')
    return members.every(({ address }) => isLocalScope(address.host));
  // The warning names a host only if other machines can reach the member.
  const isKeylessOnLoopback = warning === 'WARN_UNENCRYPTED' && host === null;
  return isKeylessOnLoopback || message.startsWith(EXPOSED_FILE);
}

function isOver(past: PastWarning, { status }: Answered, members: readonly Answered[]): boolean {
  const { warning, agoMs, host } = past;
  if (past.isOver === true) return true;
  if (warning === 'WARN_ALONE') return status.members > 1;
  const isRestarted = (sender: Answered): boolean =>
    sender.address.host === host && sender.status.uptimeMs < agoMs;
  if (warning === 'WARN_FOREIGN_TRAFFIC' && members.some(isRestarted)) return true;
  return REPEATED.has(warning) && agoMs > REPEAT_MS;
}

/** Fixes for warnings whose message names no option to change. */
const FIXES = new Map([
  ['NAME_CONFLICT', 'give each process a unique nodeName, and restart the newer one'],
  ['WARN_ALONE', 'if other members run, correct the seeds of this one, or repair its way to them'],
  ['WARN_FOREIGN_TRAFFIC', 'apply the advice in the message to the sender of the refused traffic'],
]);
/**
 * The path probes cover the first three. An unreachable seed is not a cluster fault. `joining.ts` and `ready-alone.ts`
 * judge the last two.
 */
const COVERED = new Set([
  'WARN_ADVERTISE_GUESSED',
  'WARN_UDP_BLOCKED',
  'WARN_PATH_MTU',
  'WARN_JOIN_PARTIAL',
  'WARN_JOINING',
  'WARN_READY_ALONE',
]);
/** Warnings that come back every minute while their cause lasts. The others count for ten minutes. */
const REPEATED = new Set([
  'NAME_CONFLICT',
  'WARN_CLOCK_BEHIND',
  'WARN_DESCRIPTORS',
  'WARN_FOREIGN_TRAFFIC',
  'WARN_KEY_FILE',
  'WARN_KEY_ROTATION',
  'WARN_LIMIT',
  'WARN_LISTENER',
  'WARN_MEMBER_BEHIND',
  'WARN_MEMBER_TOO_OLD',
  'WARN_NO_LINK',
  'WARN_OVERSIZE',
  'WARN_SEEDS',
  'WARN_SYNC_INCOMPLETE',
  'WARN_TABLE_LIFETIME',
  'WARN_UNREACHED',
  'WARN_ADVERTISE_MISMATCH',
]);
/** A cause that recurs once a minute can just miss the end of the throttle's minute. */
const REPEAT_MS = 150_000;
const MINUTE_MS = 60_000;
const NOTED_STALL_MS = 500;
/** With the default timings, a member that stalls this long misses a probe, and is suspected. */
const LONG_STALL_MS = 2_000;
const STALLED_SHARE = 0.05;
