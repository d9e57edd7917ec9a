import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { ErrorCode } from '../../src/index.ts';
import { ERROR_CODES } from '../../src/index.ts';

/*
 * Advice that nobody has followed is often wrong. So each code has a test that follows the advice of its message, and
 * says so in a comment `@follows CODE` above it. `support/advice.ts` has the helpers.
 */

/** The errors without such a test, by the reason. */
const NOT_FOLLOWED: Readonly<Record<string, readonly ErrorCode[]>> = {
  'a wrong argument or option is refused': [
    'ERR_ARGUMENT_INVALID',
    'ERR_CHANNEL_LIMIT',
    'ERR_CONFIG_INVALID',
    'ERR_MEMBER_UNKNOWN',
    'ERR_MESSAGE_TOO_LARGE',
    'ERR_NAME_INVALID',
    'ERR_NODE_NAME_REQUIRED',
    'ERR_PACKET_TOO_LARGE',
    'ERR_TABLE_CODEC',
  ],
  'a call at the wrong time, or a condition that the caller has asked for, is refused': [
    'ERR_CLOSED',
    'ERR_ENTRY_EXISTS',
    'ERR_ENTRY_NOT_OWNED',
    'ERR_JOIN_RUNNING',
    'ERR_LEFT',
    'ERR_NETWORK_JOINED',
    'ERR_NOT_LEFT',
  ],
  "the application's own code has failed or refused, or only it can judge the harm": [
    'ERR_CALL_FAILED',
    'ERR_CHECK_FAILED',
    'ERR_LOCK_LOST',
    'ERR_MERGE_REFUSED',
  ],
  'it passes on what a peer, the network or a store has done, and gives no advice': [
    'ERR_CHANNEL_UNSUPPORTED',
    'ERR_NAME_LOOKUP',
    'ERR_NO_PING_RESPONSE',
    'ERR_REMOTE',
    'ERR_STORE_NO_QUORUM',
    'ERR_STREAM_CLOSED',
    'ERR_STREAM_LIMIT',
    'ERR_TRANSPORT',
  ],
  'bad input is dropped and counted, or the library has a bug': [
    'ERR_CODEC_CHECKSUM',
    'ERR_CODEC_LIMIT',
    'ERR_CODEC_MALFORMED',
    'ERR_CODEC_TRUNCATED',
    'ERR_CODEC_UNSUPPORTED',
    'ERR_INTERNAL',
    'ERR_REPLAYED',
  ],
  'an agent gets only the code, for its program to act on': [
    'ERR_AGENT_EXPIRED',
    'ERR_AGENT_LIMIT',
    'ERR_AGENT_MESSAGE',
    'ERR_AGENT_REFUSED',
    'ERR_AGENT_REPLACED',
    'ERR_AUTHORIZE_UNAVAILABLE',
    'ERR_LEADER_UNKNOWN',
    'ERR_REQUEST_FAILED',
    'ERR_REQUEST_LOST',
  ],
};

const TAG = /^ *\/\/ @follows (.+?)\r?$/gm;

/** For each tag, the code, and whether the rest of its file names that code. */
const tags = globSync('test/**/*.test.ts', { exclude: ['**/node_modules'] }).flatMap((path) => {
  const text = readFileSync(path, 'utf8');
  return [...text.matchAll(TAG)]
    .flatMap(([, codes = '']) => codes.split(' '))
    .map((code) => ({ code, path, isNamed: text.replaceAll(TAG, '').includes(code) }));
});

test('a test follows the advice of each warning, and of each error that has some', () => {
  const warner = readFileSync('src/memberlist/warner.ts', 'utf8');
  const codes = new Set([...warner.match(/WARN_[A-Z_]+/g)!, ...ERROR_CODES]);
  const followed = new Set(tags.map(({ code }) => code));
  assert.deepEqual([...followed, ...Object.values(NOT_FOLLOWED).flat()].sort(), [...codes].sort());
});

test('a file that follows the advice of a code expects that code', () => {
  assert.deepEqual(
    tags.filter(({ isNamed }) => !isNamed),
    [],
  );
});
