import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { Agent, get } from 'node:http';
import { text } from 'node:stream/consumers';

import type { Replica } from './fleet.ts';

/** A request that takes longer counts as slow. */
export const SLOW_MS = 500;
const SILENCE_MS = 40_000;
const agent = new Agent({ keepAlive: true });

/** Sends a request, and resolves as soon as the answer's headers have arrived. */
export function request(
  { socketPath }: Pick<Replica, 'socketPath'>,
  path: string,
  headers: OutgoingHttpHeaders,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = get({ socketPath, path, headers, agent, timeout: SILENCE_MS }, resolve);
    sent.on('error', reject).on('timeout', () => sent.destroy(new Error('no answer')));
  });
}

/** Reads an answer to its end. @throws Error if its status is an error's */
export async function bodyOf(response: IncomingMessage): Promise<string> {
  const body = await text(response);
  if (response.statusCode! >= 400) throw new Error(`${response.statusCode} ${body}`);
  return body;
}

export function cookieOf(response: IncomingMessage): string | undefined {
  return response.headers['set-cookie']?.[0]?.split(';')[0];
}
