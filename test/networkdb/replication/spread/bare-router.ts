import {
  decodeGossip,
  encodeTableEventMessage,
  TableEventReader,
} from '../../../../src/codec/index.ts';
import type { TablesOptions } from '../../../../src/networkdb/index.ts';
import { GoBridge } from '../../../../src/networkdb/go/index.ts';
import { Writer } from '../../../../src/networkdb/replication/local-writes/writer.ts';
import { Router } from '../../../../src/networkdb/replication/spread/router.ts';
import type { EntryLocation } from '../../../../src/networkdb/store/entry.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { BareNode } from '../bare-node.ts';
import { writesIn } from './gossip/bare-gossip.ts';
import { ScriptedLinks } from './outboxes/scripted-links.ts';

export const GO = { features: 'go' } as const;

/** The size of a value that does not fit in a packet. */
export const LARGE = 2_000;

export const locationOf = (key: string): EntryLocation => ({
  keyspace: keyspaceOf('prod', 'owner'),
  table: 't',
  key,
});

/** A node with a router and a writer. Its peers answer on their links, but answer no packet. */
export class BareRouter extends BareNode {
  readonly links: ScriptedLinks = new ScriptedLinks(this.state);
  readonly router: Router;
  readonly writer: Writer;
  readonly suspects: Set<string> = new Set();
  /** Members to which a one-way stream fails. */
  readonly refusing: Set<string> = new Set();
  /** The members that were sent all our entries as late joiners. */
  readonly told: string[] = [];

  constructor(options: Partial<TablesOptions> = {}, peers: readonly string[] = []) {
    super(options);
    const { clock, state } = this;
    Object.assign(state.membership, {
      isSuspect: (name: string) => this.suspects.has(name),
      sendStream: (to: string, message: Uint8Array, done: (error: Error | null) => void) => {
        this.streams.push({ to, at: clock.now(), message: message.slice() });
        clock.schedule(1, () => done(this.refusing.has(to) ? new Error('refused') : null));
      },
    });
    const syncs = { tell: ({ peer }: { peer: string }) => void this.told.push(peer) };
    this.router = new Router(state, this.links.asLinks, new GoBridge(state, syncs as never));
    this.writer = new Writer(state, this.router);
    state.replica.onHolder = (...added) => this.router.holderAdded(...added);
    this.router.start();
    this.add(peers);
  }

  set(key: string, valueBytes = 1): void {
    this.writer.set(locationOf(key), new Uint8Array(valueBytes));
  }

  /** Stores a write of the member `a`. @returns its event, for the router to pass on */
  received(key: string, valueBytes = 1): TableEventReader {
    const version = {
      ...PLAIN,
      time: 1,
      owner: 'a',
      isDeleted: false,
      value: 'v'.repeat(valueBytes),
    };
    this.state.replica.write(locationOf(key), version, 0, 'remote');
    const event = {
      ...locationOf(key),
      ...version,
      kind: 'create',
      residualReapSeconds: 0,
    } as const;
    const { data } = decodeGossip(encodeTableEventMessage(event).slice());
    return new TableEventReader().read(data, 0, data.length);
  }

  counted(name: string): number {
    return this.state.counters.get(`tables.${name}`);
  }

  /**
   * Lets time pass.
   *
   * @returns the different ways that a key took since the last call: `packets`, `stream NAME` or `link NAME`. A link
   * adds `relay` or the recipients if the member is to pass the write on
   */
  waysOf(key: string, ms = 20): string[] {
    const has = (writes: readonly string[]): boolean =>
      writes.some((write) => write.startsWith(`${key}@`));
    const packets = this.run(ms)
      .filter((sent) => has(writesIn(sent)))
      .map(() => 'packets');
    const streams = this.streams
      .splice(0)
      .filter((sent) => has(writesIn(sent)))
      .map(({ to }) => `stream ${to}`);
    const links = this.links.carried
      .splice(0)
      .filter(({ writes }) => has(writes))
      .map(({ to, lane, recipients }) => {
        if (recipients !== undefined) return `link ${to} for ${recipients.from}..${recipients.to}`;
        return lane.name.startsWith('r') ? `link ${to} relay` : `link ${to}`;
      });
    return [...new Set([...packets, ...streams, ...links])].sort();
  }
}
