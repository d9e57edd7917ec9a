import { inspect } from 'node:util';

import type { Member } from '../../memberlist/index.ts';
import { formatAddress, printable } from '../../runtime/index.ts';
import { nodeDate } from '../../runtime/node/index.ts';
import { decodeAgent } from './agents.ts';
import type { Rpc } from './grpc/api.ts';
import { list } from './directory.ts';
import { decodeNode } from './node-records.ts';

/** One node of the cluster, or an agent that gateways have recorded. */
export interface NodeInfo {
  readonly name: string;
  readonly role: 'member' | 'agent';
  /** Agents are `unknown` while the gateway that they were connected to is down, or lost to the other gateways. */
  readonly status: 'up' | 'unknown' | 'down';
  /** Whether it leads anything; `leads` has the names that were given to `lead()`. */
  readonly isLeader: boolean;
  readonly leads: readonly string[];
  /** `host:port`, `[v6]:port`; empty for an agent. */
  readonly address: string;
  /** For an agent, the name of the member that it is or was last connected to. */
  readonly gateway?: string;
  /** When it last started; null if not recorded. */
  readonly since: Date | null;
}

/**
 * The consistency of a node list. `strict` is a quorum read. `stale` is the state of one etcd server.
 * `eventual` is this node's gossip view, which may differ from that of other nodes.
 */
export type Consistency = 'strict' | 'stale' | 'eventual';

/** Nodes ordered by name. Prints as a table like `docker node ls`. */
export class NodeList extends Array<NodeInfo> {
  readonly consistency: Consistency;
  /** Keys whose records could not be parsed. */
  readonly unreadable: readonly string[];

  constructor(
    nodes: Iterable<NodeInfo>,
    consistency: Consistency,
    unreadable: readonly string[] = [],
  ) {
    super();
    for (const node of nodes) this.push(Object.freeze(node));
    this.consistency = consistency;
    this.unreadable = unreadable;
  }

  /** Makes `map` and `filter` return ordinary arrays. */
  static override get [Symbol.species](): ArrayConstructor {
    return Array;
  }

  override toString(): string {
    const rows = [...this].map(({ name, status, role, leads, gateway, since, ...node }) => {
      const address = gateway === undefined ? node.address : `via ${gateway}`;
      const started = since?.toISOString().slice(0, 16).replace('T', ' ') ?? '';
      return [name, status, role, leads.join(', '), address, started].map(printable);
    });
    const lines = [['NAME', 'STATUS', 'ROLE', 'LEADER OF', 'ADDRESS', 'SINCE'], ...rows];
    const widths = lines[0]?.map((_, at) =>
      Math.max(...lines.map((line) => line[at]?.length ?? 0)),
    );
    const table = lines.map((line) => {
      return line
        .map((cell, at) => cell.padEnd(widths?.[at] ?? 0))
        .join('  ')
        .trimEnd();
    });
    return [...table, ...notes(this.consistency)].join('\n');
  }

  static {
    // Makes `console.log` print the table.
    Object.defineProperty(this.prototype, inspect.custom, {
      value(this: NodeList): string {
        return this.toString();
      },
    });
  }
}

function notes(consistency: Consistency): readonly string[] {
  if (consistency === 'strict') return [];
  const source = consistency === 'stale' ? 'one etcd server, possibly out of date' : 'gossip';
  return [`(from ${source}: eventually consistent)`];
}

/**
 * Lists the nodes known through gossip, without a store. The list is eventually consistent, omits
 * departed nodes and has no leaders.
 */
export function nodes(db: { members(): readonly Member[] }): NodeList {
  const members = db.members().map((member): NodeInfo => {
    const { name } = member;
    const address = formatAddress(member);
    return { name, role: 'member', status: 'up', isLeader: false, leads: [], address, since: null };
  });
  return new NodeList(members, 'eventual');
}

/** The list of nodes in the store, read at one revision. @throws TransportError with `ERR_STORE_…` */
export async function storedNodes(rpc: Rpc, prefix: string, isStale: boolean): Promise<NodeList> {
  const { values, writtenAt } = await list(rpc, prefix, { isStale });
  const under = (folder: string): [string, string][] => {
    const found = [...values].filter(([key]) => key.startsWith(folder));
    return found.map(([key, value]) => [key.slice(folder.length), value]);
  };
  const offices = under('leader/');
  const infos: NodeInfo[] = [];
  const unreadable: string[] = [];
  for (const [name, text] of under('nodes/')) {
    const record = decodeNode(text);
    const since = record === null ? null : nodeDate(record.since);
    if (record === null || since === null) {
      unreadable.push(`${prefix}nodes/${name}`);
      continue;
    }
    const leads = offices.filter(([, leader]) => leader === name).map(([office]) => office);
    const status = values.has(`live/${name}`) ? 'up' : 'down';
    const { role, address } = record;
    infos.push({ name, role, status, isLeader: leads.length > 0, leads, address, since });
  }
  for (const [name, text] of under('agents/')) {
    const agent = decodeAgent(text);
    const since = agent === null ? null : nodeDate(agent.since);
    if (agent === null || since === null) {
      unreadable.push(`${prefix}agents/${name}`);
      continue;
    }
    const { gateway } = agent;
    const isDown = values.has(`nodes/${gateway}`) && !values.has(`live/${gateway}`);
    const lostAt = writtenAt.get(`lost/${gateway}`) ?? 0n;
    const isLost = isDown || lostAt > (writtenAt.get(`agents/${name}`) ?? 0n);
    const status = agent.status === 'up' && isLost ? 'unknown' : agent.status;
    const of = { role: 'agent', isLeader: false, leads: [], address: '' } as const;
    infos.push({ name, status, gateway, since, ...of });
  }
  return new NodeList(infos, isStale ? 'stale' : 'strict', unreadable);
}
