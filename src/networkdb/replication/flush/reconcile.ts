import type { Keyspace } from '../../../codec/index.ts';
import { WRITES_KIND } from '../../../codec/index.ts';
import { checksRanges } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnerGroup, StoredEntry } from '../../store/entry.ts';
import { isLasting, keyspacesOf } from '../../store/keyspaces.ts';
import type { FrozenTable } from '../../store/store.ts';
import { addChecksum, encodeChecksum, emptyChecksum } from '../../store/checksums.ts';
import type { SnapshotRange } from './reconcile-ranges.ts';
import { encodeRanges, narrow, rangesOf } from './reconcile-ranges.ts';
import type { Outcome } from '../spread/outboxes/ack-progress.ts';
import type { HaveWantContext } from './have-want.ts';
import { HaveWant } from './have-want.ts';
import type { Outbox } from '../spread/outboxes/outbox.ts';

/*
 * A reconciliation makes sure that a member holds some of our entries, however they were sent so far. Every step uses
 * the member's link. The counter `tables.audits` counts reconciliations.
 *
 *   1. If the member has the same checksum for the whole network, it holds everything. That is the usual case
 *      while nobody writes.
 *   2. Otherwise the checksums of ever smaller ranges show where the two differ (`reconcile-ranges.ts`).
 *   3. This node lists its entries in those ranges, and sends the ones that the member lacks (`have-want.ts`).
 *
 * Small tables skip step 2, and so does a member whose release cannot check ranges. The entries come from a snapshot,
 * so a reconciliation ends however busy the tables are.
 */

type Context = HaveWantContext & Uses<'localName' | 'nodes'>;

/** The entries that a reconciliation covers. */
export interface ReconciliationScope {
  /**
   * Whether this node is leaving. The reconciliation then covers only lasting entries, and ends if the member is
   * leaving too.
   */
  readonly isHandOver: boolean;
  /** Undefined for all tables. */
  readonly table?: string | undefined;
  readonly includes: (entry: StoredEntry) => boolean;
  /** Lets the search skip an owner's entries as a whole. Returns false only if `includes` is false for all of them. */
  readonly mayInclude?: (group: OwnerGroup) => boolean;
  /** Called after each answer of the member that narrows the search. */
  readonly onNarrowed?: () => void;
}

type ChecksumKind = typeof WRITES_KIND.checksumOfAll | typeof WRITES_KIND.checksumOfLasting;

/** Up to this many entries are listed at once, which takes fewer round trips than comparing ranges. */
const FEW_ENTRIES = 64;

/**
 * The most ranges in one message. Encoding may add a skipped range before each, and the total must stay within
 * `MAX_COMPARED_RANGES`.
 */
const BATCH_RANGES = 1_024;

/** Returns the checksum for step 1: of all entries of a network, or only of the lasting ones, as `kind` says. */
export function checksumFor(
  { store }: Uses<'store'>,
  network: string,
  kind: ChecksumKind,
): Uint8Array {
  const checksum = emptyChecksum();
  for (const keyspace of keyspacesOf(network)) {
    if (kind === WRITES_KIND.checksumOfAll || isLasting(keyspace))
      addChecksum(checksum, store.checksumOf(keyspace));
  }
  return encodeChecksum(checksum);
}

/** One reconciliation with one member. */
export class Reconciliation {
  readonly #state: Context;
  readonly #haveWant: HaveWant;
  readonly #includes: (entry: StoredEntry) => boolean;
  readonly #pass: () => void;
  readonly #onNarrowed: (() => void) | undefined;

  /** Starts the reconciliation. @param done - called once, in a later turn */
  constructor(
    state: Context,
    outbox: Outbox,
    covered: ReconciliationScope,
    done: (outcome: Outcome) => void,
  ) {
    const { isHandOver, table, includes } = covered;
    this.#state = state;
    this.#haveWant = new HaveWant(state, outbox, {
      table,
      includes,
      skipsLeaver: isHandOver,
      onFailed: done,
    });
    this.#includes = (entry) => (table === undefined || entry.table === table) && includes(entry);
    this.#pass = () => done('holds');
    this.#onNarrowed = covered.onNarrowed;
    state.counters.add('tables.audits');
    const kind = isHandOver ? WRITES_KIND.checksumOfLasting : WRITES_KIND.checksumOfAll;
    this.#haveWant.ask(kind, checksumFor(state, outbox.network, kind), ({ lacking }) => {
      if (lacking.length === 0) this.#pass();
      else this.#search(outbox, covered);
    });
  }

  #search(
    { member, network }: Outbox,
    { isHandOver, table, mayInclude }: ReconciliationScope,
  ): void {
    const { store } = this.#state;
    const isCovered = (keyspace: Keyspace): boolean =>
      (!isHandOver || isLasting(keyspace)) &&
      (table === undefined || store.hasTable(keyspace, table));
    const keyspaces = keyspacesOf(network).filter(isCovered);
    const tables = keyspaces.flatMap((keyspace) => store.snapshot({ keyspace, table }));
    if (!checksRanges(this.#state, member) || hasFewEntries(tables))
      return this.#haveWant.list(entriesOf(tables), this.#pass);
    const groups = keyspaces.flatMap((keyspace) => store.groupsOf(keyspace));
    this.#compare(groups.filter((group) => mayInclude?.(group) ?? true).flatMap(rangesOf), []);
  }

  /**
   * Asks about ranges until none is left, and then sends have lists of the entries in those that differed. The lists
   * come last, because they can take long, and each write meanwhile makes the member differ more from the snapshot.
   */
  #compare(ranges: SnapshotRange[], entries: StoredEntry[]): void {
    const { localName, slices } = this.#state;
    this.#onNarrowed?.();
    if (ranges.length === 0) return this.#haveWant.list(entries.values(), this.#pass);
    const asked = ranges.splice(-BATCH_RANGES);
    this.#haveWant.ask(WRITES_KIND.ranges, encodeRanges(localName, asked), ({ lacking }) => {
      const differing = lacking.flatMap((position) => asked[position] ?? []);
      const steps = narrow(differing, this.#includes, { ranges, entries });
      slices.start(steps, () => this.#compare(ranges, entries));
    });
  }
}

function* entriesOf(tables: readonly FrozenTable[]): Generator<StoredEntry, void> {
  for (const { entries } of tables) yield* entries.range();
}

function hasFewEntries(tables: readonly FrozenTable[]): boolean {
  const entries = entriesOf(tables);
  for (let count = 0; count <= FEW_ENTRIES; count += 1)
    if (entries.next().done === true) return true;
  return false;
}
