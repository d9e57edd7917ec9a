import { duration, formatAddress } from '../../../runtime/index.ts';
import { counted, groupBy, MAX_NAMED, named } from '../asking.ts';
import type { Pair, PairFault } from '../paths.ts';
import { faultOf } from '../paths.ts';
import { MAX_REPORTED_FAILURES } from '../status.ts';
import type { Answered, Survey, Surveyed } from '../surveyed.ts';
import {
  answeredOf,
  groupNumbers,
  hasOtherKey,
  isOutOfReach,
  isPresent,
  NOT_ASKED,
  OTHER_KEY,
} from '../surveyed.ts';
import type { Finding } from './finding.ts';
import { RECENT_MS } from './finding.ts';

/*
 * Findings about who reaches whom.
 */

/** A split, with its cause if the members can tell. */
export function findSplit(survey: Survey, pairs: readonly Pair[]): Finding[] {
  if (survey.groups.length < 2) return [];
  const groups = groupNumbers(survey);
  const across = pairs.filter(({ a, b }) => isAcross(groups, a, b)).map(faultOf);
  const fault = across.includes(null) ? null : (across[0] ?? null);
  const sides = sidesOf(survey.groups);
  const [cause, fix] =
    fault !== null
      ? [`${PATH_FAULTS[fault].problem} between them`, PATH_FAULTS[fault].fix]
      : across.length > 0
        ? ['they reach each other again', 'wait a few minutes for them to merge']
        : ['they do not know each other', 'give all members a common seed, and open their ports'];
  return [{ code: 'split', problem: `${sides}    ${cause}`, fix }];
}

/** `a b | c d`. A large first group is only counted, since the others are the ones to look at. */
function sidesOf(groups: readonly (readonly string[])[]): string {
  const sides = groups.map((names, at) =>
    at === 0 && names.length > MAX_NAMED ? counted(names.length, 'member') : named(names, ' '),
  );
  return named(sides, ' | ');
}

/** How long the groups have been apart; null if they never met or do not remember. */
export function splitAgeMs({ members, groups }: Survey): number | null {
  if (groups.length < 2) return null;
  const ages = members.flatMap((member) => (member.isRunning ? (member.failedAgoMs ?? []) : []));
  return ages.length === 0 ? null : ages.reduce((a, b) => Math.max(a, b));
}

/** A split as it looks from one side. Nothing on that side can tell it from machines that are down. */
export function findCutOff(survey: Survey): Finding[] {
  const { members, agoMs } = cutOffOf(survey);
  if (members.length === 0) return [];
  const sides = sidesOf([survey.groups.flat(), members.map(({ name }) => name)]);
  const [fell, their] =
    members.length === 1
      ? ['went silent', 'its machine is']
      : ['went silent together', 'their machines are'];
  return [
    {
      code: 'cut-off',
      problem: `${sides}    the second group ${fell} ${duration(agoMs)} ago, so the cluster is split, unless ${their} down or frozen`,
      fix: 'check the network, since a crashed process would refuse connections; run networkdb status from a machine that reaches both sides; if they are gone for good, use networkdb forget',
    },
  ];
}

/**
 * The members beyond a split that this machine cannot see across: those out of reach, if several failed at about
 * the same time, or if they are as many as the rest.
 */
export function cutOffOf({ members, groups }: Survey): {
  members: readonly Surveyed[];
  agoMs: number;
} {
  const ageOf = ({ failedAgoMs }: Surveyed): number => failedAgoMs ?? 0;
  const silent = members
    .filter((one) => isOutOfReach(one) && one.failedAgoMs !== null)
    .sort((a, b) => ageOf(a) - ageOf(b));
  const isNear = (one: Surveyed, other: Surveyed | undefined): boolean =>
    other !== undefined && Math.abs(ageOf(one) - ageOf(other)) < TOGETHER_MS;
  const isHalf = silent.length >= groups.flat().length;
  const far = silent.filter(
    (one, at) => isHalf || isNear(one, silent[at - 1]) || isNear(one, silent[at + 1]),
  );
  return {
    members: far.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    agoMs: far.at(-1)?.failedAgoMs ?? 0,
  };
}

/** Dead members. One that runs in another group is part of the split. */
export function findFailed(survey: Survey): Finding[] {
  const dead = survey.members.filter(({ state }) => state === 'dead');
  const together = new Set(cutOffOf(survey).members);
  const open = dead.filter((one) => !one.isReplaced && !together.has(one));
  const replaced = dead.filter((one) => one.isReplaced && (one.failedAgoMs ?? 0) < RECENT_MS);
  const findings = open.map(describeFailed);
  if (replaced.length > 0) {
    const problem = `failed and replaced by new members: ${named(replaced.map(({ name }) => name))}`;
    const fix = 'call leave() before a process ends, so that the others need not wait for it';
    findings.push({ code: 'failed', problem, fix, isCured: true });
  }
  return findings;
}

