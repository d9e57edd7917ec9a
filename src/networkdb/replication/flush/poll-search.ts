import type {
  ComparedKeyspace,
  ComparedRange,
  Comparison,
  Keyspace,
} from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoreContext } from '../../replica/write.ts';
import { currentWrite } from '../../replica/write.ts';
import type { Checksum } from '../../store/checksums.ts';
import { LAST_POSITION } from '../../store/entry-pages.ts';
import type { StoredEntry } from '../../store/entry.ts';
import type { ComparisonClient, Request } from '../compare/client.ts';
import type { Range } from '../compare/ranges.ts';
import { checksumRange, compareKeyspacePositions, rangeTo } from '../compare/ranges.ts';
import type { Steps } from '../steps.ts';
import { runSteps, wait } from '../steps.ts';
import type { PollQuery } from './poll-query.ts';
import { queryBytes } from './poll-query.ts';
import type { SnapshotRange } from './reconcile-ranges.ts';
import { checksumOf, lastOf, narrow } from './reconcile-ranges.ts';
import { isReplicated } from '../../store/entry.ts';

/*
 * Does in packets what a reconciliation does over a link (`reconcile.ts`), for a polled member whose checksums differ
 * (`polls.ts`). The ranges of a snapshot narrow the difference down to a few keys. For each, the member is asked for the
 * checksum of the entry that we hold now. If that differs too, the query is sent again with the entry in front of it. So
 * a member that refuses a write does not count as its holder. One query is open at a time, and its answer starts the next.
 */

export type SearchContext = StoreContext &
  Uses<'clock' | 'counters' | 'localName' | 'membership' | 'slices'>;

interface Terms {
  readonly member: string;
  readonly includes: (entry: StoredEntry) => boolean;
  readonly isOver: () => boolean;
  /** Whether a value that exceeds a packet may open a connection. */
  readonly mayStream: () => boolean;
}

/** What a query asks of one range: that the member has this checksum, after it has applied the event. */
interface Claim extends Range {
  readonly keyspace: Keyspace;
  /** Null if the member's checksums cannot show the entry, and the event only has to arrive. */
  readonly checksum: Checksum | null;
  readonly event?: Uint8Array | undefined;
}

/** About as many claims fit in a packet. */
const MAX_CLAIMS = 24;

/** A query by stream takes no further values once it has this size. */
const STREAM_BYTES = 1_048_576;

/** Makes sure that one member holds the entries of a snapshot, or later ones. */
export class PollSearch {
  readonly #state: SearchContext;
  readonly #client: ComparisonClient;
  readonly #terms: Terms;
  #open: { readonly request: Request; readonly query: PollQuery; isSending: boolean } | null = null;

  constructor(state: SearchContext, client: ComparisonClient, terms: Terms) {
    this.#state = state;
    this.#client = client;
    this.#terms = terms;
  }

