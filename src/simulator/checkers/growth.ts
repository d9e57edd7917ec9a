import type { NetworkDBConfig, StoredEntry } from '../../networkdb/index.ts';
import { isBatchRecord, entryLimit } from '../../networkdb/index.ts';
import type { AttachmentFact, SizeFact } from './facts.ts';

/*
 * Sizes that are checked as they grow: the store on each new entry, and a peer's networks on each
 * join. All other sizes are sampled once per virtual second (`watch-node.ts`).
 */

type Limits = NetworkDBConfig['tables']['limits'];

/** Reports one node's sizes after each change. */
export class Growth {
  readonly #localName: string;
  readonly #limits: Limits;
  /** Networks that each peer is on. */
  readonly #ofPeer = new Map<string, Set<string>>();
  /** How many peers each network has. */
  readonly #peers = new Map<string, number>();
  /** The record of the latest batch, which its writes follow. */
  #record: StoredEntry | null = null;

  constructor(localName: string, limits: Limits) {
    this.#localName = localName;
    this.#limits = limits;
  }

  /**
   * An entry was stored.
   *
   * @param isNew - the key had no live entry
   * @param occupied - live and hidden entries in memory now, without second copies of other networks
   */
  stored(at: At, entry: StoredEntry, isNew: boolean, occupied: number): readonly SizeFact[] {
    const { maxEntries, maxValueBytes } = this.#limits;
    // A delete passes whatever value it carries.
    const valueBytes = entry.isDeleted ? 0 : entry.value.length;
    const facts = [kept(at, 'bytes of one value', valueBytes, maxValueBytes)];
    // Local writes are never rejected, and replacing an entry does not add one.
    if (isBatchRecord(entry)) this.#record = entry;
    // A batch is admitted as a whole, so its writes may exceed the limit.
    const isOfBatch = entry.time === this.#record?.time && entry.owner === this.#record.owner;
    if (isNew && !entry.isDeleted && !isOfBatch && entry.owner !== this.#localName) {
      const most = entryLimit(maxEntries, entry);
      facts.push(kept(at, 'entries after accepting one from a peer', occupied, most));
    }
    return facts;
  }

  /** An attachment of a peer has changed. */
  attached(at: At, { node, network, state }: AttachmentFact): readonly SizeFact[] {
    const { maxNetworks, maxNetworksPerNode } = this.#limits;
    const networks = this.#ofPeer.get(node) ?? new Set<string>();
    const others = this.#peers.get(network) ?? 0;
    if (state !== 'joined') {
      if (!networks.delete(network)) return [];
      if (networks.size === 0) this.#ofPeer.delete(node);
      if (others > 1) this.#peers.set(network, others - 1);
      else this.#peers.delete(network);
      return [];
    }
    if (networks.has(network)) return [];
    this.#ofPeer.set(node, networks.add(network));
    this.#peers.set(network, others + 1);
    return [
      kept(at, 'networks of one peer', networks.size, maxNetworksPerNode),
      kept(at, 'networks of peers', this.#peers.size, maxNetworks),
    ];
  }
}

interface At {
  readonly life: string;
  readonly atMs: number;
}

function kept({ life, atMs }: At, what: string, size: number, cap: number): SizeFact {
  return { kind: 'size', life, atMs, sort: 'kept', what, size, cap };
}
