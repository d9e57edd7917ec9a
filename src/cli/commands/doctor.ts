import { duration, formatAddress, printable } from '../../runtime/index.ts';
import type { Command } from '../command.ts';
import type { Session } from '../connect.ts';
import { EXIT } from '../failure.ts';
import type { Pair, PairFault } from '../paths.ts';
import { chooseForPaths, faultOf, reportUntried, tryPaths } from '../paths.ts';
import type { Surveyed } from '../survey.ts';
import { NOT_ASKED, survey, reportQueryErrors } from '../survey.ts';

/** `networkdb doctor`: what is wrong, and what to do about it. */
export const doctor: Command = {
  summary: 'finds problems in the cluster and suggests a fix for each',
  run: async ({ session: connect, options, terminal }) => {
    const session = await connect();
    const surveyed = await survey(session);
    const present = chooseForPaths(surveyed);
    const findings = [
      ...(await findGone(session, surveyed)),
      ...findUnanswered(surveyed),
      ...findBadPaths(await tryPaths(session, present), present.length),
      ...findFromHere(surveyed),
      ...findSlow(surveyed),
      ...findDifferences(surveyed),
      ...findFullLimits(surveyed),
      ...findWarnings(surveyed),
    ];
    if (options.isJson) {
      await terminal.write(`${JSON.stringify({ findings }, null, 2)}\n`);
    } else {
      reportQueryErrors(
        surveyed.filter(
          ({ queryError }) =>
            queryError === NOT_ASKED || queryError?.includes('refuses to answer') === true,
        ),
        terminal,
      );
      reportUntried(surveyed, present, terminal);
      for (const { problem, fix } of findings) {
        await terminal.write(`- ${printable(problem)}\n  fix: ${printable(fix)}\n`);
      }
      const asked = surveyed.filter(({ status }) => status !== null).length;
      const last = findings.length === 0 ? 'nothing is wrong' : `${findings.length} found`;
      await terminal.write(
        `${surveyed.length} members, ${asked} of them answered queries: ${last}\n`,
      );
    }
    return findings.length === 0 ? EXIT.fine : EXIT.problem;
  },
};

/** A problem and its fix. */
export interface Finding {
  readonly problem: string;
  readonly fix: string;
}

/** Reports dead members, and whether they still answer this machine. */
async function findGone({ client }: Session, surveyed: readonly Surveyed[]): Promise<Finding[]> {
  const gone = surveyed.filter(({ state }) => state === 'dead').slice(0, MAX_NAMED);
  return Promise.all(
    gone.map(async ({ name, address }) => {
      const where = `${name} at ${formatAddress(address)}`;
      const outcome = await client.streamPing({ name, address }, TIMEOUT_MS);
      if (outcome === 'answered') {
        return {
          problem: `${where} answers this machine, but the other members consider it dead`,
          fix: `open that port for UDP and TCP from the other members; after a partition they reconnect within a minute`,
        };
      }
      const isRefused = outcome === 'refused';
      return {
        problem: `${where} is dead: ${isRefused ? 'nobody listens there' : 'neither the members nor this machine get an answer'}`,
        fix: `${isRefused ? 'start it again' : 'start its machine, or resume a stopped process (kill -CONT)'}; if it is running, set its advertiseAddress and advertisePort to an address the others can reach`,
      };
    }),
  );
}

/** Reports members that support queries but did not answer. */
function findUnanswered(surveyed: readonly Surveyed[]): Finding[] {
  return surveyed
    .filter(
      ({ queryError }) =>
        queryError !== null &&
        queryError !== NOT_ASKED &&
        !queryError.includes('refuses to answer'),
    )
    .map(({ name, address, queryError, roundTripMs }) => {
      const where = `${name} at ${formatAddress(address)}`;
      if (queryError?.includes('in time') === true && roundTripMs === null) {
        return {
          problem: `${where} accepts connections but does not answer: its process is stopped, or its event loop is blocked`,
          fix: `look for long synchronous work in that process (node --cpu-prof), or resume it (kill -CONT)`,
        };
      }
      return {
        problem: `${where} could not be queried: ${queryError ?? ''}`,
        fix: `allow inbound TCP on that port from this machine, or run the command where the members are`,
      };
    });
}

/** Reports path faults. A member that has the same fault with all its peers is reported once. */
function findBadPaths(pairs: readonly Pair[], memberCount: number): Finding[] {
  const byFault = new Map<PairFault, Pair[]>();
  for (const pair of pairs) {
    const fault = faultOf(pair);
    if (fault !== null) byFault.set(fault, [...(byFault.get(fault) ?? []), pair]);
  }
  return [...byFault].flatMap(([fault, bad]) => {
    const count = new Map<string, number>();
    for (const { a, b } of bad)
      for (const name of [a, b]) count.set(name, (count.get(name) ?? 0) + 1);
    const alone = [...count].filter(
      ([, pairCount]) => memberCount > 2 && pairCount === memberCount - 1,
    );
    const isCovered = ({ a, b }: Pair): boolean => alone.some(([name]) => name === a || name === b);
    const named = [
      ...alone.map(([name]) => `${name} and all others`),
      ...bad.filter((pair) => !isCovered(pair)).map(({ a, b }) => `${a} and ${b}`),
    ];
    return named.slice(0, MAX_NAMED).map((who) => ({
      problem: `${PATH_FAULTS[fault].problem} between ${who}`,
      fix: PATH_FAULTS[fault].fix,
    }));
  });
}

const PATH_FAULTS: Readonly<Record<PairFault, Finding>> = {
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
    fix: 'raise the MTU of the path, or set maxPacketBytes of all members to the size that networkdb reach shows',
  },
};

