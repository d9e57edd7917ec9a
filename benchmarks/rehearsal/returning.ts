import { randomInt } from 'node:crypto';

import { storedCookie, storedUser } from '../service/stored-sessions.ts';
import type { Site } from './browser.ts';
import { Browser, RequestFailed } from './browser.ts';

/**
 * An earlier visitor returns with one of the stored sessions, and makes one request, which extends that session.
 *
 * Replicas send extensions in batches. So with enough of these requests their tables always differ a little, as in any
 * busy service.
 *
 * @param turn - picks the replica
 * @param sessions - the number of stored sessions
 */
export async function returnOnce(site: Site, turn: number, sessions: number): Promise<void> {
  const number = randomInt(sessions);
  const browser = new Browser(site, `returning-${turn}`, turn);
  browser.cookie = storedCookie(number);
  try {
    if ((await browser.get('/user/0')) !== storedUser(number)) site.tally.note('lost session');
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
  }
}
