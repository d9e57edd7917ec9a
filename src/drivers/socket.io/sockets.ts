import { isSendable } from './message.ts';

/* What `fetchSockets()` tells another server about a socket. */

/** The parts of a socket.io `Socket` that other servers see. */
export interface Socket {
  readonly id: string;
  readonly handshake: Readonly<Record<string, unknown>>;
  readonly rooms: Iterable<string>;
  readonly data: unknown;
}

/** Copies what other servers see. A session store is left out, as in other adapters. */
export function detailsOf({ id, handshake, rooms, data }: Socket): Socket {
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data };
}

/**
 * Leaves out the fields of `data` and `handshake` that cannot be sent. A client chooses parts of its handshake, and
 * must not hide the other clients that way.
 *
 * @param leftOut - receives their names
 */
export function sendablePartOf(socket: Socket, leftOut: Set<string>): Socket {
  const partOf = (name: 'data' | 'handshake'): Record<string, unknown> => {
    const value: unknown = socket[name];
    if (isSendable(value)) return value as Record<string, unknown>;
    const kept: [string, unknown][] = [];
    for (const [key, field] of Object.entries(value as object)) {
      if (typeof field !== 'function' && isSendable(field)) kept.push([key, field]);
      else leftOut.add(`${name}.${key}`);
    }
    return Object.fromEntries(kept);
  };
  return { ...socket, handshake: partOf('handshake'), data: partOf('data') };
}
