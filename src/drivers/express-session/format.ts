import type { SessionData } from 'express-session';

import type { Network, Table } from '../../networkdb/index.ts';
import { utf8 } from '../../networkdb/index.ts';
import { GossipError, StateError } from '../../runtime/index.ts';

/*
 * What a store keeps in tables, and so in tables files and exports. `test/golden/sessions-*.txt` are samples.
 *
 *   table         key                        value                  since format
 *   name          session id, URI-encoded    the session as JSON    1
 *   name:ended    the same                   empty                  1
 *   name:ended    id, `:` and a generation   empty                  2
 *   name:unseen   number of a slot           `2:` and such a key    2
 *
 * A value of format 2 or later starts with that number and a colon. Any other value is of format 1. All entries expire.
 * The deadline of a session's entry holds, not the `cookie.expires` in it, because a touch moves only the deadline.
 */

const FORMAT = 2;
const PLAIN_ID = /^[\w-]*$/;
const VERSION_MARK = /^(\d+):/;

/** A logout is kept at least this long, for its session to meet it. */
export const ENDED_MS = 86_400_000;

interface FastifyData {
  readonly __fastifySessionMetadata?: { readonly generation?: unknown } | null;
}

/** The tables of one store. */
export type SessionTables = Readonly<Record<'live' | 'ended' | 'unseen', Table<string>>>;

export function openTables(network: Network, name: string): SessionTables {
  const open = (table: string): Table<string> =>
    network.table(table, utf8(), { lifetime: 'network', ttlMs: ENDED_MS, logKeys: false });
  return { live: open(name), ended: open(`${name}:ended`), unseen: open(`${name}:unseen`) };
}

/** An id from `genid` may contain a slash, which keys may not on the memberlist wire. @throws StateError `ERR_NAME_INVALID` */
export function keyOf(id: string): string {
  if (typeof id === 'string' && PLAIN_ID.test(id)) return id;
  try {
    return encodeURIComponent(id);
  } catch {
    throw new StateError('ERR_NAME_INVALID', "sessions: a session's id must be well-formed text");
  }
}

export function idOf(key: string): string {
  return decodeURIComponent(key);
}

/**
 * `@fastify/session` regenerates a session under the same id, and tells the old from the new by a *generation* in its
 * data. Without one, the id is the generation.
 */
export function generationOf(id: string, data: SessionData): string {
  const { generation } = (data as FastifyData).__fastifySessionMetadata ?? {};
  return typeof generation === 'string' ? generation : id;
}

/** The key of the marker for a replaced generation. No session has such a key, because `keyOf` encodes colons. */
export function generationKeyOf(id: string, generation: string): string {
  const key = keyOf(id);
  return `${key}:${generation === id ? key : keyOf(generation)}`;
}

/** The key of the session that a marker of either kind belongs to. */
export function sessionKeyOf(markerKey: string): string {
  return markerKey.split(':', 1)[0] as string;
}

/** A table's errors name their key. Applications log errors and show them to users, and a session's id is a secret. */
export function withoutId(error: unknown): unknown {
  if (!(error instanceof GossipError)) return error;
  const field = error.fields['kind'] === 'key' ? 'name' : 'key';
  const { [field]: key, ...fields } = error.fields;
  if (typeof key !== 'string') return error;
  const text = error.message.replaceAll(JSON.stringify(key), '(hidden)');
  return new StateError(error.code, `sessions: ${text}`, fields);
}

/** @throws StateError `ERR_TABLE_CODEC` if a later release wrote it; SyntaxError */
export function parseSession(text: string): SessionData {
  const format = VERSION_MARK.exec(text)?.[1];
  if (format === undefined) return JSON.parse(text) as SessionData;
  const problem = `sessions: a session has format ${format}, which this release cannot read; upgrade this member`;
  throw new StateError('ERR_TABLE_CODEC', problem, { format });
}

export function slotValueOf(key: string): string {
  return `${FORMAT}:${key}`;
}

/** @returns null for a value of another format */
export function keyInSlot(value: string): string | null {
  const mark = slotValueOf('');
  return value.startsWith(mark) ? value.slice(mark.length) : null;
}
