import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  OTHER_SERVICE_PREFIX,
  withoutPrefix,
} from '../../../src/memberlist/streams/other-service-prefix.ts';

const HELLO = Buffer.from(OTHER_SERVICE_PREFIX).toString();

function read(text: string, pieceBytes: number, acceptsPrefix: boolean): [string, boolean] {
  const result: [string, boolean] = ['', false];
  const onData = withoutPrefix(
    () => acceptsPrefix,
    (bytes, hasPrefix) => {
      result[0] += Buffer.from(bytes).toString();
      result[1] = hasPrefix;
    },
  );
  for (let at = 0; at < text.length; at += pieceBytes)
    onData(Buffer.from(text.slice(at, at + pieceBytes)));
  return result;
}

test('only a whole prefix at the start of a stream from this machine is taken out, however the stream is cut', () => {
  for (const pieceBytes of [1, 7, HELLO.length, 1_000]) {
    assert.deepEqual(read(`${HELLO}request`, pieceBytes, true), ['request', true]);
    assert.deepEqual(read(`${HELLO}request`, pieceBytes, false), [`${HELLO}request`, false]);
    for (const other of [`${HELLO.slice(0, -1)}request`, `request${HELLO}`])
      assert.deepEqual(read(other, pieceBytes, true), [other, false]);
  }
});
