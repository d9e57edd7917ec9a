import type { Generation } from './builds.ts';
import type { Peer } from './peer.ts';
import type { InteropCluster, MemberNode } from './cluster.ts';

/*
 * Checks logs, counters and warnings after a scenario. Go logs a warning or error when it cannot
 * handle a message; our members count it and warn. A scenario lists the ones it expects, and any
 * other fails the row. Members that left, closed or crashed are checked up to that point.
 */

/** The diagnostics that a scenario may cause. */
export interface Allowed {
  /** Lines of Go's logs. */
  readonly logs?: readonly RegExp[];
  /** Our counters. */
  readonly counters?: readonly RegExp[];
  /** Our warnings, as code and cause separated by a space. */
  readonly warnings?: readonly RegExp[];
  /** The same for a node outside the cluster. By default nothing is allowed. */
  readonly stranger?: Omit<Allowed, 'stranger'>;
}

/** Diagnostics expected when a member hangs, dies or returns. */
export const ABOUT_THE_DEAD: Allowed = {
  logs: [
    /Refuting (a suspect|a dead|an alive) message/,
    /Push\/Pull with .* failed/,
    /Failed fallback (TCP )?ping/,
    /Failed to send (gossip|UDP|indirect|ping|error|compound)/,
    /Was able to connect to .* (over TCP but UDP|but other) probes failed/,
    /Got ping for unexpected node/,
    /memberlist: Failed to (receive|send|push)/,
    /Bulk sync to node .* (failed|timed out)|is unknown to memberlist/i,
    // A member that leaves and rejoins at once requests a sync before its alive message arrives.
    /Error in responding to bulk sync .*: cannot bulk sync with unknown node/,
  ],
  counters: [
    /^pushPulls\.failed$/,
    /^streams\.replyFailed$/,
    /^tables\.sync\.(answerFailed|failed|timedOut)$/,
  ],
};

/** A killed member may also leave a truncated stream. */
export const ABOUT_THE_KILLED: Allowed = {
  logs: [...(ABOUT_THE_DEAD.logs ?? [])],
  counters: [...(ABOUT_THE_DEAD.counters ?? []), /^streams\.rejected\.ERR_CODEC_TRUNCATED$/],
};

/**
 * Known bugs of Go builds. Up to Docker 29.5, if two peers start a bulk sync with each other at once,
 * Go's own reply overwrites its record of the pending request, so it waits 30 s and times out.
 */
const FLAWS: Readonly<Partial<Record<Generation, readonly RegExp[]>>> = {
  G23: [/Bulk sync to node .* timed out/],
};

/** Counters that stay at zero in a healthy cluster. */
const TROUBLE: readonly RegExp[] = [
  /^packets\.(dropped|lostParts|oversized|sendFailed)/,
  /^streams\.(rejected|replyFailed)/,
  /^claims\.(refused|highIncarnation|notGossiped)/,
  /^pushPulls\.(failed|droppedRecords|incompatible|mergeRefused|refused)/,
  /^pings\.(badTarget|wrongName)/,
  /^hooks\./,
  /^warnings\./,
  // Dropping late events from a member that left a network or the cluster is normal.
  /^tables\.dropped\.(?!stale$|ownerLeaving$|ownerUnknown$|nodeUnknown$|notAttached$)/,
  /^tables\.(early\.dropped|oversize\.(dropped|failed)|unreadable|sync\.(answerFailed|failed|timedOut|unanswered))/,
];

/** Go logs these when this machine is too busy to answer a probe in time. */
export const LATE: readonly RegExp[] = [
  /Failed fallback (TCP )?ping: .*(timeout|deadline)/,
  /Was able to connect to .* (over TCP but UDP|but other) probes failed/,
  /Refuting a suspect message/,
  // The ack of a TCP probe came after the prober had timed out.
  /Failed to send ack: write tcp .*(connection reset|broken pipe)/,
];

/** Our equivalent, which includes TCP probes that timed out. */
const LATE_COUNTER = 'streams.failed';

/** A prober that times out may truncate its stream. Allowed at most once per late probe. */
const GIVEN_UP_COUNTER = 'streams.rejected.ERR_CODEC_TRUNCATED';

/** Counts late probes. They are not protocol errors, so the report only notes them. */
export async function countLate(cluster: InteropCluster): Promise<number> {
  const logs = cluster.peers.flatMap(linesOf);
  let count = logs.filter((line) => LATE.some((one) => one.test(line))).length;
  for (const node of cluster.started.filter(isOurs)) {
    count += (await cluster.countersOf(node))[LATE_COUNTER] ?? 0;
  }
  return count;
}

/** Returns the diagnostics of members and outsiders that the scenario does not allow. */
export async function findTrouble(cluster: InteropCluster, allowed: Allowed): Promise<string[]> {
  const { generation } = cluster.build;
  const flaws = generation === undefined ? [] : (FLAWS[generation] ?? []);
  const strangers = cluster.started.filter((node) => !cluster.wasMember(node));
  const found = new Set<string>();
  let givenUp = await countLate(cluster);
  for (const peer of cluster.peers) {
    const isStranger = strangers.some((node) => node.peer === peer);
    const { logs = [], warnings = [] } = isStranger ? (allowed.stranger ?? {}) : allowed;
    const meant = [...LATE, ...flaws, ...logs];
    const whose = isStranger ? ' of the stranger' : '';
    for (const line of linesOf(peer)) {
      if (!matches(meant, line)) found.add(`log${whose}: ${line}`);
    }
    for (const { node, ...event } of peer.events) {
      const text = [event['code'], event['cause']].filter(isText).join(' ');
      if (event.event === 'warning' && !matches(warnings, text)) found.add(`${node}: ${text}`);
    }
  }
  for (const node of cluster.started.filter(isOurs)) {
    const { counters = [] } = strangers.includes(node) ? (allowed.stranger ?? {}) : allowed;
    for (const [name, value] of Object.entries(await cluster.countersOf(node))) {
      if (value === 0 || !matches(TROUBLE, name) || matches(counters, name)) continue;
      if (name === GIVEN_UP_COUNTER) givenUp -= value;
      if (name !== GIVEN_UP_COUNTER || givenUp < 0)
        found.add(`${node.name} counted ${name}: ${value}`);
    }
  }
  return [...found];
}

function isOurs({ kind }: MemberNode): boolean {
  return kind === 'ours';
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function matches(patterns: readonly RegExp[], text: string): boolean {
  return patterns.some((one) => one.test(text));
}

function linesOf({ events }: Peer): string[] {
  return events.flatMap(({ event, text }) =>
    ['log', 'stderr', 'broken'].includes(event) ? [String(text)] : [],
  );
}