function describeFailed(member: Surveyed): Finding {
  const { isRunning, absence, failedAgoMs } = member;
  if (isRunning) {
    return {
      code: 'failed',
      problem: `${placeOf(member)} answers this machine, but the other members consider it dead`,
      fix: 'open that port for UDP and TCP from the other members, and check that they have its key; after a partition they reconnect within a minute',
      shared: { members: [member.name], what: 'run, but count as dead' },
    };
  }
  const since = failedAgoMs === null ? '' : ` for ${duration(failedAgoMs)}`;
  const [sign, start] = ABSENCES[absence ?? 'silent'];
  return {
    code: 'failed',
    problem: `${placeOf(member)} is dead${since}: ${sign}`,
    fix: `${start}; if it is running, set its NETWORKDB_ADVERTISE (or advertiseAddress and advertisePort) to an address the others can reach; if it is gone for good, use networkdb forget`,
    shared: { members: [member.name], what: 'are dead' },
  };
}

/** Says that more members may have failed than a status has room for. */
export function uncountedNotes(members: readonly Answered[]): string[] {
  if (!members.some(({ status }) => status.failed.length >= MAX_REPORTED_FAILURES)) return [];
  return [
    `more members may have failed, because each member reports at most ${MAX_REPORTED_FAILURES} of them`,
  ];
}

/** Members that should have answered this machine. Go members can only be pinged. */
export function findUnanswered({ members }: Survey): Finding[] {
  return members.flatMap((member): Finding | [] => {
    const { queryError, roundTripMs } = member;
    const found = (problem: string, fix: string): Finding => {
      const shared = { members: [member.name], what: 'do not answer this machine' };
      return { code: 'unanswered', problem: `${placeOf(member)} ${problem}`, fix, shared };
    };
    if (!isPresent(member) || isUnasked(member)) return [];
    if (!member.canAnswer && roundTripMs === null) {
      return found(
        'does not answer UDP pings from this machine',
        'allow inbound UDP on that port; nothing to do if this machine is not meant to reach it',
      );
    }
    if (queryError === null) return [];
    if (hasOtherKey(member))
      return found(
        OTHER_KEY,
        `${NOT_ADMITTED}; but first check whether the others are ahead in a change of key`,
      );
    const through = member.indirect?.through ?? null;
    if (through !== null) {
      return found(
        `does not answer this machine, but runs: it was checked through ${through}`,
        'allow inbound UDP and TCP on that port from this machine',
      );
    }
    if (member.absence === 'closed')
      return found(
        `has stopped: ${ABSENCES.closed[0]}`,
        'start it again, if it should run; if it does run, its address is wrong, so set its NETWORKDB_ADVERTISE (or advertiseAddress)',
      );
    if (isMute(member)) {
      return found(
        'does not answer: its process is stopped, or its event loop is blocked, or its machine is down or cut off',
        'look for long synchronous work in that process (node --cpu-prof), or resume it (kill -CONT)',
      );
    }
    const openPort =
      'allow inbound TCP on that port from this machine, or run the command where the members are; if the address is wrong, set its NETWORKDB_ADVERTISE (or advertiseAddress and advertisePort)';
    // A wrong MTU lets a ping and the handshake pass, and drops the segments of the answer.
    const mayBeMtu = roundTripMs !== null && queryError.includes('in time');
    return found(
      `could not be queried: ${queryError}`,
      mayBeMtu
        ? `if the path has a tunnel or VPN, ${CORRECT_MTU}; otherwise ${openPort}`
        : openPort,
    );
  });
}

/** Whether a listed member gives no sign of life, not even through others. Its paths prove nothing. */
export function isMute({ queryError, roundTripMs, indirect, absence }: Surveyed): boolean {
  const isRelayed = typeof indirect?.through === 'string';
  const isGone = absence === 'closed' || queryError?.includes('in time') === true;
  return isGone && roundTripMs === null && !isRelayed;
}

/** Whether the status of a member is missing through no fault of the member. */
export function isUnasked({ queryError }: Surveyed): boolean {
  return queryError === NOT_ASKED || queryError?.includes('refuses to answer') === true;
}

/** The process may be one that a change of key has shut out, so no advice gives it a key. */
const NOT_ADMITTED =
  'if it is yours, restart it with your current configuration; if a change of key has shut it out, stop it';

