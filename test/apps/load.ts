import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

/* Requests as a proxy sends them: each on a new connection, and never a second time. */

const CLIENTS = 4;
const PAUSE_MS = 10;

export interface Answer {
  /** 0 if the request failed, with the error as the body. */
  readonly status: number;
  readonly body: string;
}

/** Sends one request. Never rejects. */
export async function ask(url: string, method = 'GET', headers = {}): Promise<Answer> {
  try {
    const signal = AbortSignal.timeout(60_000);
    const outgoing = request(url, { method, headers, signal, agent: false }).end();
    outgoing.on('error', () => undefined);
    const [incoming] = (await once(outgoing, 'response')) as [IncomingMessage];
    return { status: incoming.statusCode ?? 0, body: await text(incoming) };
  } catch (error) {
    return { status: 0, body: String(error) };
  }
}

/**
 * Sends requests until it is stopped or the test ends.
 *
 * @param send - lets a test see which requests are open
 * @returns stops it, and gives all answers
 */
export function startLoad(
  t: TestContext,
  nextUrl: () => string,
  send: (url: string) => Promise<Answer> = ask,
): () => Promise<Answer[]> {
  const answers: Answer[] = [];
  const ended = new AbortController();
  const clients = Array.from({ length: CLIENTS }, async () => {
    while (!ended.signal.aborted) {
      answers.push(await send(nextUrl()));
      await delay(PAUSE_MS);
    }
  });
  const stop = async (): Promise<Answer[]> => {
    ended.abort();
    await Promise.all(clients);
    return answers;
  };
  t.after(stop);
  return stop;
}
