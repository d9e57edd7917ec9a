import { concatBytes } from '../bytes/bytes.ts';
import { decodeBody, encodeView } from '../bytes/protobuf.ts';
import { malformedError, requireWithin } from '../errors.ts';
import { requireName } from '../field-checks.ts';
import { networkdb_swim as schema } from '../generated/swim.js';
import { MESSAGE_TYPE } from '../messages.ts';

const KINDS = ['news', 'ack', 'differingAck', 'closing'] as const;
const CARRIED_TYPES: readonly unknown[] = [
  MESSAGE_TYPE.alive,
  MESSAGE_TYPE.suspect,
  MESSAGE_TYPE.dead,
  MESSAGE_TYPE.user,
];

/** The most ids, messages or names in one message of news. */
export const MAX_NEWS_ITEMS = 32;

/** What one member tells all others, or a reply to that. `schema/swim.proto` describes the fields. */
export interface NewsMessage {
  readonly kind: (typeof KINDS)[number];
  readonly from: string;
  readonly ids: readonly number[];
  readonly namesSum?: number;
  readonly deputyRank?: number;
  readonly messages?: readonly Uint8Array[];
  readonly missing?: readonly string[];
}

/** Encodes the type byte and the body. */
export function encodeNews(news: NewsMessage): Uint8Array {
  const fields = { ...news, kind: KINDS.indexOf(news.kind) };
  const body = encodeView(schema.News, fields as schema.News.$Properties);
  return concatBytes([Uint8Array.of(MESSAGE_TYPE.news), body]);
}

/** Decodes a message with its type byte. @throws CodecError for invalid input */
export function decodeNews(bytes: Uint8Array): Required<NewsMessage> {
  const body = decodeBody('news', schema.News, bytes.subarray(1));
  const { from, ids, namesSum, deputyRank, messages, missing } = body;
  const kind = KINDS[body.kind];
  if (kind === undefined) throw malformedError('news of an unknown kind');
  for (const list of [ids, messages, missing])
    requireWithin('items of news', list.length, MAX_NEWS_ITEMS);
  if (!messages.every(([type]) => CARRIED_TYPES.includes(type)))
    throw malformedError('news carries only claims and user messages');
  return { kind, from: requireName(from), ids, namesSum, deputyRank, messages, missing };
}
