import type { MemberQueries } from '../../cluster/index.ts';
import type { CopyLine, EntryLine } from '../../networkdb/index.ts';
import type { Address } from '../../runtime/index.ts';
import { printable, StateError, utf8Length } from '../../runtime/index.ts';
import type { Answered, FoundLine, Received } from '../survey/index.ts';
import { collect, field, linesOf, named } from '../survey/index.ts';
import type { Observation } from './monitor.ts';
import type { EntriesAnswer } from './view.ts';

/** One page of the keys that contain `text`, or the entry `key` with its whole value. */
interface Wanted {
  readonly network: string;
  readonly table: string;
  readonly text: string;
  readonly from: string;
  readonly key: string | undefined;
}

type Entry = EntriesAnswer['entries'][number];
type Reader = (
  client: MemberQueries,
  via: Address,
  wanted: Wanted,
  signal: AbortSignal,
) => Promise<Entry[]>;

/** Fetches one page of a table, or one whole entry. @throws GossipError */
export async function readEntries(
  client: MemberQueries,
  { networks }: Observation,
  query: URLSearchParams,
): Promise<EntriesAnswer> {
  const part = (name: string): string => (query.get(name) ?? '').slice(0, MAX_NAME_LENGTH);
  const network = part('network');
  const wanted = {
    network,
    table: part('table'),
    text: part('search').trim(),
    from: part('from'),
    key: query.get('key') ?? undefined,
  };
  const {
    copies = [],
    sources = [],
    standing,
  } = networks.find((one) => one.network === network) ?? {};
  if (sources.length === 0) {
    const absent = named(copies.flatMap(({ member, role }) => (role === 'joining' ? [] : member)));
    const why = absent === '' ? 'no member has a copy of this network' : `no answer from ${absent}`;
    throw new StateError('ERR_REMOTE', why);
  }
  const read = standing === 'kept' ? readKept : readHeld;
  const { member, entries, tookMs } = await askAny(
    client,
    sources.slice(0, MAX_ASKED),
    read,
    wanted,
  );
  const next = entries[PAGE_ENTRIES];
  return {
    member,
    tookMs,
    entries: entries.slice(0, PAGE_ENTRIES),
    next: next === undefined ? null : new URLSearchParams({ from: next.key }).toString(),
  };
}

const readHeld: Reader = async (client, via, wanted, signal) => {
  const ask = wanted.key === undefined ? 'search' : 'entries';
  const answer = client.ask(via, { ask, ...wanted }, ASK_MS, { signal });
  const lines = await collect<FoundLine | EntryLine>(answer);
  return lines.filter(({ key }) => key !== undefined).map((line) => entryOf(line));
};

/** A keeper cannot search its copy, so this picks the page out of all of it. */
const readKept: Reader = async (client, via, { text, from, ...scope }, signal) => {
  const answer = client.ask(via, { ask: 'copy', isKept: true, ...scope }, ASK_MS, { signal });
  const page: Entry[] = [];
  for await (const line of linesOf<CopyLine>(answer)) {
    const { key, value } = line;
    if (typeof key !== 'string' || value === null || key < from) continue;
    if (!printable(key).toLowerCase().includes(text.toLowerCase())) continue;
    const entry = entryOf(line, scope.key === undefined ? SHOWN_LENGTH : Infinity);
    page.splice(page.findLastIndex((one) => one.key < key) + 1, 0, entry);
    page.splice(PAGE_ENTRIES + 1);
  }
  return page;
};

function entryOf({ key, owner, value, sizeBytes }: Received<FoundLine>, most = Infinity): Entry {
  const isText = typeof value === 'string';
  const sent = isText ? value : readBytes(value).hex;
  const sentBytes = isText ? utf8Length(sent) : sent.length / 2;
  const isCut = sent.length > most || sentBytes < field.number(sizeBytes);
  return {
    key: field.text(key),
    owner: field.text(owner),
    value: (isText ? '' : 'hex:') + sent.slice(0, most),
    whole: isCut ? new URLSearchParams({ key: field.text(key) }).toString() : null,
  };
}

/** Asks one member after the other until one has answered. A member that is late is not waited for. */
async function askAny(
  client: MemberQueries,
  members: readonly Answered[],
  read: Reader,
  wanted: Wanted,
) {
  const over = new AbortController();
  const ask = async ({ name, via }: Answered) => {
    const startedAt = client.now();
    const entries = await read(client, via, wanted, over.signal);
    return { member: name, entries, tookMs: Math.round(client.now() - startedAt) };
  };
  const answers: ReturnType<typeof ask>[] = [];
  try {
    for (const member of members) {
      answers.push(ask(member));
      const answer = await Promise.race([Promise.any(answers), client.pause(LATE_MS)]).catch(
        () => undefined,
      );
      if (answer !== undefined) return answer;
    }
    return await Promise.any(answers).catch((all: unknown) => {
      throw (all as AggregateError).errors[0];
    });
  } finally {
    over.abort();
  }
}

const readBytes = field.shape({ hex: field.text });
/** A member sends one more, which starts the next page. */
const PAGE_ENTRIES = 50;
/** As much of a value as a member sends in its answer to `search`. */
const SHOWN_LENGTH = 2_000;
const MAX_NAME_LENGTH = 1_024;
const MAX_ASKED = 3;
const LATE_MS = 1_500;
const ASK_MS = 10_000;
