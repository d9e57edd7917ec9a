/*
 * Intended differences from the recordings. Every difference that a run finds must be listed here,
 * and every entry must still match one.
 */

export interface Difference {
  readonly file: string;
  /** The vector's name. */
  readonly vector: string;
  /** The check that fails. All others must pass. */
  readonly check: string;
  readonly reason: string;
}

const NIL_AND_EMPTY = 'empty bytes are written as nil, because no reader distinguishes the two';
const NAMELESS = 'a message about a node without a name is rejected';
const UNUSABLE_ALIVE =
  'an alive without name, address or six version bytes is rejected: relaying it could crash a Go node';
const NOT_UTF8 =
  'invalid UTF-8 is rejected: lenient decoding would gossip a different name than was sent';

export const DIFFERENCES: readonly Difference[] = [
  {
    file: 'memberlist-messages.json',
    vector: 'indirectPing/empty',
    check: 'read and written again',
    reason: NAMELESS,
  },
  {
    file: 'memberlist-messages.json',
    vector: 'suspect/empty',
    check: 'read and written again',
    reason: NAMELESS,
  },
  {
    file: 'memberlist-messages.json',
    vector: 'dead/empty',
    check: 'read and written again',
    reason: NAMELESS,
  },
  {
    file: 'memberlist-messages.json',
    vector: 'ack/empty-payload',
    check: 'read and written again',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-messages.json',
    vector: 'alive/meta-empty',
    check: 'read and written again',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-messages.json',
    vector: 'alive/vsn-nil',
    check: 'read and written again',
    reason: UNUSABLE_ALIVE,
  },
  {
    file: 'memberlist-messages.json',
    vector: 'alive/empty',
    check: 'read and written again',
    reason: UNUSABLE_ALIVE,
  },
  {
    file: 'memberlist-framing.json',
    vector: 'compound/0',
    check: 'written',
    reason: 'an empty compound is never sent',
  },
  {
    file: 'memberlist-decrypt.json',
    vector: 'decrypt/v0-zero-padding',
    check: 'opened',
    reason:
      'zero-length padding is rejected: no sender writes it, and Go accepts it only because it does not check',
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-plain',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-join',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-nostate',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-compressed',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-encrypted',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-encrypted-proto1',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-compressed-encrypted',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-label',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-label-encrypted',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-streams.json',
    vector: 'stream/pushpull-label-compressed-encrypted',
    check: 'written',
    reason: NIL_AND_EMPTY,
  },
  {
    file: 'memberlist-decode.json',
    vector: 'decode/suspect-array',
    check: 'read',
    reason: 'an array body is rejected: Go reads it, but never sends one',
  },
  {
    file: 'memberlist-decode.json',
    vector: 'decode/suspect-not-utf8',
    check: 'read',
    reason: NOT_UTF8,
  },
  {
    file: 'networkdb-decode.json',
    vector: 'decode/wrong-wiretype',
    check: 'read',
    reason:
      'a known field with the wrong wire type is skipped like an unknown one, as in protobufjs',
  },
  {
    file: 'networkdb-decode.json',
    vector: 'decode/enum-unknown',
    check: 'read',
    reason: 'an unknown kind is read as invalid instead of its number; both sides ignore the event',
  },
  { file: 'networkdb-decode.json', vector: 'decode/not-utf8', check: 'read', reason: NOT_UTF8 },
];
