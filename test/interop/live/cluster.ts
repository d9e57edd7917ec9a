import { setTimeout as sleep } from 'node:timers/promises';

import type { Machine } from '../../../testkit/system/namespaces.ts';
import type { Build } from './builds.ts';
import type { Fields, ListedMember, NodeOptions, PeerEvent, Reply, Request } from './lines.ts';
import type { Mode } from './modes.ts';
import { optionsIn, pushPullMs } from './modes.ts';
import { digestOf } from './our-tables.ts';
import type { Kind } from './peer.ts';
import { Peer } from './peer.ts';

/** A member of the cluster under test. */
export interface MemberNode {
  readonly name: string;
  readonly kind: Kind;
  readonly peer: Peer;
  /** The address that others join. */
  readonly target: string;
  readonly port: number;
  /** Where it runs, when the members have machines of their own. */
  readonly machine: Machine | null;
  /** What the others must show as its metadata. */
  metadata: string;
}

/** Member options on top of the mode's. */
export interface StartOptions extends Partial<NodeOptions> {
  readonly name?: string;
  /** The host process. Defaults to a new one. */
  readonly peer?: Peer;
}

export type Counters = Readonly<Record<string, number>>;

/** What {@link InteropCluster.agreeOnAny} found. */
export interface AnyAgreement {
  /** The first few entries, as `key=value`. */
  readonly first: readonly string[];
  readonly tookMs: number;
}

/** Longer than the delay before our member rewrites an entry after a collision. */
const STEADY_MS = 3_000;
const LOOK_EVERY_MS = 50;
const SLACK_MS = 2_000;
/** Used when each member has its own machine. */
const PORT = 7946;
const BUDGET_FACTOR = 2;

/**
 * The members of one row, ours and Go's. The cluster keeps a model of the expected members and live
 * entries, and members must agree with the model, not only with each other.
 */
export class InteropCluster {
  readonly build: Build;
  readonly mode: Mode;
  readonly #program: string;
  /** Unused machines. Null when all members run on loopback. */
  readonly #machines: Machine[] | null;
  readonly #peers = new Set<Peer>();
  readonly #nodes = new Map<string, MemberNode>();
  /** Every member started, including outsiders and departed members. */
  readonly #started: MemberNode[] = [];
  readonly #members = new Set<MemberNode>();
  /** The final counters of our closed or killed members. */
  readonly #lastCounters = new Map<MemberNode, Counters>();
  readonly #entries = new Map<string, Map<string, string>>();
  readonly #attached = new Map<string, Set<MemberNode>>();
  readonly #count: Record<Kind, number> = { ours: 0, go: 0 };

  constructor(o: {
    readonly build: Build;
    readonly mode: Mode;
    readonly program: string;
    readonly machines: readonly Machine[] | null;
  }) {
    this.build = o.build;
    this.mode = o.mode;
    this.#program = o.program;
    this.#machines = o.machines === null ? null : [...o.machines];
  }

