import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MessageType } from 'socket.io-adapter';

import type { Message } from '../../../src/drivers/socket.io/message.ts';
import { messages } from '../../../src/drivers/socket.io/message.ts';

const opts = { rooms: ['a', 7 as never], except: [], flags: {} };
const broadcast = (...data: unknown[]): Message => {
  return {
    nsp: '/',
    type: MessageType.BROADCAST,
    data: { opts, packet: { type: 2, data } },
  };
};
const sent = (message: Message): Message => messages.decode(messages.encode(message));

test('binary data is restored at its path, even next to placeholder lookalikes', () => {
  const bytes = new Uint8Array([0, 1, 2, 3, 4, 5]);
  const view = new Uint16Array(bytes.buffer, 2, 1);
  const given = [
    bytes.buffer,
    view,
    { bytes: new Uint8Array(0), like: { _placeholder: true, num: 0 } },
    [[bytes]],
  ];
  const expected = [
    Buffer.from(bytes),
    Buffer.from([2, 3]),
    { bytes: Buffer.alloc(0), like: { _placeholder: true, num: 0 } },
    [[Buffer.from(bytes)]],
  ];
  assert.deepEqual(sent(broadcast(...given)), broadcast(...expected));
});

test('other values round-trip as JSON, and the input is not modified', () => {
  const given = [
    new Date(0),
    undefined,
    NaN,
    { at: { toJSON: () => [new Date(0)] } },
    new Map([[1, 2]]),
  ];
  const copy = [...given];
  const time = '1970-01-01T00:00:00.000Z';
  assert.deepEqual(sent(broadcast(...given)), broadcast(time, null, null, { at: [time] }, {}));
  assert.deepEqual(given, copy);
  const circle: unknown[] = [];
  circle.push(circle);
  assert.throws(() => messages.encode(broadcast(circle)));
  assert.throws(() => messages.encode(broadcast(1n)));
});

test('malformed messages are rejected', () => {
  const requestId = '1';
  const refused: unknown[] = [
    null,
    { nsp: '/' },
    { nsp: '/', type: MessageType.HEARTBEAT, data: {} },
    { nsp: '/', type: 'toString', data: {} },
    { nsp: '/', type: MessageType.BROADCAST, data: { opts, packet: null } },
    {
      nsp: '/',
      type: MessageType.BROADCAST,
      data: { opts: { rooms: 'a', except: [] }, packet: { data: [] } },
    },
    { nsp: '/', type: MessageType.SOCKETS_JOIN, data: { opts } },
    { nsp: '/', type: MessageType.FETCH_SOCKETS, data: { opts } },
    { nsp: '/', type: MessageType.FETCH_SOCKETS_RESPONSE, data: { requestId, sockets: [null] } },
    { nsp: '/', type: MessageType.SERVER_SIDE_EMIT, data: { packet: 'x' } },
    { nsp: '/', type: MessageType.BROADCAST_CLIENT_COUNT, data: { requestId, clientCount: 'x' } },
  ];
  const framed = (text: string, rest = 0): Buffer => {
    const head = Buffer.alloc(4);
    head.writeUInt32BE(Buffer.byteLength(text));
    return Buffer.concat([head, Buffer.from(text), Buffer.alloc(rest)]);
  };
  for (const message of refused) {
    assert.throws(
      () => messages.decode(framed(JSON.stringify([message]))),
      JSON.stringify(message),
    );
  }
  const good = { nsp: '/', type: MessageType.SERVER_SIDE_EMIT, data: { packet: ['x', null] } };
  const path = ['data', 'packet', 1];
  const cases: [unknown[], number][] = [
    [[good], 1],
    [[good, [path, 2]], 1],
    [[good, [['data', 'none'], 1]], 1],
    [[good, [['__proto__', 'x'], 1]], 1],
    [[good, [['data', 'packet', 'length'], 1]], 1],
    [[good, [null, 1]], 1],
  ];
  for (const [parts, rest] of cases) {
    assert.throws(
      () => messages.decode(framed(JSON.stringify(parts), rest)),
      JSON.stringify(parts),
    );
  }
  assert.deepEqual(messages.decode(framed(JSON.stringify([good, [path, 1]]), 1)), {
    ...good,
    data: { packet: ['x', Buffer.alloc(1)] },
  });
  assert.throws(() => messages.decode(new Uint8Array(3)));
});
