import type { Network, Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import type { Release } from '../../../testkit/released-program.ts';

/** The lasting entries of a network. */
export type Contents = Map<string, string>;

const TABLE = 'settings';

/** The application in one process of a run with tenants. */
export class Member {
  readonly node: SimNode;
  /** The service that it is a replica of, and the name of that service's network. */
  readonly service: string;
  readonly release: Release;
  /** The codes of its warnings. */
  readonly warnings: string[] = [];
  /** The members for which a message has waited until this one's patience ended. */
  readonly waitedFor: string[] = [];
  /** Its `writeConflict` events. */
  readonly conflicts: string[] = [];
  /** By network: the lasting entries, as one watch of all networks has reported them. */
  readonly watched: Map<string, Contents> = new Map();

  constructor(node: SimNode, service: string, release: Release) {
    this.release = release;
    this.node = node;
    this.service = service;
    node.db.on('warning', ({ code }) => this.warnings.push(code));
    node.db.on('writeConflict', ({ winner, loser, network, key }) =>
      this.conflicts.push(`${winner} beat ${loser} at ${network}/${key}`),
    );
    node.db.on('messagesLost', ({ to, reason }) => {
      if (reason === 'silent') this.waitedFor.push(to);
    });
  }

  get name(): string {
    return this.node.name;
  }

  get hasFile(): boolean {
    return this.node.config.tables?.file !== undefined;
  }

  /** Returns a network that it is on. */
  on(name: string): Network {
    const network = this.node.db.network(name);
    if (network === undefined) throw new Error(`${this.name} is not on ${name}`);
    return network;
  }

  settingsOf(network: string): Table<string> {
    return this.on(network).table(TABLE, utf8(), { lifetime: 'network' });
  }

  contentsOf(network: string): Contents {
    const table = this.settingsOf(network);
    return new Map([...table.keys()].map((key) => [key, table.get(key) as string]));
  }

  /** Leaves a network for good. */
  forget(network: string): void {
    this.on(network).leave({ forget: true });
  }

  /** The largest networks that it keeps. */
  keptNetworks(): string[] {
    return this.node.db.stats().tables.kept.largest.map(({ network }) => network);
  }

  /** How many entries it stores that belong to none of its networks, nor to those that it keeps. */
  countLeftovers(): number {
    const { db } = this.node;
    const sizes = db.networks().flatMap((name) => [...this.on(name).tables().values()]);
    const { kept, limits } = db.stats().tables;
    return limits.maxEntries.used - kept.entries - sizes.reduce((sum, size) => sum + size, 0);
  }

  /** Keeps `watched` up to date until the process ends. */
  async watch(): Promise<void> {
    const text = new TextDecoder();
    for await (const change of this.node.db.watch({ network: '', table: TABLE, local: true })) {
      if (!('owner' in change)) continue;
      const contents = this.watched.getOrInsert(change.network, new Map());
      if (change.kind === 'delete') contents.delete(change.key);
      else contents.set(change.key, text.decode(change.value));
    }
  }
}
