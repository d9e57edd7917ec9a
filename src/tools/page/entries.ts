import type { MemberQueries } from '../../memberlist/index.ts';
import { StateError, utf8Length } from '../../runtime/index.ts';
import type { FoundLine, Survey } from '../survey/index.ts';
import { answeredOf, collect, field } from '../survey/index.ts';
import type { EntriesAnswer } from './view.ts';
import { newestFirst, prefixQuery } from './older/index.ts';

/** Fetches one page of a table. @throws GossipError */
export async function readEntries(
  client: MemberQueries,
  survey: Survey,
  query: URLSearchParams,
): Promise<EntriesAnswer> {
  const [network, table, text, from] = ['network', 'table', 'search', 'from'].map((name) =>
    (query.get(name) ?? '').slice(0, MAX_NAME_LENGTH),
  );
  const on = answeredOf(survey).filter(({ status }) =>
    status.networks.some((one) => one.network === network),
  );
  const [member] = newestFirst(on);
  if (member === undefined) throw new StateError('ERR_REMOTE', 'no member is on this network');
  const search = { ask: 'search', network, table, text, from };
  const asked = prefixQuery(member, search, PAGE_ENTRIES) ?? search;
  const lines = await collect<FoundLine>(client.ask(member.via, asked, ASK_MS));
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
    member: member.name,
    entries: entries.slice(0, PAGE_ENTRIES),
    next: next === undefined ? null : new URLSearchParams({ from: next.key }).toString(),
  };
}

const readBytes = field.shape({ hex: field.text });
/** A member sends one more, which starts the next page. */
const PAGE_ENTRIES = 50;
const MAX_NAME_LENGTH = 1_024;
const ASK_MS = 10_000;
