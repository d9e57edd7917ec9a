import { isDeepStrictEqual } from 'node:util';

import type { Child } from '../../../testkit/child.ts';
import type { App } from '../app.ts';
import { LIMIT_MS, until } from '../app.ts';

interface Order {
  readonly id: number;
  readonly action: string;
  readonly args: readonly unknown[];
}

/** The result of an order, or something that the process has heard. */
interface Told {
  readonly id?: number;
  readonly error?: string;
  readonly what?: string;
  readonly value?: unknown;
}

export const ROLES = ['a', 'b', 'c'] as const;
export type Trio = Record<(typeof ROLES)[number], Replica>;

/** A running `package/replica.ts`. */
export class Replica {
  readonly role: string;
  readonly child: Child<Order, Told>;
  readonly #heard = new Map<string, unknown[]>();
  #lastId = 0;
  #outputAtReady = 0;

  private constructor(role: string, child: Child<Order, Told>) {
    this.role = role;
    this.child = child;
    child.onMessage(({ what, value }) => what !== undefined && this.heard(what).push(value));
  }

  /** @param env - with `REDIS_PORT`, the frameworks use their Redis drivers. `FOLDER` names another copy of `dist` */
  static async start(app: App, role: string, env: Record<string, string> = {}): Promise<Replica> {
    const command = [process.execPath, '--expose-gc', `${env['FOLDER'] ?? 'dist'}/replica.js`];
    const replica = new Replica(role, app.startWithMessages(command, { ...env, ROLE: role }));
    await replica.child.next(({ what }) => what === 'ready', LIMIT_MS);
    replica.#outputAtReady = replica.child.output.length;
    return replica;
  }

  /** What it has printed since it was ready. On a busy machine, a start rightly warns of a replica that is still loading. */
  get output(): string {
    return this.child.output.slice(this.#outputAtReady);
  }

  /** Its name as a member. */
  get name(): unknown {
    return this.heard('ready')[0];
  }

  /** Runs an action, such as `graphql.publish`. */
  async do<Result = unknown>(action: string, ...args: unknown[]): Promise<Result> {
    const id = (this.#lastId += 1);
    const told = await this.child.ask({ id, action, args }, (told) => told.id === id, LIMIT_MS);
    if (told.error !== undefined) throw new Error(`${action} at ${this.role}: ${told.error}`);
    return told.value as Result;
  }

  /** All that it has heard of one kind. */
  heard(what: string): unknown[] {
    if (!this.#heard.has(what)) this.#heard.set(what, []);
    return this.#heard.get(what)!;
  }

  /** Waits until it has heard a value. @returns all that it has heard of this kind */
  async hears(what: string, value: unknown): Promise<unknown[]> {
    await until(
      () => `${this.role} to hear ${what} ${JSON.stringify(value)}: ${this.child.tail()}`,
      () => this.heard(what).some((each) => isDeepStrictEqual(each, value)),
    );
    return this.heard(what);
  }

  /** Repeats an action until it gives a result. */
  async reaches(result: unknown, action: string, ...args: unknown[]): Promise<void> {
    await until(
      () => `${action} at ${this.role} to give ${JSON.stringify(result)}`,
      async () => isDeepStrictEqual(await this.do(action, ...args), result),
    );
  }
}

/** Starts three replicas, and waits until their Moleculer brokers know each other. */
export async function startTrio(app: App, env?: Record<string, string>): Promise<Trio> {
  const [a, b, c] = await Promise.all(ROLES.map((role) => Replica.start(app, role, env)));
  const trio = { a: a!, b: b!, c: c! };
  for (const replica of Object.values(trio)) await replica.do('moleculer.waitFor', ROLES);
  return trio;
}
