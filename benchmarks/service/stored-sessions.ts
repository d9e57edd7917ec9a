import { createHash, createHmac, randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';

import type { SessionData, Store } from 'express-session';

/* The sessions of earlier visitors, with which a service begins. Each has a number, from which its id follows. */

export const SECRET = 'benchmark';
export const SESSION_MS = 86_400_000;
const BATCH = 500;

export function storedUser(number: number): string {
  return `earlier-${number}`;
}

/** The cookie that express-session would have given that visitor. */
export function storedCookie(number: number): string {
  const id = idOf(number);
  const signature = createHmac('sha256', SECRET).update(id).digest('base64').replace(/=+$/, '');
  return `connect.sid=${encodeURIComponent(`s:${id}.${signature}`)}`;
}

/** Saves sessions of about 200 bytes. Half their life is over, so a request extends them. */
export async function fill(store: Store, count: number): Promise<void> {
  const set = promisify(store.set.bind(store));
  const cookie = { originalMaxAge: SESSION_MS, expires: new Date(Date.now() + SESSION_MS / 2) };
  await inBatches(count, (number) => {
    const data = { cookie, user: storedUser(number), token: randomBytes(66).toString('base64') };
    return set(idOf(number), data);
  });
}

/** Counts the sessions of {@link fill} that the store no longer returns. */
export async function countLost(store: Store, count: number): Promise<number> {
  const get = promisify(store.get.bind(store));
  let lost = 0;
  await inBatches(count, async (number) => {
    const data = (await get(idOf(number))) as (SessionData & { user?: string }) | null | undefined;
    if (data?.user !== storedUser(number)) lost += 1;
  });
  return lost;
}

function idOf(number: number): string {
  return createHash('sha256').update(`${number}`).digest('base64url').slice(0, 32);
}

async function inBatches(count: number, work: (number: number) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < count; first += BATCH) {
    const length = Math.min(BATCH, count - first);
    await Promise.all(Array.from({ length }, (_, at) => work(first + at)));
    await nextTurn();
  }
}
