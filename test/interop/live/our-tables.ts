import { createHash } from 'node:crypto';

import { NetworkDB, utf8 as text } from '../../../src/index.ts';
import type { GossipError, Network, Table } from '../../../src/index.ts';
import type { Fields, NodeOptions, Request } from './lines.ts';
import type { Tell } from './our-member.ts';
import { changeKeys, commonOptions, listed, tellOf, utf8 } from './our-member.ts';

const PATIENCE_MS = 10_000;

/** Our member with tables, using Docker's timings. */
export class OurTables {
  readonly #db: NetworkDB;
  readonly #networks = new Map<string, Network>();

  private constructor(db: NetworkDB) {
    this.#db = db;
  }

  static async create(node: string, options: NodeOptions, tell: Tell): Promise<OurTables> {
    const db = await NetworkDB.create({ ...commonOptions(node, options), profile: 'lan' });
    tellOf(db, node, tell);
    db.on('writeConflict', ({ key }) => tell({ event: 'writeConflict', node, key }));
    return new OurTables(db);
  }

  get port(): number {
    return this.#db.localMember.port;
  }

  async answer(request: Request): Promise<Fields> {
    const db = this.#db;
    const wait = { timeoutMs: PATIENCE_MS };
    const name = request.network ?? '';
    switch (request.do) {
      case 'join':
        return { count: await db.join(request.targets ?? [], wait) };
      case 'members':
        // Go's NetworkDB does not expose metadata, so leave it out of the comparison.
        return { members: listed(db).map((member) => ({ ...member, metadata: '' })) };
      case 'peers':
        return { peers: db.peers(name).map((peer) => peer.name) };
      case 'joinNetwork':
        this.#networks.set(name, await db.joinNetwork(name, { waitForSync: false }));
        return {};
      case 'leaveNetwork':
        this.#networks.get(name)?.leave();
        return {};
      case 'createEntry':
        this.#table(request).create(request.key ?? '', utf8(request.value ?? ''));
        return {};
      case 'updateEntry':
        this.#table(request).update(request.key ?? '', utf8(request.value ?? ''));
        return {};
      case 'deleteEntry':
        this.#table(request).delete(request.key ?? '', { ifPresent: false });
        return {};
      case 'fill':
        this.#fill(request);
        return {};
      case 'entries':
        return this.#entries(request);
      case 'setLasting':
        this.#lasting(request).set(request.key ?? '', request.value ?? '');
        return {};
      case 'getLasting':
        return { value: this.#lasting(request).get(request.key ?? '') ?? null };
      case 'rotateKey':
        return db.rotateKey({ ...wait, revoke: false }).then(
          () => ({ blockedBy: [] }),
          (error: unknown) => ({ blockedBy: (error as GossipError).fields['members'] }),
        );
      case 'close': {
        await db.leave(wait);
        const last = this.#stats();
        await db.close();
        return last;
      }
      case 'stats':
        return this.#stats();
    }
    if (changeKeys(db.keyring, request)) return {};
    throw new Error(`unknown command ${request.do}`);
  }

  #table(request: Request): Table<Uint8Array> {
    return this.#network(request).table(request.table ?? '');
  }

  /** A table with network lifetime, which Go does not support. */
  #lasting(request: Request): Table<string> {
    return this.#network(request).table(request.table ?? '', text(), { lifetime: 'network' });
  }

  #network(request: Request): Network {
    const network = this.#networks.get(request.network ?? '');
    if (network === undefined) throw new Error(`not on ${request.network ?? ''}`);
    return network;
  }

  #stats(): Fields {
    const { membership, tables } = this.#db.stats();
    return { counters: { ...membership.counters, ...tables.counters } };
  }

  #fill(request: Request): void {
    const table = this.#table(request);
    const value = utf8(request.value ?? '');
    for (let at = 0; at < (request.count ?? 0); at += 1) {
      table.create(`${request.key ?? ''}${at}`, value);
    }
  }

  /** Returns the live entry count, the same digest as the Go program, and the first few entries. */
  #entries(request: Request): Fields {
    const lines = [...this.#table(request).entries()].map(({ key, value }) => {
      return `${key}=${new TextDecoder().decode(value)}`;
    });
    return { count: lines.length, ...digestOf(lines), first: lines.slice(0, request.count ?? 0) };
  }
}

/** Sorts the lines in place and hashes them. */
export function digestOf(lines: string[]): { readonly digest: string } {
  const digest = createHash('sha256');
  for (const line of lines.sort()) digest.update(`${line}\n`);
  return { digest: digest.digest('hex') };
}