  /** Members that belong to the cluster now. */
  get nodes(): readonly MemberNode[] {
    return [...this.#nodes.values()];
  }

  /** Milliseconds within which all must agree after a change: two push/pull intervals. */
  get budgetMs(): number {
    return BUDGET_FACTOR * pushPullMs(this.build.family) + SLACK_MS;
  }

  /** Every process of this row, including exited ones. */
  get peers(): readonly Peer[] {
    return [...this.#peers];
  }

  /** Every member started in this row. */
  get started(): readonly MemberNode[] {
    return this.#started;
  }

  /** Whether the node was ever admitted to the cluster. */
  wasMember(node: MemberNode): boolean {
    return this.#members.has(node);
  }

  /** Returns our member's counters, or its final counters if it is gone. */
  async countersOf(node: MemberNode): Promise<Counters> {
    const last = this.#lastCounters.get(node);
    if (last !== undefined) return last;
    const { counters } = await this.ask(node, { do: 'stats' });
    return counters as Counters;
  }

  ofKind(kind: Kind): MemberNode[] {
    return this.nodes.filter((node) => node.kind === kind);
  }

  /** Starts a host process. */
  host(kind: Kind, machine: Machine | null = null): Peer {
    const wrap = (command: string[]): string[] => machine?.inside(command) ?? command;
    const { family } = this.build;
    const peer = kind === 'ours' ? Peer.ours(family, wrap) : Peer.go(this.#program, wrap);
    this.#peers.add(peer);
    return peer;
  }

  /** Starts a member that is not in the cluster yet. */
  async start(kind: Kind, options: StartOptions = {}): Promise<MemberNode> {
    const { name: given, peer: host, ...more } = options;
    this.#count[kind] += 1;
    const name = given ?? `${kind}${this.#count[kind]}`;
    const machine = this.#takeMachine();
    const peer = host ?? this.host(kind, machine);
    const metadata = this.build.family === 'networkdb' ? '' : `of ${name}`;
    const place = machine === null ? {} : { address: machine.host, port: PORT };
    const all = optionsIn(this.mode, this.build.family, { metadata, ...place, ...more });
    const { port } = await peer.ask({ node: name, do: 'create', options: all });
    const where = all.address.includes(':') ? `[${all.address}]` : all.address;
    const node: MemberNode = {
      name,
      kind,
      peer,
      port: port as number,
      machine,
      target: `${where}:${port as number}`,
      metadata,
    };
    this.#started.push(node);
    return node;
  }

  /** Joins a started member to the cluster, by default through the first node. */
  async admit(node: MemberNode, through: MemberNode | undefined = this.nodes[0]): Promise<void> {
    this.#members.add(node);
    if (through !== undefined) await this.ask(node, { do: 'join', targets: [through.target] });
    this.#nodes.set(node.name, node);
  }

  async add(kind: Kind, options: StartOptions = {}): Promise<MemberNode> {
    const node = await this.start(kind, options);
    await this.admit(node);
    return node;
  }

  /** Removes a member from the model, so the others must drop it too. */
  drop(node: MemberNode): void {
    this.#nodes.delete(node.name);
    for (const attached of this.#attached.values()) attached.delete(node);
  }

  /** Puts a dropped member back in the model, and on `network` if given. */
  takeBack(node: MemberNode, network?: string): void {
    this.#nodes.set(node.name, node);
    if (network !== undefined) this.#attached.get(network)?.add(node);
  }

  async ask(node: MemberNode, request: Omit<Request, 'id' | 'node'>): Promise<Reply> {
    const reply = await node.peer.ask({ node: node.name, ...request });
    const { counters } = reply;
    // The reply to `close` carries the final counters.
    if (request.do === 'close' && counters !== undefined) {
      this.#lastCounters.set(node, counters as Counters);
    }
    return reply;
  }

  /** Saves a member's counters and kills its process. */
  async crash(node: MemberNode): Promise<void> {
    if (node.kind === 'ours') this.#lastCounters.set(node, await this.countersOf(node));
    await node.peer.kill();
  }

  /**
   * Waits for an event at a node.
   *
   * @throws Error when it does not come within the budget
   */
  async expectEvent(node: MemberNode, event: string, like: Fields = {}): Promise<PeerEvent> {
    const fits = (one: PeerEvent): boolean =>
      one.node === node.name &&
      one.event === event &&
      Object.entries(like).every(([key, value]) => one[key] === value);
    const limit = Math.max(this.budgetMs, 20_000);
    const found = await node.peer.event(fits, limit);
    if (found === null) {
      throw new Error(`${node.name} reported no ${event} ${JSON.stringify(like)} in ${limit} ms`);
    }
    return found;
  }

  /** Joins a network with all nodes given. */
  async attach(network: string, nodes: readonly MemberNode[] = this.nodes): Promise<void> {
    for (const node of nodes) {
      await this.ask(node, { do: 'joinNetwork', network });
      const attached = this.#attached.get(network) ?? new Set();
      this.#attached.set(network, attached.add(node));
    }
  }

  /** Leaves a network with one node. */
  async detach(network: string, node: MemberNode): Promise<void> {
    await this.ask(node, { do: 'leaveNetwork', network });
    this.#attached.get(network)?.delete(node);
  }

  /** Returns the model of a table's live entries. Scenarios record their writes in it. */
  expected(network: string, table: string): Map<string, string> {
    const name = JSON.stringify([network, table]);
    return this.#entries.getOrInsert(name, new Map());
  }

  /**
   * Waits until every member shows the same members, and on each network the same peers and entries.
   *
   * @returns the elapsed milliseconds
   * @throws Error on timeout, listing the remaining differences
   */
  async agree(limitMs: number = this.budgetMs): Promise<number> {
    const from = performance.now();
    for (;;) {
      const differences = await this.#differences();
      const tookMs = performance.now() - from;
      if (differences.length === 0) return tookMs;
      if (tookMs > limitMs) {
        throw new Error(`no agreement in ${limitMs} ms: ${differences.slice(0, 4).join('; ')}`);
      }
      await sleep(LOOK_EVERY_MS);
    }
  }

  /**
   * Waits until all members agree on a table for `STEADY_MS`, whatever its entries are.
   *
   * @returns the entries, and milliseconds until all had them
   */
  async agreeOnAny(network: string, table: string): Promise<AnyAgreement> {
    const from = performance.now();
    let steady: unknown = null;
    let sinceMs = 0;
    for (;;) {
      const request = { do: 'entries', network, table, count: 5 };
      const replies = await Promise.all(this.nodes.map((node) => this.ask(node, request)));
      const tookMs = performance.now() - from;
      const [digest, ...others] = new Set(replies.map((reply) => reply['digest']));
      const first = (replies[0]?.['first'] ?? []) as readonly string[];
      if (others.length > 0) steady = null;
      else if (steady !== digest) [steady, sinceMs] = [digest, tookMs];
      else if (tookMs - sinceMs > STEADY_MS) return { first, tookMs: sinceMs };
      if (tookMs > this.budgetMs) {
        const all = replies.map((reply, at) => [this.nodes[at]?.name, reply['first']]);
        throw new Error(`no agreement in ${this.budgetMs} ms: ${JSON.stringify(all)}`);
      }
      await sleep(LOOK_EVERY_MS);
    }
  }

  /** Ends every process. */
  async end(): Promise<void> {
    await Promise.all(this.peers.map((peer) => peer.kill()));
  }

  #takeMachine(): Machine | null {
    if (this.#machines === null) return null;
    const machine = this.#machines.shift();
    if (machine === undefined) throw new Error('no machine is left');
    return machine;
  }

  async #differences(): Promise<string[]> {
    const found = await Promise.all(this.nodes.map((node) => this.#differencesAt(node)));
    return found.flat();
  }

  async #differencesAt(node: MemberNode): Promise<string[]> {
    const { members } = (await this.ask(node, { do: 'members' })) as unknown as {
      readonly members: readonly ListedMember[];
    };
    const seen = members.map(({ name, metadata }) => `${name}=${metadata}`);
    const meant = this.nodes.map(({ name, metadata }) => `${name}=${metadata}`);
    const differences = compare(`${node.name} on members`, seen, meant);
    for (const [network, attached] of this.#attached) {
      if (!attached.has(node)) continue;
      const { peers } = (await this.ask(node, { do: 'peers', network })) as unknown as {
        readonly peers: readonly string[];
      };
      const names = [...attached].map(({ name }) => name);
      differences.push(...compare(`${node.name} on peers of ${network}`, peers, names));
    }
    for (const [name, entries] of this.#entries) {
      const [network = '', table = ''] = JSON.parse(name) as string[];
      if (this.#attached.get(network)?.has(node) !== true) continue;
      const lines = [...entries].map(([key, value]) => `${key}=${value}`);
      const reply = await this.ask(node, { do: 'entries', network, table, count: 5 });
      if (reply['digest'] === digestOf(lines).digest) continue;
      const first = JSON.stringify(reply['first']).slice(0, 200);
      const has = `${String(reply['count'])} entries, expected ${lines.length}, ${first}`;
      differences.push(`${node.name} on ${network}/${table}: ${has}`);
    }
    return differences;
  }
}

function compare(what: string, seen: readonly string[], meant: readonly string[]): string[] {
  const missing = meant.filter((one) => !seen.includes(one));
  const extra = seen.filter((one) => !meant.includes(one));
  if (missing.length + extra.length === 0) return [];
  const few = (list: readonly string[]): string => list.slice(0, 5).join(', ');
  return [`${what}: missing ${few(missing) || 'none'}, extra ${few(extra) || 'none'}`];
}
