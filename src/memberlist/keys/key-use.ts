import type { Address } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import type { MemberRecord } from '../members/member.ts';
import type { MemberTable } from '../members/member-table.ts';
import { isMember } from '../members/member.ts';

/**
 * Tracks the key that each member last used, so that an operator knows when `use` and `remove` are safe.
 * There is one entry per member. Entries for other senders are pruned.
 *
 * A cluster nearly always has one key. Until a second appears, a message that names its sender only
 * sets a flag on the sender's record, which is cheaper. The flags are then converted to entries.
 */
export class KeyUse {
  readonly #table: MemberTable;
  /** Fingerprints by port, then host. Most clusters use one port, and this avoids building a string per packet. */
  readonly #lastKey = new Map<number, Map<string, string>>();
  #size = 0;
  /** The only key seen so far; null once a second has been seen. */
  #only: string | null | undefined = undefined;
  /** Caches the host map of the most recent port. */
  #recent: { readonly port: number; readonly byHost: Map<string, string> } | null = null;

  constructor(table: MemberTable) {
    this.#table = table;
  }

  /**
   * Records the key that decrypted a packet from an endpoint.
   *
   * @param record - the sender, if the message names one
   */
  received(from: Address, fingerprint: string, record?: MemberRecord): void {
    if (fingerprint !== this.#only) this.#onOtherKey(fingerprint);
    else if (record !== undefined && sameAddress(record.address, from)) {
      if (!record.isHeard) record.isHeard = true;
      return;
    }
    const recent = this.#recent;
    const byHost = recent?.port === from.port ? recent.byHost : this.#lastKey.get(from.port);
    if (byHost?.get(from.host) === fingerprint) return;
    this.#note(from, fingerprint);
    if (this.#size > 2 * this.#table.size + 16) this.#pruneUnknown();
  }

  /** Counts members by the fingerprint of the key they last used. */
  counts(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const record of this.#table.all()) {
      if (record.isLocal || !isMember(record)) continue;
      const { host, port } = record.address;
      const fingerprint = this.#marked(record) ?? this.#lastKey.get(port)?.get(host);
      if (fingerprint !== undefined) counts.set(fingerprint, (counts.get(fingerprint) ?? 0) + 1);
    }
    return counts;
  }

  /** Returns a flagged record's key. Undefined if it is not flagged or a second key has been seen. */
  #marked({ isHeard }: MemberRecord): string | undefined {
    return isHeard ? (this.#only ?? undefined) : undefined;
  }

  /** Handles any key other than `#only`. The second distinct key converts the flags to entries. */
  #onOtherKey(fingerprint: string): void {
    if (this.#only === null) return;
    for (const record of this.#table.all()) {
      const marked = this.#marked(record);
      if (marked !== undefined) this.#note(record.address, marked);
    }
    this.#only = this.#only === undefined ? fingerprint : null;
  }

  #pruneUnknown(): void {
    const received = new Map(this.#lastKey);
    this.#lastKey.clear();
    this.#recent = null;
    this.#size = 0;
    for (const { address } of this.#table.all()) {
      const fingerprint = received.get(address.port)?.get(address.host);
      if (fingerprint !== undefined) this.#note(address, fingerprint);
    }
  }

  #note({ host, port }: Address, fingerprint: string): void {
    const byHost = this.#lastKey.get(port) ?? new Map<string, string>();
    if (!byHost.has(host)) this.#size += 1;
    this.#lastKey.set(port, byHost.set(host, fingerprint));
    this.#recent = { port, byHost };
  }
}
