import { promisify } from 'node:util';

import type { SessionData, Store } from 'express-session';

import { check } from '../framework/bench.ts';
import { SESSION_LIFE_MS, sessionOf } from './sessions.ts';

/* The calls that express-session makes on its store, without HTTP. They run in `brokers/worker.ts`. */

/** Some sessions with consecutive numbers. */
export interface SessionLoad {
  readonly count: number;
  readonly bytes: number;
  readonly first: number;
}

/** Saves new sessions, or reads and touches saved ones, as a request does that changes nothing. */
export async function useSessions(
  store: Store,
  kind: 'save' | 'read',
  load: SessionLoad,
): Promise<void> {
  const [get, set] = [promisify(store.get.bind(store)), promisify(store.set.bind(store))];
  const request = async (number: number): Promise<void> => {
    const id = `${number}`.padStart(32, '0');
    const expires = new Date(Date.now() + SESSION_LIFE_MS);
    const data = kind === 'save' ? sessionOf(number, load.bytes).data : await get(id);
    check(Boolean(data), 'a session that another replica has saved');
    const session = {
      ...data,
      cookie: { originalMaxAge: SESSION_LIFE_MS, expires },
    } as unknown as SessionData;
    if (kind === 'save') await set(id, session);
    else await new Promise<void>((resolve) => store.touch?.(id, session, resolve));
  };
  for (let at = 0; at < load.count; at += 1) await request(load.first + at);
}
