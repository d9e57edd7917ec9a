import type { Network, Service } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import { replyTo } from '../history/events.ts';
import type { Caller } from './caller.ts';
import { codeOf } from './caller.ts';
import { labelOf, padded } from './labels.ts';

/** A handler takes this long for a request that ends in `slowly`. */
const SLOW_MS = 400;

/** A service's requests and replies on one network. */
export class Calls {
  readonly #caller: Caller;
  readonly #network: string;
  readonly #service: Service<string, string>;

  constructor(caller: Caller, network: Network) {
    this.#caller = caller;
    this.#network = network.name;
    this.#service = network.service('echo', utf8());
  }

  /** @param signal - stops serving */
  serve(signal: AbortSignal): void {
    const { db, record, sleep } = this.#caller;
    const handle = async (request: string): Promise<string> => {
      const id = labelOf(request);
      record({ kind: 'handled', id });
      if (id.includes('slowly')) await sleep(SLOW_MS);
      return replyTo(id, db.name);
    };
    this.#service.serve(handle, { signal });
    record({ kind: 'serving', network: this.#network });
  }

  /** @param to - null for any member that serves */
  async call(to: string | null, length: number, isSlow: boolean): Promise<void> {
    const { record, nextLabel } = this.#caller;
    const request = padded(`${nextLabel()}${isSlow ? ' slowly' : ''}`, length);
    const id = labelOf(request);
    record({ kind: 'calling', network: this.#network, id, to });
    try {
      const [service, wait] = [this.#service, { timeoutMs: 8_000 }];
      const reply = await (to === null
        ? service.callAny(request, wait)
        : service.call(to, request, wait));
      record({ kind: 'called', id, error: null, reply, mayHaveRun: true });
    } catch (error) {
      const { fields } = error as { readonly fields?: { readonly mayHaveRun?: boolean } };
      const mayHaveRun = fields?.mayHaveRun !== false;
      record({ kind: 'called', id, error: codeOf(error), reply: null, mayHaveRun });
    }
  }
}