/** Go members cannot probe their paths, so use the pings from this machine instead. */
function findFromHere(surveyed: readonly Surveyed[]): Finding[] {
  const others = surveyed.filter(
    ({ state, canAnswer, queryError }) => state === 'alive' && !canAnswer && queryError === null,
  );
  const silent = others.filter(({ roundTripMs }) => roundTripMs === null);
  return silent.slice(0, MAX_NAMED).map(({ name, address }) => ({
    problem: `${name} at ${formatAddress(address)} does not answer UDP pings from this machine`,
    fix: 'allow inbound UDP on that port; nothing to do if this machine is not meant to reach it',
  }));
}

function findSlow(surveyed: readonly Surveyed[]): Finding[] {
  return surveyed.flatMap(({ name, status }) => {
    const delayMs = Number(status?.['loopDelayMs'] ?? 0);
    const stalls = (status?.['stalls'] ?? {}) as Readonly<Record<string, unknown>>;
    const longestMs = Number(stalls['longestMs'] ?? 0);
    const agoMs = Number(stalls['agoMs'] ?? Infinity);
    const isRecent = longestMs >= LONG_STALL_MS && agoMs < RECENT_MS;
    if (delayMs < LONG_STALL_MS && !isRecent) return [];
    const last = isRecent
      ? `up to ${duration(longestMs)}, last ${duration(agoMs)} ago`
      : duration(delayMs);
    return [
      {
        problem: `the event loop of ${name} stalls: ${last}`,
        fix: 'find long synchronous work in that process (node --cpu-prof) and move it into a worker thread',
      },
    ];
  });
}

/** Reports keys and timings that differ between members. */
function findDifferences(surveyed: readonly Surveyed[]): Finding[] {
  const answered = surveyed.filter(({ status }) => status !== null);
  const keyOf = ({ status }: Surveyed): string => {
    const keys = (status?.['keys'] ?? []) as readonly { fingerprint: string }[];
    return keys.map(({ fingerprint }) => fingerprint).join(' ');
  };
  const timingsOf = ({ status }: Surveyed): string =>
    Object.entries((status?.['timings'] ?? {}) as Readonly<Record<string, number>>)
      .map(([name, value]) => `${name} ${value}`)
      .join(', ');
  return [
    ...outliers(answered, keyOf).map(({ names, value, usual }) => ({
      problem: `different keys on ${names}: ${value || 'none'}; most members have ${usual || 'none'}`,
      fix: 'finish the key rotation: call db.rotateKey(), or give all members the same key file',
    })),
    ...outliers(answered, timingsOf).map(({ names, value, usual }) => ({
      problem: `a different profile on ${names}: ${value}; most members have ${usual}`,
      fix: 'give all members the same profile and the same probe, gossip and suspicion options',
    })),
  ];
}

interface Odd {
  readonly names: string;
  readonly value: string;
  readonly usual: string;
}

/** Returns the members whose value differs from the most common one. */
function outliers(
  surveyed: readonly Surveyed[],
  valueOf: (member: Surveyed) => string,
): readonly Odd[] {
  const byValue = new Map<string, string[]>();
  for (const member of surveyed) {
    const value = valueOf(member);
    byValue.set(value, [...(byValue.get(value) ?? []), member.name]);
  }
  const [most, ...others] = [...byValue].sort(([, a], [, b]) => b.length - a.length);
  return others.map(([value, names]) => {
    return { names: names.slice(0, MAX_NAMED).join(', '), value, usual: most?.[0] ?? '' };
  });
}

function findFullLimits(surveyed: readonly Surveyed[]): Finding[] {
  return surveyed.flatMap(({ name, lines }) =>
    lines.flatMap(({ limit, used, allowed }) => {
      if (typeof limit !== 'string' || Number(used) < NEAR_LIMIT * Number(allowed)) return [];
      return [
        {
          problem: `${name} has used ${Number(used)} of ${Number(allowed)} of limits.${limit}`,
          fix: `raise limits.${limit} on all members, or find the member that causes the load; docs/limits.md says what happens at the limit`,
        },
      ];
    }),
  );
}

/** Reports recent warnings, except those that the path probes already cover. */
function findWarnings(surveyed: readonly Surveyed[]): Finding[] {
  const seen = new Map<string, Finding>();
  for (const { name, lines } of surveyed) {
    for (const { warning, message, agoMs } of lines) {
      if (typeof warning !== 'string' || typeof message !== 'string') continue;
      if (Number(agoMs) > RECENT_MS || IGNORED_WARNINGS.has(warning)) continue;
      const place =
        WARNING_FIXES[warning] ??
        'the message says what to do; docs/troubleshoot.md has more on each code';
      const subject = message.replace(/:\d+\b/g, '');
      const finding = {
        problem: `${name} warned ${duration(Number(agoMs))} ago, ${warning}: ${message}`,
        fix: place,
      };
      if (!seen.has(`${warning} ${subject}`)) seen.set(`${warning} ${subject}`, finding);
    }
  }
  return [...seen.values()];
}

/** Fixes for warnings whose message names no option to change. */
const WARNING_FIXES: Readonly<Record<string, string>> = {
  NAME_CONFLICT: 'give each process a unique nodeName, and restart the newer one',
  WARN_FOREIGN_TRAFFIC:
    'apply the advice in the message to the sender. Running this command with a wrong key or label also causes this warning',
};
/** The path probes cover the first two. An unreachable seed is not a cluster fault. */
const IGNORED_WARNINGS = new Set(['WARN_UDP_BLOCKED', 'WARN_PATH_MTU', 'WARN_JOIN_PARTIAL']);
const RECENT_MS = 600_000;
const LONG_STALL_MS = 500;
const NEAR_LIMIT = 0.8;
const TIMEOUT_MS = 1_000;
/** Maximum members listed per fault. */
const MAX_NAMED = 10;
