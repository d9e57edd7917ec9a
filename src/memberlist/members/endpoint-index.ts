import type { Address } from '../../runtime/index.ts';
import { formatAddress, sameAddress, sharedAddressText } from '../../runtime/index.ts';
import type { MemberRecord } from './member.ts';
import { isMember } from './member.ts';
import type { MemberTable } from './member-table.ts';

/**
 * Looks up members by endpoint.
 *
 * The index is built at the first lookup and then follows table changes. Entries are validated on use,
 * so stale ones can stay until there are too many.
 */
export class EndpointIndex {
  readonly #table: MemberTable;
  readonly #byEndpoint = new Map<string, MemberRecord>();
  #isKept = false;

  constructor(table: MemberTable) {
    this.#table = table;
  }

  /** The member that announced this endpoint; undefined when there is none. */
  find(endpoint: Address): MemberRecord | undefined {
    const record = this.recordAt(endpoint);
    return record !== undefined && isMember(record) ? record : undefined;
  }

  /** Like {@link find}, but the record may belong to a member that has failed or left. */
  recordAt(endpoint: Address): MemberRecord | undefined {
    if (!this.#isKept) this.#keep();
    const record = this.#byEndpoint.get(formatAddress(endpoint));
    return record !== undefined && sameAddress(record.facts.address, endpoint) ? record : undefined;
  }

  #keep(): void {
    this.#isKept = true;
    this.#addAll();
    this.#table.watch((record, what) => {
      if (what === 'forgotten' || !isMember(record)) return;
      this.#add(record);
      if (this.#byEndpoint.size > 2 * this.#table.size + SPARE_ENTRIES) this.#addAll();
    });
  }

  #addAll(): void {
    this.#byEndpoint.clear();
    for (const record of this.#table.all()) if (isMember(record)) this.#add(record);
  }

  #add(record: MemberRecord): void {
    this.#byEndpoint.set(sharedAddressText(record.address), record);
  }
}

/** Returns the endpoints that do not belong to a member, in one pass over the table. */
export function withoutMembers(
  table: MemberTable,
  endpoints: readonly Address[],
): readonly Address[] {
  const hosts = new Set(endpoints.map(({ host }) => host));
  const taken = new Set<string>();
  for (const record of table.all()) {
    if (hosts.has(record.address.host) && isMember(record))
      taken.add(formatAddress(record.address));
  }
  return endpoints.filter((endpoint) => !taken.has(formatAddress(endpoint)));
}

const SPARE_ENTRIES = 16;
