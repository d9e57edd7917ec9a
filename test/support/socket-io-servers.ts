import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import type { Socket as ServerSocket } from 'socket.io';
import { Server } from 'socket.io';
import type { Socket } from 'socket.io-client';
import { io as connect } from 'socket.io-client';

import { NetworkDB } from '../../src/index.ts';
import type { SocketIoAdapterOptions } from '../../src/drivers/socket.io/index.ts';
import { createAdapter } from '../../src/drivers/socket.io/index.ts';

/* socket.io servers with real clients, on loopback. */

const HOST = '127.0.0.1';

/** One server, its node, and the socket at both ends. */
export interface ChatServer {
  readonly db: NetworkDB;
  readonly io: Server;
  readonly socket: ServerSocket;
  readonly client: Socket;
}

/** Starts a server with one client. @param seed - a server whose cluster and network it joins */
export async function startServer(
  seed?: ChatServer,
  options?: SocketIoAdapterOptions,
): Promise<ChatServer> {
  const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0 });
  if (seed !== undefined) await db.join([`${HOST}:${seed.db.localMember.port}`]);
  const http = createServer().listen(0, HOST);
  await once(http, 'listening');
  const io = new Server(http, { adapter: createAdapter(await db.joinNetwork('chat'), options) });
  const connected = heard(io, 'connection');
  const client = connect(`http://${HOST}:${(http.address() as AddressInfo).port}`);
  const [[socket]] = await Promise.all([connected, heard(client, 'connect')]);
  return { db, io, socket: socket as ServerSocket, client };
}

/** The arguments of the next event. */
export async function heard(
  emitter: { once(event: string, listener: (...args: unknown[]) => void): unknown },
  event: string,
): Promise<unknown[]> {
  return new Promise((resolve) => {
    emitter.once(event, (...args) => {
      resolve(args);
    });
  });
}

/** Waits until each server sees `count` servers. */
export async function untilCount(servers: readonly ChatServer[], count: number): Promise<void> {
  for (const { io } of servers) {
    while ((await io.of('/').adapter.serverCount()) !== count) {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }
}

/** Ends servers, clients and nodes. */
export async function stopServers(servers: readonly ChatServer[]): Promise<void> {
  for (const { io, client, db } of servers) {
    client.disconnect();
    await io.close();
    await db.leave();
    await db.close();
  }
}