  /** @param done - told whether the member holds the entries. It may not be called after `stop()` */
  run(snapshot: readonly SnapshotRange[], done: (isHeld: boolean) => void): void {
    runSteps(this.#search([...snapshot]), done);
  }

  /** Sends the open query again, unless a stream is still carrying it. */
  repeat(): void {
    const open = this.#open;
    if (open === null || open.isSending) return;
    const { events, checksums } = open.query;
    open.isSending = true;
    open.request.sendBehind(this.#terms.member, events, checksums, () => (open.isSending = false));
  }

  stop(): void {
    this.#open?.request.cancel();
    this.#open = null;
  }

  *#search(ranges: SnapshotRange[]): Steps<boolean> {
    while (ranges.length > 0) {
      const differing = yield* this.#differing(ranges.splice(-MAX_CLAIMS), claimOfRange);
      if (differing === null) return false;
      const entries: StoredEntry[] = [];
      const narrowing = narrow(differing, this.#terms.includes, { ranges, entries });
      yield* wait((done) => this.#state.slices.start(narrowing, done));
      const lacking = yield* this.#differing(entries, (it) => this.#claimOfKey(it, false));
      const refused =
        lacking && (yield* this.#differing(lacking, (it) => this.#claimOfKey(it, true)));
      if (refused?.length !== 0) return false;
    }
    return true;
  }

  /**
   * Asks about some items, as many in each query as fit.
   *
   * @param claimOf - returns null for an item that needs no answer
   * @returns the items whose claims the member has not confirmed, or null if the search cannot go on
   */
  *#differing<T>(items: readonly T[], claimOf: (item: T) => Claim | null): Steps<T[] | null> {
    const { packetRoomBytes } = this.#state.membership.sender;
    const differing: T[] = [];
    for (let at = 0; at < items.length;) {
      const claims = items.slice(at, at + MAX_CLAIMS).map(claimOf);
      const bytesOf = (count: number): number =>
        queryBytes(this.#state, queryOf(claims.slice(0, count)));
      const needsStream = bytesOf(1) > packetRoomBytes;
      if (this.#terms.isOver() || (needsStream && !this.#terms.mayStream())) return null;
      while (
        claims.length > 1 &&
        bytesOf(claims.length) > (needsStream ? STREAM_BYTES : packetRoomBytes)
      )
        claims.length = Math.floor(0.75 * claims.length);
      if (claims.some((claim) => claim !== null)) {
        const answer = yield* this.#ask(queryOf(claims));
        for (const [index, claim] of claims.entries())
          if (claim !== null && !confirms(answer, claim)) differing.push(items[at + index] as T);
      }
      at += claims.length;
    }
    return differing;
  }

  #ask(query: PollQuery): Steps<Comparison> {
    return wait((done) => {
      const onAnswer = (answer: Comparison): void => {
        this.stop();
        done(answer);
      };
      const request = this.#client.open(onAnswer, () => 'packets');
      this.#open = { request, query, isSending: false };
      this.repeat();
    });
  }

  /** The claim for the entry that now has a key. One that is no longer stored is a matter for `evicted-deletes.ts`. */
  #claimOfKey(address: StoredEntry, isCarried: boolean): Claim | null {
    const { clock, store } = this.#state;
    const entry = store.get(address.keyspace, address.table, address.key);
    if (entry === undefined) return null;
    const { keyspace, owner, time, hash } = entry;
    const before = hash > 0 ? { time, hash: hash - 1 } : { ...LAST_POSITION, time: time - 1 };
    const range = { keyspace, after: { owner, ...before }, upTo: { owner, time, hash } };
    if (!isCarried) return { ...range, checksum: entry };
    const isShown = entry.isCounted && isReplicated(entry.group);
    const event = currentWrite(this.#state, entry, clock.now())?.message;
    return { ...range, checksum: isShown ? entry : null, event };
  }
}

function claimOfRange({ group: { keyspace, owner }, after, pages }: SnapshotRange): Claim {
  const { time, hash } = lastOf(pages);
  return {
    keyspace,
    after: { owner, time: after.time, hash: after.hash },
    upTo: { owner, time, hash },
    checksum: checksumOf(pages),
  };
}

/** In a message, each range starts where the one before it ends. So a gap is a range too, which the member skips. */
function queryOf(given: readonly (Claim | null)[]): PollQuery {
  const claims = given.filter((claim) => claim !== null);
  claims.sort((a, b) => compareKeyspacePositions(a.upTo, b.upTo));
  const checksumsOf = (name: Keyspace): ComparedKeyspace => {
    const ranges: ComparedRange[] = [];
    let end: Claim['upTo'] | null = null;
    for (const { keyspace, after, upTo, checksum } of claims) {
      if (keyspace !== name || checksum === null) continue;
      if (end === null || compareKeyspacePositions(end, after) < 0)
        ranges.push(rangeTo(after, 'same'));
      ranges.push(checksumRange((end = upTo), checksum));
    }
    return { name, ranges };
  };
  return {
    events: claims.flatMap(({ event }) => event ?? []),
    checksums: [...new Set(claims.map(({ keyspace }) => keyspace))].map(checksumsOf),
  };
}

/** An answer lists the keyspaces that differ. One without ranges is a keyspace that the member does not share with us. */
function confirms({ keyspaces }: Comparison, { keyspace, upTo }: Claim): boolean {
  const ranges = keyspaces.find(({ name }) => name === keyspace)?.ranges;
  const differs = ({ kind, owner, time, hash }: ComparedRange): boolean =>
    kind !== 'same' && compareKeyspacePositions({ owner, time: Number(time), hash }, upTo) === 0;
  return ranges === undefined || (ranges.length > 0 && !ranges.some(differs));
}
