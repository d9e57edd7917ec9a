import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';

import { heldChannels } from '../held-channels.ts';

const NOTHING = new Uint8Array(0);

/**
 * Destroys an answer that ends with its connection, if that end is a reset. libuv reports a reset that arrives together
 * with the last data as an orderly end. The kernel still holds the error then, and an empty write fetches it.
 */
export function failOnReset(answer: IncomingMessage): void {
  const { headers, socket } = answer;
  if (headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined) return;
  socket.prependOnceListener('end', () => {
    if (answer.complete || !socket.writable) return;
    socket.write(NOTHING);
    // A reset that follows an orderly end gives EPIPE instead.
    const error: NodeJS.ErrnoException | null = socket.errored;
    if (error?.code === 'ECONNRESET') answer.destroy(error);
  });
}

/** The open connections that this process has accepted, as they are beneath any TLS. */
const accepted = new Set<Socket>();

/**
 * Prepares {@link resetConnection}. Node resets only a plain socket, and a TLS socket does not reveal its own.
 *
 * @returns the function that ends the tracking
 */
export const trackAccepted: () => () => void = heldChannels(
  {
    'net.server.socket': (message) =>
      accepted.add((message as { socket: Socket }).socket.on('close', forget)),
  },
  () => {
    for (const socket of accepted) forget.call(socket);
  },
);

function forget(this: Socket): void {
  accepted.delete(this.off('close', forget));
}

/** Resets an accepted TCP connection, with or without TLS. Does nothing to a Unix socket. */
export function resetConnection(socket: Socket): void {
  if (socket.remotePort === undefined) return;
  const isSame = (other: Socket): boolean => ENDS.every((name) => other[name] === socket[name]);
  try {
    ('encrypted' in socket ? accepted.values().find(isSame) : socket)?.resetAndDestroy();
  } catch {
    // Another runtime may not be able to.
  }
}

const ENDS = ['remotePort', 'remoteAddress', 'localPort', 'localAddress'] as const;
