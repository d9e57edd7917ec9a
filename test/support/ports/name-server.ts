import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:net';
import type { TestContext } from 'node:test';

import type { Answer, DecodedPacket } from 'dns-packet';
import { decode, encode } from 'dns-packet';

/*
 * A scriptable name server on loopback. It uses dns-packet, so its encoding is independent of ours.
 */

/** Handles one query. */
export type Behaviour = (socket: Socket, question: DecodedPacket) => void;

export const HOST = 'members.cluster.internal';

/** Receives queries over TCP and passes each to its behaviour. */
export class NameServer {
  readonly questions: string[] = [];
  connections = 0;
  port = 0;

  static async start(t: TestContext, behave: Behaviour, port = 0): Promise<NameServer> {
    const self = new NameServer();
    const sockets = new Set<Socket>();
    const server = createServer((socket) => {
      self.connections += 1;
      sockets.add(socket);
      let unread = Buffer.alloc(0);
      socket.on('error', () => undefined);
      socket.on('data', (chunk: Buffer) => {
        unread = Buffer.concat([unread, chunk]);
        while (unread.length >= 2 && unread.length >= 2 + unread.readUInt16BE(0)) {
          const end = 2 + unread.readUInt16BE(0);
          const question = decode(unread.subarray(2, end));
          unread = unread.subarray(end);
          self.questions.push(`${typeOf(question)} ${question.questions?.[0]?.name}`);
          behave(socket, question);
        }
      });
    });
    server.listen(port, '127.0.0.1');
    await once(server, 'listening');
    t.after(() => {
      for (const socket of sockets) socket.destroy();
      server.close();
    });
    self.port = (server.address() as AddressInfo).port;
    return self;
  }
}

/** Returns the record type of a query. */
export function typeOf(question: DecodedPacket): string | undefined {
  return question.questions?.[0]?.type;
}

/** One framed answer. */
export function answerTo(
  question: DecodedPacket,
  answers: readonly Answer[],
  o: { readonly responseCode?: number; readonly id?: number } = {},
): Buffer {
  const { responseCode = 0, id = question.id } = o;
  return framed(
    encode({
      type: 'response',
      ...(id === undefined ? {} : { id }),
      flags: responseCode,
      questions: [...(question.questions ?? [])],
      answers: [...answers],
    }),
  );
}

/** Adds the length prefix. */
export function framed(message: Uint8Array): Buffer {
  return Buffer.concat([Buffer.of(message.length >> 8, message.length & 0xff), message]);
}

export const a = (data: string, name = HOST): Answer => ({ type: 'A', name, data, ttl: 5 });
export const aaaa = (data: string, name = HOST): Answer => ({ type: 'AAAA', name, data, ttl: 5 });

/** Answers A queries with `v4` and others with `v6`. */
export function answering(v4: readonly Answer[], v6: readonly Answer[]): Behaviour {
  return (socket, question) => {
    socket.write(answerTo(question, typeOf(question) === 'A' ? v4 : v6));
  };
}
