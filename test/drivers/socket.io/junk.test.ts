import assert from 'node:assert/strict';
import { createServer } from 'node:http';

import { Server } from 'socket.io';
import { MessageType } from 'socket.io-adapter';

import { simulate } from '../../../src/simulator/index.ts';
import { NamespaceAdapter } from '../../../src/drivers/socket.io/adapter.ts';
import { createAdapter } from '../../../src/drivers/socket.io/index.ts';
import type { Message } from '../../../src/drivers/socket.io/message.ts';
import { messages } from '../../../src/drivers/socket.io/message.ts';
import { slow } from '../../support/slow.ts';

const opts = { rooms: ['a'], except: ['b'], flags: { timeout: 5 } };
const packet = { type: 2, data: ['news', [1]] };
const requestId = '1';
const samples: [MessageType, object][] = [
  [MessageType.BROADCAST, { opts, packet }],
  [MessageType.BROADCAST, { opts, packet, requestId }],
  [MessageType.SOCKETS_JOIN, { opts, rooms: ['x'] }],
  [MessageType.SOCKETS_LEAVE, { opts, rooms: ['x'] }],
  [MessageType.DISCONNECT_SOCKETS, { opts, close: true }],
  [MessageType.FETCH_SOCKETS, { opts, requestId }],
  [MessageType.FETCH_SOCKETS_RESPONSE, { requestId, sockets: [{ id: 'a' }] }],
  [MessageType.SERVER_SIDE_EMIT, { packet: ['told', 1], requestId }],
  [MessageType.SERVER_SIDE_EMIT_RESPONSE, { requestId, packet: 1 }],
  [MessageType.BROADCAST_CLIENT_COUNT, { requestId, clientCount: 1 }],
  [MessageType.BROADCAST_ACK, { requestId, packet: 1 }],
  [MessageType.ADAPTER_CLOSE, { requestId }],
];

const JUNK = [undefined, null, 0, -1, 1e9, '', 'x', '__proto__', true, [], {}, [null]];

/** Yields copies of the value with one part at a time replaced by junk. */
function* damaged(value: unknown): Generator {
  if (typeof value !== 'object' || value === null) return;
  for (const [key, part] of Object.entries(value)) {
    for (const junk of [...JUNK, ...damaged(part)]) {
      yield Array.isArray(value) ? value.with(Number(key), junk) : { ...value, [key]: junk };
    }
  }
}

/** Encodes and decodes a message; null if it is rejected. */
function readBack(message: Message): Message | null {
  try {
    return messages.decode(messages.encode(message));
  } catch {
    return null;
  }
}

// @shows socket-io-1
slow('corrupt messages from other servers are rejected or harmless', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('chat');
    const io = new Server(createServer(), { adapter: createAdapter(network) });
    const { adapter } = io.of('/');
    assert.ok(adapter instanceof NamespaceAdapter);
    const counts = { refused: 0, heard: 0 };
    for (const [type, data] of samples) {
      for (const message of damaged({ nsp: '/', type, data })) {
        const read = readBack(message as Message);
        if (read !== null) adapter.hear('n2', read);
        counts[read === null ? 'refused' : 'heard'] += 1;
      }
    }
    assert.ok(counts.refused > 200 && counts.heard > 200, JSON.stringify(counts));
    await io.close();
  });
});
