import { randomInt } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { Agent, get } from 'node:http';
import { text } from 'node:stream/consumers';

import type { Fleet, Replica } from './fleet.ts';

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
const LIMIT_MS = 40_000;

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
  readonly #agent = new Agent({ keepAlive: true });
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
    { socketPath }: Replica,
    path: string,
    cookie: string,
  ): Promise<{ body: string; cookie: string }> {
    const signal = AbortSignal.timeout(LIMIT_MS);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = { socketPath, path, headers: { cookie }, agent: this.#agent, signal };
      get(options, resolve).on('error', reject);
    });
    const body = await text(response);
    if (response.statusCode !== 200) throw new Error(body);
    return { body, cookie: response.headers['set-cookie']?.[0]?.split(';')[0] ?? '' };
  }
}
