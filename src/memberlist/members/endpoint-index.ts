import type { Address } from '../../runtime/index.ts';
import { formatAddress, sameAddress, sharedAddressText } from '../../runtime/index.ts';
import type { MemberRecord } from './member.ts';
import { isMember } from './member.ts';
import type { MemberTable } from './member-table.ts';

/**
 * Tracks which member uses an endpoint, and which key the endpoint used last, and when.
 *
 * Stale entries stay until there are too many. Members are indexed only from the first lookup on,
 * because most nodes never need one.
 */
export class EndpointIndex {
  readonly #table: MemberTable;
  #members: Map<string, MemberRecord> | null = null;
  readonly #lastKeys = new Map<string, { fingerprint: string; at: number }>();

  constructor(table: MemberTable) {
    this.#table = table;
    table.watch((record) => {
      if (this.#members === null || !isMember(record)) return;
      this.#members.set(sharedAddressText(record.address), record);
      if (this.#isOvergrown(this.#members)) this.#members = null;
    });
  }

  /** Returns the member that announced this endpoint. */
  find(endpoint: Address): MemberRecord | undefined {
    const record = (this.#members ??= this.#index()).get(formatAddress(endpoint));
    return record && isMember(record) && sameAddress(record.address, endpoint) ? record : undefined;
  }

  /** Returns the fingerprint of an endpoint's last key. It tells an operator when an old key can be removed. */
  lastKey(endpoint: Address): string | undefined {
    return this.#lastKeys.get(formatAddress(endpoint))?.fingerprint;
  }

  /** Returns the clock time of an endpoint's last encrypted packet. */
  heardAt(endpoint: Address): number {
    return this.#lastKeys.get(formatAddress(endpoint))?.at ?? -Infinity;
  }

  noteKey(from: Address, fingerprint: string, now: number): void {
    const last = this.#lastKeys.get(formatAddress(from));
    const at = Math.floor(now);
    if (last?.fingerprint === fingerprint) return void (last.at = at);
    this.#lastKeys.set(sharedAddressText(from), { fingerprint, at });
    if (!this.#isOvergrown(this.#lastKeys)) return;
    const members = this.#index();
    for (const text of this.#lastKeys.keys()) if (!members.has(text)) this.#lastKeys.delete(text);
  }

  #index(): Map<string, MemberRecord> {
    const members = this.#table.all().filter(isMember);
    return new Map(members.map((record) => [sharedAddressText(record.address), record]));
  }

  #isOvergrown({ size }: ReadonlyMap<string, unknown>): boolean {
    return size > 2 * this.#table.size + SPARE_ENTRIES;
  }
}

/** Returns the endpoints that do not belong to a member, in one pass over the table. */
export function withoutMembers(table: MemberTable, endpoints: readonly Address[]): Address[] {
  const hosts = new Set(endpoints.map(({ host }) => host));
  const near = table.all().filter((record) => hosts.has(record.address.host) && isMember(record));
  const taken = new Set(near.map(({ address }) => formatAddress(address)));
  return endpoints.filter((endpoint) => !taken.has(formatAddress(endpoint)));
}

const SPARE_ENTRIES = 16;
