import type { ComparedRange, Space } from '../../../codec/index.ts';
import type { Place } from '../../store/entry-pages.ts';
import { comparePlaces, LAST_PLACE } from '../../store/entry-pages.ts';
import type { EntryPlace, OwnerGroup, StoredEntry } from '../../store/entry.ts';
import { placeKey } from '../../store/map-keys.ts';
import { addSum, noSum } from '../../store/sums.ts';
import type { ComparisonClient, Request } from '../repair/compare/client.ts';
import { rangeTo } from '../repair/compare/ranges.ts';

/*
 * Finds out which of some entries a member without a link already has, so that a poll need not carry them. Carrying
 * more than a packet takes a stream, which does not reach a member whose TCP is blocked.
 *
 * The member is asked for the checksum of each run: a series of the chosen entries that are neighbours in their owner's
 * group. So the owner's other entries do not affect the answer. Each query fits in a packet, and its answer starts the
 * next one.
 */

/** The ranges of one query take about this much at most. */
const QUERY_BYTES = 800;

/** The size of a run's two ranges, without the owner's name in each. */
const RUN_BYTES = 50;

interface Run {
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
  readonly #client: ComparisonClient;
  readonly #queries: { readonly space: Space; readonly runs: readonly Run[] }[] = [];
  /** By key. */
  readonly #runs = new Map<string, Run>();
  readonly #progress = new Map<object, Progress>();

  /** @param isChosen - picks the entries to check from the groups */
  constructor(
    client: ComparisonClient,
    groups: readonly OwnerGroup[],
    isChosen: (entry: StoredEntry) => boolean,
  ) {
    this.#client = client;
    for (const { space, owner, entries } of groups) {
      const runs = seriesOf(entries.toArray(), isChosen).map((series) => this.#addRun(series));
      const count = Math.ceil(QUERY_BYTES / (RUN_BYTES + 2 * owner.length));
      for (let at = 0; at < runs.length; at += count)
        this.#queries.push({ space, runs: runs.slice(at, at + count) });
    }
  }

  /** Whether the member has shown, during this stay, that it has the chosen entry of a key. */
  isHeld(stay: object, address: EntryPlace): boolean {
    const run = this.#runs.get(placeKey(address));
    return run !== undefined && this.#progress.get(stay)?.held.has(run) === true;
  }

  /** Repeats an unanswered query, or else starts to ask for all runs that the member has not matched yet. */
  ask(member: string, stay: object): void {
    const progress = this.#progress.get(stay) ?? { held: new Set<Run>(), next: 0, request: null };
    this.#progress.set(stay, progress);
    progress.request?.cancel();
    const isOpen = (run: Run): boolean => !progress.held.has(run);
    while (this.#queries[progress.next]?.runs.some(isOpen) === false) progress.next += 1;
    const query = this.#queries[progress.next];
    if (query === undefined) {
      progress.next = 0;
      return;
    }
    progress.request = this.#client.open(({ spaces: [differing] }) => {
      for (const run of query.runs) if (matches(run, differing?.ranges)) progress.held.add(run);
      progress.next += 1;
      this.ask(member, stay);
    });
    const ranges = query.runs.flatMap(({ gap, range }) => [gap, range]);
    progress.request.send(member, [{ name: query.space, ranges }]);
  }

  stop(): void {
    for (const { request } of this.#progress.values()) request?.cancel();
  }

  #addRun(series: Series): Run {
    const [first] = series;
    const { owner, time, hash } = series.at(-1) ?? first;
    const sum = noSum();
    for (const entry of series) addSum(sum, entry);
    const run = {
      gap: rangeTo({ owner, ...placeBefore(first) }, 'same'),
      range: { ...rangeTo({ owner, time, hash }, 'sum'), hashes: [sum.hashA, sum.hashB] },
    };
    for (const entry of series) this.#runs.set(placeKey(entry), run);
    return run;
  }
}

type Series = [StoredEntry, ...StoredEntry[]];

/** Returns the unbroken series of chosen entries. */
function seriesOf(entries: StoredEntry[], isChosen: (entry: StoredEntry) => boolean): Series[] {
  const all: Series[] = [];
  let current: Series | null = null;
  for (const entry of entries) {
    if (!isChosen(entry)) current = null;
    else if (current === null) all.push((current = [entry]));
    else current.push(entry);
  }
  return all;
}

function placeBefore({ time, hash }: Place): Place {
  return hash > 0 ? { time, hash: hash - 1 } : { time: time - 1, hash: LAST_PLACE.hash };
}

/**
 * Whether an answer says that the member has a run.
 *
 * @param answered - undefined if all runs match, and empty if the member does not compare the space with us
 */
function matches({ range }: Run, answered: readonly ComparedRange[] | undefined): boolean {
  if (answered === undefined) return true;
  const placeOf = ({ time, hash }: ComparedRange): Place => ({ time: Number(time), hash });
  const covering = answered.find((it) => comparePlaces(placeOf(it), placeOf(range)) >= 0);
  return covering?.kind === 'same';
}
