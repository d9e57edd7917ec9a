import type { ComparedRange, Keyspace } from '../../../codec/index.ts';
import type { Position } from '../../store/entry-pages.ts';
import { comparePositions, LAST_POSITION } from '../../store/entry-pages.ts';
import type { OwnerGroup, StoredEntry } from '../../store/entry.ts';
import { addChecksum, emptyChecksum } from '../../store/checksums.ts';
import type { ComparisonClient, Request } from '../compare/client.ts';
import { rangeTo } from '../compare/ranges.ts';

/*
 * A member without a link confirms writes in a poll (`polls.ts`), whose queries carry some entries along. This file
 * finds out which of those entries the member already has, so that the queries can leave them out. A query that exceeds
 * a packet needs a stream, which does not reach a member whose TCP is blocked.
 *
 * The member is asked for the checksum of each run: a series of the chosen entries that are consecutive among their
 * owner's entries. So the owner's other entries do not affect the answer. Each query fits in a packet, and its answer
 * starts the next one.
 */

/** The approximate size limit for the ranges of one query, so that the query fits in a packet. */
const QUERY_BYTES = 800;

/** The size of a run's two ranges, without the owner's name in each. */
const RUN_BYTES = 50;

/** The chosen entries from one index up to, and excluding, another. */
interface Run {
  readonly from: number;
  to: number;
}

/** The two ranges (intervals of an owner's entries, in time order) with which a query asks for a run. */
interface RunRanges {
  /** The range before the run, which the member skips. */
  readonly gap: ComparedRange;
  readonly range: ComparedRange;
}

interface Progress {
  readonly held: Set<Run>;
  /** The index of the query to send next. */
  next: number;
  request: Request | null;
}

/** Checks a fixed set of entries with any number of members. */
export class EntryChecks {
  /** The entries that are checked. */
  readonly chosen: StoredEntry[] = [];
  readonly #client: Pick<ComparisonClient, 'open'>;
  readonly #queries: { readonly keyspace: Keyspace; readonly runs: readonly Run[] }[] = [];
  /**
   * The run of each chosen entry, at the same index. Building a map by key instead would block the event loop for too
   * long.
   */
  readonly #runs: Run[] = [];
  readonly #progress = new Map<object, Progress>();

  /** @param isChosen - picks the entries to check from the groups */
  constructor(
    client: Pick<ComparisonClient, 'open'>,
    groups: readonly OwnerGroup[],
    isChosen: (entry: StoredEntry) => boolean,
  ) {
    this.#client = client;
    for (const { keyspace, owner, entries } of groups) {
      const runs = this.#addRuns(entries.toArray(), isChosen);
      const count = Math.ceil(QUERY_BYTES / (RUN_BYTES + 2 * owner.length));
      for (let at = 0; at < runs.length; at += count)
        this.#queries.push({ keyspace, runs: runs.slice(at, at + count) });
    }
  }

  /**
   * Whether the member has shown, during this epoch (`member-epochs.ts`), that it has the entry at an index of
   * `chosen`.
   */
  isHeld(epoch: object, index: number): boolean {
    const run = this.#runs[index];
    return run !== undefined && this.#progress.get(epoch)?.held.has(run) === true;
  }

  /** Repeats an unanswered query, or else starts to ask for all runs that the member has not matched yet. */
  ask(member: string, epoch: object): void {
    const progress = this.#progress.get(epoch) ?? { held: new Set<Run>(), next: 0, request: null };
    this.#progress.set(epoch, progress);
    progress.request?.cancel();
    const isOpen = (run: Run): boolean => !progress.held.has(run);
    while (this.#queries[progress.next]?.runs.some(isOpen) === false) progress.next += 1;
    const query = this.#queries[progress.next];
    if (query === undefined) {
      progress.next = 0;
      return;
    }
    // The ranges are made for one query at a time, because there may be very many runs.
    const asked = query.runs.map((run) => ({
      run,
      ...rangesOf(this.chosen.slice(run.from, run.to) as Series),
    }));
    progress.request = this.#client.open(({ keyspaces: [differing] }) => {
      for (const { run, range } of asked)
        if (matches(range, differing?.ranges)) progress.held.add(run);
      progress.next += 1;
      this.ask(member, epoch);
    });
    const ranges = asked.flatMap(({ gap, range }) => [gap, range]);
    progress.request.send(member, [{ name: query.keyspace, ranges }]);
  }

  stop(): void {
    for (const { request } of this.#progress.values()) request?.cancel();
  }

  /** Adds the chosen entries of one group. @returns their runs */
  #addRuns(entries: readonly StoredEntry[], isChosen: (entry: StoredEntry) => boolean): Run[] {
    const runs: Run[] = [];
    let run: Run | null = null;
    for (const entry of entries) {
      if (!isChosen(entry)) {
        run = null;
        continue;
      }
      if (run === null) runs.push((run = { from: this.chosen.length, to: 0 }));
      run.to = this.chosen.push(entry);
      this.#runs.push(run);
    }
    return runs;
  }
}

type Series = [StoredEntry, ...StoredEntry[]];

function rangesOf(series: Series): RunRanges {
  const [first] = series;
  const { owner, time, hash } = series.at(-1) ?? first;
  const checksum = emptyChecksum();
  for (const entry of series) addChecksum(checksum, entry);
  return {
    gap: rangeTo({ owner, ...positionBefore(first) }, 'same'),
    range: {
      ...rangeTo({ owner, time, hash }, 'checksum'),
      hashes: [checksum.hashA, checksum.hashB],
    },
  };
}

function positionBefore({ time, hash }: Position): Position {
  return hash > 0 ? { time, hash: hash - 1 } : { time: time - 1, hash: LAST_POSITION.hash };
}

/**
 * Whether an answer says that the member has a run.
 *
 * @param answered - the ranges of the answer. Undefined if all runs match, and empty if the member does not compare the
 * keyspace with us
 */
function matches(range: ComparedRange, answered: readonly ComparedRange[] | undefined): boolean {
  if (answered === undefined) return true;
  const positionOf = ({ time, hash }: ComparedRange): Position => ({ time: Number(time), hash });
  const covering = answered.find((it) => comparePositions(positionOf(it), positionOf(range)) >= 0);
  return covering?.kind === 'same';
}
