import { promisify } from 'node:util';

import type { SessionData } from 'express-session';

import type { SessionStore } from '../../../src/drivers/express-session/index.ts';
import { generationOf } from '../../../src/drivers/express-session/format.ts';
import type { Network } from '../../../src/networkdb/index.ts';
import type { Caller } from './caller.ts';
import { outcomeOf } from './caller.ts';

/** No session ends in a run, even with a date that is a year ahead. */
const TTL_MS = 10 * 365 * 86_400_000;

/** A service's sessions on one network. It regenerates them under one id, as `@fastify/session` does. */
export class Logins {
  readonly #caller: Caller;
  readonly #network: string;
  readonly #store: SessionStore;

  constructor(caller: Caller, network: Network) {
    const { sessionStore } = caller;
    if (sessionStore === undefined)
      throw new Error('the feature sessions needs Surroundings.sessionStore');
    this.#caller = caller;
    this.#network = network.name;
    this.#store = sessionStore(network, { ttlMs: TTL_MS });
  }

  /**
   * Logs in if the session is missing. Otherwise requests that have all loaded it save it at once.
   *
   * @param saves - for each request, whether it regenerates the session
   * @param lateMs - the last request saves this much later, when another member may have regenerated the session
   */
  async visit(session: string, saves: readonly boolean[], lateMs: number): Promise<void> {
    const { nextLabel, sleep } = this.#caller;
    const loaded = await this.#load(session);
    if (loaded === null) {
      const set = promisify(this.#store.set.bind(this.#store));
      await outcomeOf(set(session, dataOf(nextLabel())));
      return;
    }
    await Promise.all(saves.map((isNew) => this.#save(session, loaded, isNew)));
    await sleep(lateMs);
    if (this.#caller.isOver()) return;
    await this.#save(session, loaded, false);
    await this.#load(session);
  }

  /** @returns the session's generation; null if it is missing, or the call has failed */
  async #load(session: string): Promise<string | null> {
    const { record, nextLabel } = this.#caller;
    const id = nextLabel();
    record({ kind: 'presenting', network: this.#network, id });
    const data = await promisify(this.#store.get.bind(this.#store))(session).catch(() => null);
    const generation = data ? generationOf(session, data) : null;
    if (generation !== null) record({ kind: 'accepted', id, generation });
    return generation;
  }

  async #save(session: string, generation: string, isNew: boolean): Promise<void> {
    const { record, nextLabel } = this.#caller;
    const id = nextLabel();
    record({ kind: 'presenting', network: this.#network, id });
    const compareAndSet = promisify(this.#store.compareAndSet.bind(this.#store));
    const data = dataOf(isNew ? id : generation);
    if ((await outcomeOf(compareAndSet(session, generation, data))) !== null) return;
    record({ kind: 'accepted', id, generation });
    if (isNew) record({ kind: 'replaced', id, generation });
  }
}

function dataOf(generation: string): SessionData {
  const data = { cookie: { originalMaxAge: null }, __fastifySessionMetadata: { generation } };
  return data;
}
