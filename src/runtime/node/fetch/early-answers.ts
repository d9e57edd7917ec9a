import type { Socket } from 'node:net';

import { heldChannels } from '../held-channels.ts';
import { delayWriteErrors } from '../write-errors.ts';

/*
 * Lets a large upload get the answer of a server that refuses it. The application's own requests use the same pool of
 * connections, so a socket is changed only while it carries an upload to the URL of a call by name.
 */

interface Sending {
  readonly request: {
    readonly origin: string;
    readonly path: string;
    readonly body?: unknown;
    readonly contentLength?: number | null;
  };
  readonly socket: Socket;
}

/** A body up to this size leaves in one write with its head, before the server can refuse it. */
const ONE_WRITE_BYTES = 16_384;

/** How many calls wait for an answer from each URL. */
const awaited = new Map<string, number>();
/** By request. */
const cleanUps = new WeakMap<object, readonly (() => void)[]>();

const hold = heldChannels({
  'undici:client:sendHeaders': sendingBegan,
  'undici:request:trailers': requestEnded,
  'undici:request:error': requestEnded,
});

/** Sends a request that has a body. */
export async function keepingEarlyAnswer(
  url: string,
  send: () => Promise<Response>,
): Promise<Response> {
  const target = URL.parse(url);
  const key = target === null ? url : target.origin + target.pathname + target.search;
  const release = hold();
  awaited.set(key, (awaited.get(key) ?? 0) + 1);
  try {
    return await send();
  } finally {
    const others = (awaited.get(key) ?? 1) - 1;
    if (others > 0) awaited.set(key, others);
    else awaited.delete(key);
    release();
  }
}

function sendingBegan(message: unknown): void {
  const { request, socket } = message as Sending;
  const isLarge = request.body && (request.contentLength ?? Infinity) > ONE_WRITE_BYTES;
  if (!isLarge || !awaited.has(request.origin + request.path)) return;
  const undo = delayWriteErrors(socket);
  if (undo === null) return;
  // The answer's body may arrive after the call has resolved.
  cleanUps.set(request, [undo, hold()]);
}

function requestEnded(message: unknown): void {
  const { request } = message as Sending;
  for (const cleanUp of cleanUps.get(request) ?? []) cleanUp();
  cleanUps.delete(request);
}
