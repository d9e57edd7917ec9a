import assert from 'node:assert/strict';
import { Socket } from 'node:dgram';
import { test } from 'node:test';

import { enlargeSendBuffer } from '../../../src/runtime/node/transport/send-buffer.ts';
import { NodeTransport } from '../../../src/runtime/node/transport/transport.ts';

/** Returns the resulting size on a system that caps it: silently as Linux does, or with an error. */
function sizeOn(givenBytes: number, mostBytes: number, refuses: boolean): number {
  let size = givenBytes;
  enlargeSendBuffer({
    getSendBufferSize: () => size,
    setSendBufferSize: (wanted) => {
      if (refuses && wanted > mostBytes) throw new Error('ENOBUFS');
      size = Math.min(wanted, mostBytes);
    },
  });
  return size;
}

test('the send buffer is as large as the system allows, and is never made smaller', () => {
  assert.equal(sizeOn(212_992, 2 ** 30, false), 4_194_304);
  assert.equal(sizeOn(65_536, 212_992, false), 212_992);
  assert.equal(sizeOn(9_216, 600_000, true), 524_288);
  assert.equal(sizeOn(550_000, 600_000, true), 550_000);
  assert.equal(sizeOn(2 ** 26, 2 ** 30, false), 2 ** 26);
  assert.equal(sizeOn(0, 0, true), 0);
});

test('a transport asks for a large send buffer, and listens even if the system refuses', async (t) => {
  const refuse = (): never => {
    throw new Error('ENOBUFS');
  };
  const size = t.mock.method(Socket.prototype, 'getSendBufferSize', () => 212_992);
  const set = t.mock.method(Socket.prototype, 'setSendBufferSize', refuse);
  assert.equal(await listenAndClose(), null);
  assert.deepEqual(set.mock.calls[0]?.arguments, [4_194_304]);
  size.mock.mockImplementation(refuse);
  assert.equal(await listenAndClose(), null);
});

async function listenAndClose(): Promise<Error | null> {
  const transport = new NodeTransport();
  const limits = { maxInboundStreams: 0, maxStreamBytes: 0, streamIdleMs: 0, dialTimeoutMs: 0 };
  const handlers = { onPacket: () => undefined, onStream: () => assert.fail('nobody dials') };
  const error = await new Promise<Error | null>((resolve) =>
    transport.listen({ bindAddress: '127.0.0.1', bindPort: 0, limits }, handlers, resolve),
  );
  await new Promise<void>((resolve) => transport.close(resolve));
  return error;
}
