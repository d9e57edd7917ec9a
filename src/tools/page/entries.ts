import type { MemberQueries } from '../../cluster/index.ts';
import type { Query } from '../../memberlist/index.ts';
import { StateError, utf8Length } from '../../runtime/index.ts';
import type { Answered, FoundLine, Survey } from '../survey/index.ts';
import { answeredOf, collect, field } from '../survey/index.ts';
import type { EntriesAnswer } from './view.ts';

/** Fetches one page of a table. @throws GossipError */
export async function readEntries(
  client: MemberQueries,
  survey: Survey,
  query: URLSearchParams,
): Promise<EntriesAnswer> {
  const [network, table, text, from] = ['network', 'table', 'search', 'from'].map((name) =>
    (query.get(name) ?? '').slice(0, MAX_NAME_LENGTH),
  );
  const standingOf = ({ status }: Answered): string | null | undefined =>
    status.networks.find((one) => one.network === network)?.standing;
  // A joining member may lack entries, so it is asked last.
  const members = answeredOf(survey)
    .filter((one) => standingOf(one) !== undefined)
    .sort((a, b) => Number(standingOf(a) === 'joining') - Number(standingOf(b) === 'joining'));
  const search = { ask: 'search', network, table, text: text?.trim(), from };
  const { member, lines, tookMs } = await askAny(client, members.slice(0, MAX_ASKED), search);
  const entries = lines
    .filter(({ key }) => key !== undefined)
    .map(({ key, owner, value, sizeBytes }) => {
      const digits = typeof value === 'string' ? null : readBytes(value).hex;
      const shown = field.text(value);
      const shownBytes = digits === null ? utf8Length(shown) : digits.length / 2;
      return {
        key: field.text(key),
        owner: field.text(owner),
        value: digits === null ? shown : `hex:${digits}`,
        isCut: shownBytes < field.number(sizeBytes),
      };
    });
  const next = entries[PAGE_ENTRIES];
  return {
    member,
    tookMs,
    entries: entries.slice(0, PAGE_ENTRIES),
    next: next === undefined ? null : new URLSearchParams({ from: next.key }).toString(),
  };
}

/** Asks one member after the other until one has answered. A member that is late is not waited for. */
async function askAny(client: MemberQueries, members: readonly Answered[], query: Query) {
  if (members.length === 0) throw new StateError('ERR_REMOTE', 'no member is on this network');
  const over = new AbortController();
  const ask = async ({ name, via }: Answered) => {
    const startedAt = client.now();
    const lines = await collect<FoundLine>(client.ask(via, query, ASK_MS, { signal: over.signal }));
    return { member: name, lines, tookMs: Math.round(client.now() - startedAt) };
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
const MAX_NAME_LENGTH = 1_024;
const MAX_ASKED = 3;
const LATE_MS = 1_500;
const ASK_MS = 10_000;