/** Seeds with another key or label, and nodes that their own seeds refuse. */
export function findRejections(survey: Survey): Finding[] {
  const seeds = survey.silentSeeds
    .filter(({ isRejection }) => isRejection)
    .map(({ address }) => ({
      problem: `the seed ${formatAddress(address)} has another key or label`,
    }));
  const refused = answeredOf(survey).flatMap(({ name, status: { refusedBy } }) =>
    refusedBy.slice(0, 1).map(({ message }) => ({
      problem: `${name} is refused by its seeds: ${message}`,
      shared: { members: [name], what: 'are refused by their seeds' },
    })),
  );
  return [...seeds, ...refused].map((one) => ({ code: 'refused', ...one, fix: NOT_ADMITTED }));
}

/** Path faults within a group. A member that has the same fault with all its peers is reported once. */
export function findBadPaths(survey: Survey, pairs: readonly Pair[]): Finding[] {
  const groups = groupNumbers(survey);
  // A member with another key has a finding of its own, which explains its paths.
  const foreign = new Set(
    survey.members.filter((one) => isPresent(one) && hasOtherKey(one)).map(({ name }) => name),
  );
  const within = pairs.filter(
    ({ a, b }) => !isAcross(groups, a, b) && !foreign.has(a) && !foreign.has(b),
  );
  const countsOf = (some: readonly Pair[]) =>
    groupBy(
      some.flatMap(({ a, b }) => [a, b]),
      (name) => name,
    );
  const tested = countsOf(within);
  return [...groupBy(within, faultOf)].flatMap(([fault, bad]) => {
    if (fault === null) return [];
    const alone = [...countsOf(bad)]
      .filter(([name, { length }]) => length > 1 && length === tested.get(name)?.length)
      .map(([name]) => name);
    const others = bad.filter(({ a, b }) => !alone.includes(a) && !alone.includes(b));
    const { problem, fix } = PATH_FAULTS[fault];
    const found = (who: string, members: readonly string[], what: string): Finding => {
      return { code: 'path', problem: `${problem} between ${who}`, fix, shared: { members, what } };
    };
    return [
      ...alone.map((name) => found(`${name} and all others`, [name], 'have only faulty paths')),
      ...others.map(({ a, b }) => found(`${a} and ${b}`, [a, b], 'have some faulty paths')),
    ];
  });
}

function isAcross(groups: ReadonlyMap<string, number>, a: string, b: string): boolean {
  return groups.has(a) && groups.has(b) && groups.get(a) !== groups.get(b);
}

function placeOf({ name, address }: Surveyed): string {
  return `${name} at ${formatAddress(address)}`;
}

const ABSENCES = {
  closed: [
    'nobody listens there',
    'start it again, or remove a firewall rule that rejects connections to it',
  ],
  foreign: ['the process there has another key or label', NOT_ADMITTED],
  silent: [
    'neither the members nor this machine get an answer, so its machine is down or cut off, or its event loop is blocked',
    'start its machine, look for an endless loop, or resume a stopped process (kill -CONT)',
  ],
} as const;

const CORRECT_MTU =
  "raise the MTU of the path, or lower that of the machines' interfaces to match it, because TCP needs the right MTU too and maxPacketBytes helps only UDP";

const TOGETHER_MS = 60_000;

const PATH_FAULTS: Readonly<Record<PairFault, Omit<Finding, 'code'>>> = {
  'key missing': {
    problem: 'a key that only one side has stops the traffic',
    fix: 'add the new key on all your members (keyring.add), or put a key that all have first again (keyring.use); networkdb keys shows who lacks which',
  },
  'no path': {
    problem: 'UDP and TCP are blocked',
    fix: 'allow inbound UDP and TCP on the port of each member, and check the addresses that they advertise',
  },
  'UDP blocked': {
    problem: 'TCP works but UDP is blocked',
    fix: 'allow inbound UDP on the same port as TCP, in both firewalls; for containers publish the port for udp too',
  },
  'TCP blocked': {
    problem: 'UDP works but TCP is blocked',
    fix: 'allow inbound TCP on the same port as UDP, in both firewalls; for containers publish the port for tcp too',
  },
  'TCP one way': {
    problem: 'TCP connections work in only one direction',
    fix: 'allow inbound TCP on the port of both members; networkdb reach --json shows the blocked direction',
  },
  'small packets': {
    problem: 'large packets are lost',
    fix: `${CORRECT_MTU}; networkdb reach shows the size of the packets that pass`,
  },
};
