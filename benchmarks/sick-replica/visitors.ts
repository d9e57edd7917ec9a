import { randomInt } from 'node:crypto';

import type { Fleet, Replica } from '../service/fleet.ts';
import { bodyOf, cookieOf, request } from '../service/request.ts';

/** Requests take these kinds in turn. `expired` brings the cookie of a session that has ended. */
const KINDS = [
  'session',
  'save',
  'call',
  'setting',
  'flush',
  'publish',
  'session',
  'save',
  'call',
  'expired',
] as const;
/** A prime, so that each session meets every kind. */
const SESSIONS = 101;

/** What became of a request to a healthy replica. */
export interface Outcome {
  readonly kind: (typeof KINDS)[number];
  /** Counted from the start of the event. */
  readonly atMs: number;
  readonly tookMs: number;
  /** An error, or `old value` if another healthy replica did not have the write afterwards. */
  readonly failure: string | null;
}

/** Sends requests at a steady rate to random replicas, however long the answers take. */
export class Visitors {
  readonly #fleet: Fleet;
  readonly #perSecond: number;
  readonly #cookies: string[] = [];
  #expiredCookie = '';
  #count = 0;

  constructor(fleet: Fleet, perSecond: number) {
    this.#fleet = fleet;
    this.#perSecond = perSecond;
  }

  async logIn(): Promise<void> {
    this.#expiredCookie = (await this.#get(this.#pick(), '/expire/0', '')).cookie;
    while (this.#cookies.length < SESSIONS)
      this.#cookies.push((await this.#get(this.#pick(), '/save/0', '')).cookie);
  }

  /** Sends requests until a promise settles, and waits for their answers. */
  async until(end: Promise<unknown>): Promise<Outcome[]> {
    const startedAt = performance.now();
    const visits: Promise<Outcome | null>[] = [];
    const timer = setInterval(() => visits.push(this.#visit(startedAt)), 1_000 / this.#perSecond);
    await end.finally(() => clearInterval(timer));
    return (await Promise.all(visits)).filter((outcome) => outcome !== null);
  }

  async #visit(startedAt: number): Promise<Outcome | null> {
    const number = (this.#count += 1);
    const kind = KINDS[number % KINDS.length]!;
    const [action, cookie] =
      kind === 'expired'
        ? ['session', this.#expiredCookie]
        : [kind, this.#cookies[number % SESSIONS]!];
    const [replica, sentAt] = [this.#pick(), performance.now()];
    let failure = await this.#get(replica, `/${action}/${number}`, cookie).then(() => null, String);
    const tookMs = performance.now() - sentAt;
    if (replica.isSick) return null;
    if (failure === null && (kind === 'save' || kind === 'flush')) {
      const other = this.#pick(replica);
      const path = `/${kind === 'save' ? 'session' : 'setting'}/${number}`;
      failure = await this.#get(other, path, cookie).then(
        ({ body }) => (Number(body) >= number ? null : 'old value'),
        String,
      );
      if (other.isSick) failure = null;
    }
    return { kind, atMs: sentAt - startedAt, tookMs, failure };
  }

  #pick(except?: Replica): Replica {
    const replicas = this.#fleet.serving.filter((replica) => replica !== except);
    return replicas[randomInt(replicas.length)]!;
  }

  async #get(
    replica: Replica,
    path: string,
    cookie: string,
  ): Promise<{ body: string; cookie: string }> {
    const response = await request(replica, path, { cookie });
    return { body: await bodyOf(response), cookie: cookieOf(response) ?? '' };
  }
}
