import { Agent, request } from 'node:http';

import { check } from '../framework/bench.ts';
import { HOST } from './clients/client.ts';
import { now, repeat } from './pacing.ts';

/* The clients of `shop.ts`. They take turns, and each request of a visitor goes to another replica than its last. */

export const VISITORS = 2_000;

/** Requests in progress at full speed. */
const CONCURRENCY = 64;

/** What the visitors send. */
export interface Traffic {
  readonly count: number;
  /** Without it, as fast as the service answers. */
  readonly perSecond?: number;
  /** One of this many requests changes its session. */
  readonly writeEvery: number;
}

interface Visitor {
  cookie: string;
  items: number;
  requests: number;
  /** Its latest request, which the next one waits for. */
  latest: Promise<void>;
}

/** Sends requests, and checks that each answer shows all earlier changes of its session. */
export class Visitors {
  readonly #agent = new Agent({ keepAlive: true });
  readonly #all = Array.from({ length: VISITORS }, (_, at): Visitor => {
    return { cookie: '', items: 0, requests: at, latest: Promise.resolve() };
  });

  /** Reads them from the cookies, which have the form `NAME=s:ID.SIGNATURE`. */
  sessionIds(): string[] {
    return this.#all.map(({ cookie }) => /=s:([^.]*)/.exec(decodeURIComponent(cookie))?.[1] ?? '');
  }

  /** A given rate holds even while answers are late. @returns how long each request took, in milliseconds */
  async send(ports: readonly number[], traffic: Traffic): Promise<number[]> {
    const durations: number[] = [];
    const visit = (n: number): Promise<void> => {
      const [visitor, start] = [this.#all[n % VISITORS] as Visitor, now()];
      return (visitor.latest = visitor.latest.then(async () => {
        const isWrite = n % traffic.writeEvery === 0;
        if (isWrite) visitor.items += 1;
        const port = ports[(visitor.requests += 1) % ports.length];
        const answer = await this.#ask(visitor, port, isWrite ? 'POST' : 'GET');
        durations.push(now() - start);
        check(answer === `${visitor.items},1,2,3`, 'the latest session, and the settings');
      }));
    };
    let next = 0;
    const loop = async (): Promise<void> => {
      while (next < traffic.count) await visit((next += 1));
    };
    if (traffic.perSecond !== undefined) await repeat(traffic, visit);
    else await Promise.all(Array.from({ length: CONCURRENCY }, loop));
    await Promise.all(this.#all.map(({ latest }) => latest));
    return durations;
  }

  #ask(visitor: Visitor, port: number | undefined, method: string): Promise<string> {
    const headers = { cookie: visitor.cookie };
    return new Promise((resolve, reject) => {
      request({ agent: this.#agent, host: HOST, port, method, headers }, (response) => {
        let body = '';
        visitor.cookie = response.headers['set-cookie']?.[0]?.split(';')[0] ?? visitor.cookie;
        response.on('data', (chunk: Buffer) => (body += chunk.toString()));
        response.on('end', () => resolve(body)).on('error', reject);
      })
        .on('error', reject)
        .end();
    });
  }
}
