import type { NetworkDB, NetworkDBStats } from '../../networkdb/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { Happening, Timeline } from './timeline.ts';

/** The cluster as one node sees it. */
export interface ClusterReport {
  readonly version: 1;
  /** The node that reports. */
  readonly node: string;
  /** 0 is healthy. */
  readonly healthScore: number;
  /** Known nodes by state, including dead and departed ones. */
  readonly states: Readonly<Record<'alive' | 'suspect' | 'dead' | 'left', number>>;
  /** Suspects first, then by name; at most 1,000. */
  readonly members: readonly {
    readonly name: string;
    readonly address: string;
    readonly state: string;
    /** Members that get no answer from it. */
    readonly suspectedBy: readonly string[];
  }[];
  /** Tables of the networks that the node has joined; at most 1,000. */
  readonly tables: readonly {
    readonly network: string;
    /** Members of the network. */
    readonly members: number;
    readonly table: string;
    readonly entries: number;
  }[];
  /** Limits that are more than half used. */
  readonly limits: readonly LimitInUse[];
  /** The latest 200 events at most, newest first. */
  readonly timeline: readonly Happening[];
}

/** One of the `limits` options and its current usage. */
export interface LimitInUse {
  readonly limit: string;
  readonly used: number;
  readonly allowed: number;
}

/** Takes a snapshot of the node's view. */
export function reportOf(db: NetworkDB, timeline: Timeline): ClusterReport {
  const { states, suspects, healthScore } = db.stats().membership;
  const isSuspect = (name: string): boolean => Object.hasOwn(suspects, name);
  const inOrder = [
    ...db.members().filter(({ name }) => isSuspect(name)),
    ...db.members().filter(({ name }) => !isSuspect(name)),
  ];
  return {
    version: 1,
    node: db.name,
    healthScore,
    states,
    members: inOrder.slice(0, MAX_ROWS).map((member) => ({
      name: member.name,
      address: formatAddress(member),
      state: member.state,
      suspectedBy: isSuspect(member.name) ? (suspects[member.name] ?? []) : [],
    })),
    tables: tablesOf(db),
    limits: limitsOf(db.stats()).filter(({ used, allowed }) => used > allowed / 2),
    timeline: timeline.latest(),
  };
}

/** Returns the usage of every cumulative limit, including unused ones. */
export function limitsOf({ membership, tables }: NetworkDBStats): readonly LimitInUse[] {
  return Object.entries({ ...membership.limits, ...tables.limits }).map(([limit, use]) => {
    return { limit, ...use };
  });
}

function tablesOf(db: NetworkDB): ClusterReport['tables'] {
  const rows: ClusterReport['tables'][number][] = [];
  for (const name of db.networks()) {
    const network = db.network(name);
    if (network === undefined) continue;
    const members = network.peers().length;
    for (const [table, entries] of network.tables()) {
      if (rows.length === MAX_ROWS) return rows;
      rows.push({ network: name, members, table, entries });
    }
  }
  return rows;
}

const MAX_ROWS = 1_000;
