import { EventEmitter } from 'node:events';

import type { ServerOptions, Socket } from 'socket.io';
import { Server } from 'socket.io';
import * as defaultParser from 'socket.io-parser';

import type { World } from '../../../src/simulator/index.ts';

/* Real socket.io servers whose clients are connected in memory, so that they run in virtual time. */

/** A server without a port. */
export function serverOf(options: Partial<ServerOptions> = {}): Server {
  const engine = Object.assign(new EventEmitter(), { close: () => undefined });
  return new Server(options).bind(engine);
}

/** A client. It acknowledges every event that asks for it. */
export class Client {
  /** The events that it got, and `['disconnect']`. */
  readonly got: unknown[][] = [];
  /** Its socket on the server. */
  socket!: Socket;
  reply: unknown;

  /** @param name - becomes `socket.data.name`, and the reply */
  static async connect(
    world: World,
    io: Server,
    name: string,
    { nsp = '/', auth = {}, parser = defaultParser } = {},
  ): Promise<Client> {
    const client = new Client();
    client.reply = name;
    const decoder = new parser.Decoder();
    const send = (packet: defaultParser.Packet): void => {
      for (const frame of new parser.Encoder().encode(packet)) connection.emit('data', frame);
    };
    const connection = Object.assign(new EventEmitter(), {
      id: name,
      protocol: 4,
      readyState: 'open',
      request: { headers: {}, connection: {}, url: '/' },
      transport: { writable: true },
      write: (frame: unknown) => decoder.add(frame),
      close: () => connection.emit('close', 'forced close'),
    });
    decoder.on('decoded', ({ type, id, data }) => {
      if (type === CONNECT) {
        client.socket = io.of(nsp).sockets.get((data as { sid: string }).sid)!;
        client.socket.data = { name };
      } else client.got.push(type === DISCONNECT ? ['disconnect'] : (data as unknown[]));
      if (id !== undefined) send({ type: ACK, nsp, id, data: [client.reply] });
    });
    (io.engine as unknown as EventEmitter).emit('connection', connection);
    send({ type: CONNECT, nsp, data: auth });
    await world.sleep(1);
    return client;
  }
}

const { CONNECT, DISCONNECT, ACK } = defaultParser.PacketType;
