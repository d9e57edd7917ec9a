import type { MemberQueries } from '../../cluster/index.ts';

/*
 * Keeps the keys of entries off a page without `showValues`, because a key can be the id of a session. Members name keys
 * in their warnings and events, for `networkdb status` and for the logs. They are removed here, by their place in the
 * text, since that is all that a member of the last release sends.
 */

/** Returns a warning or an event without the keys of entries. @param kind - the warning's code, or the kind of event */
export function withoutEntryKeys(kind: string, text: string): string {
  const own = PLACES.get(kind);
  const rest = own === undefined ? text : text.replace(...own);
  return rest.replace(/\bkey "(?:[^"\\]|\\.)*"?/g, 'key (hidden)');
}

/** Wraps a member's queries, so that no warning, note or event in their answers has the key of an entry. */
export function hidingEntryKeys(queries: MemberQueries): MemberQueries {
  return {
    members: queries.members.bind(queries),
    ping: queries.ping.bind(queries),
    streamPing: queries.streamPing.bind(queries),
    now: queries.now.bind(queries),
    pause: queries.pause.bind(queries),
    async *ask(...question) {
      for await (const line of queries.ask(...question)) {
        const kind = line['warning'] ?? line['note'] ?? line['kind'];
        const field = 'message' in line ? 'message' : 'text';
        const text = line[field];
        const isTold = typeof kind === 'string' && typeof text === 'string';
        yield isTold ? { ...line, [field]: withoutEntryKeys(kind, text) } : line;
      }
    },
  };
}

/** For each kind of text that has a key elsewhere than in quotes after the word "key": its place, and what remains. */
const PLACES = new Map<string, readonly [RegExp, string]>([
  ['change', [/: ".*/s, '']],
  [
    'WARN_BLIND_OVERWRITE',
    [/( wrote [^/]*\/[^/]*\/).*?( before it had met its cluster, |$)/s, '$1(hidden)$2'],
  ],
  [
    'WARN_ENTRY_RETURNED',
    [/^([^/]*\/[^/]*\/).*?( was written or touched while |$)/s, '$1(hidden)$2'],
  ],
  // The application's own error may quote any key or value.
  [
    'WARN_LISTENER',
    [/( threw| its function failed): .*?( \((?:table|channel|service|topic) \S+\))?$/s, '$1$2'],
  ],
]);
