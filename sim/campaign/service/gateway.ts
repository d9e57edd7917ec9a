import type { Registry } from '../../../src/add-ons/registry/index.ts';
import { RECOVERY_ROUNDS } from '../history/events.ts';
import type { Caller } from './caller.ts';
import { codeOf, nth, outcomeOf } from './caller.ts';
import type { Address, Backends } from './simulated-http.ts';
import { fetchError, request } from './simulated-http.ts';

/** What becomes of a try. Only a refused one is safe to repeat. The caller aborts during one that is `abandoned`. */
type Fate = 'answered' | 'slow' | 'refused' | 'lost' | 'abandoned';

/** The fates of each call's tries. Any further try is answered. */
const CALLS: readonly (readonly Fate[])[] = [
  ['slow'],
  ['refused'],
  ['lost'],
  ['refused', 'slow'],
  ['abandoned'],
  ['refused', 'lost'],
  ['refused', 'refused', 'refused'],
];
const WRITE_METHODS = ['POST', 'PUT', 'DELETE'];
const TRY_MS = 20;
/** Long enough for a killed instance to leave the list meanwhile. */
const SLOW_TRY_MS = 600;
/** Enough for a broken instance to fail its first trial too, which gives it the longer pause. */
const BROKEN_ROUNDS = 20;
const COUNTED_ROUNDS = 8;

/** The handles of one service. */
export interface Handles {
  /** Without options, as most programs call through it. */
  readonly plain: Registry<string>;
  /** With `failOpen: true`, so it shows the list that the calls use. */
  readonly open: Registry<string>;
  /** For `fetch()`. */
  readonly http: Registry<Address>;
}

/** A reader that fails open, and calls through `run()` and `fetch()` whenever its list changes. The calls send nothing. */
export class Gateway {
  readonly #caller: Caller;
  readonly #network: string;
  readonly #handles: Handles;
  #turn: number;

  constructor(caller: Caller, network: string, handles: Handles, draw: number) {
    this.#caller = caller;
    this.#network = network;
    this.#handles = handles;
    this.#turn = draw;
    handles.open.subscribe((values) => {
      caller.record({ kind: 'listedOpenly', network, values });
      this.#turn += 1;
      void this.#call(nth(CALLS, this.#turn) ?? [], this.#turn % 3 !== 0);
      void this.#write(nth(CALLS, this.#turn) ?? []);
    });
  }

  get http(): Registry<Address> {
    return this.#handles.http;
  }

  /** Starts a slow call and a slow write for each instance. */
  occupyAll(): void {
    for (const at of this.#handles.open.list().keys()) {
      void this.#call(['slow'], at % 2 === 0);
      void this.#write(['slow']);
    }
  }

  /** Lets the calls to one instance fail for a while, and records who gets the calls some time after that. */
  async breakAndMend(): Promise<void> {
    const { open, plain } = this.#handles;
    const values = open.list();
    const mended = nth(values, this.#turn);
    if (mended === undefined) return;
    const callRounds = async (rounds: number, broken?: string): Promise<string[]> => {
      const called: string[] = [];
      const work = (value: string): void => {
        called.push(value);
        if (value === broken) throw failure('lost');
      };
      for (let i = 0; i < rounds * values.length; i += 1) await outcomeOf(plain.run(work));
      return called;
    };
    await callRounds(BROKEN_ROUNDS, mended);
    await callRounds(RECOVERY_ROUNDS);
    const called = await callRounds(COUNTED_ROUNDS);
    this.#caller.record({ kind: 'balanced', network: this.#network, mended, values, called });
  }

  /** Sends a request that must not run twice, with all that would repeat a GET: resets, 503s, suspects and a hedge. */
  async #write(fates: readonly Fate[]): Promise<void> {
    const { nextLabel, record, sleep } = this.#caller;
    const id = nextLabel();
    const left = [...fates];
    const backends: Backends = async (member) => {
      const fate = left.shift() ?? 'answered';
      if (fate !== 'refused') record({ kind: 'writeRan', network: this.#network, id, member });
      await sleep(fate === 'slow' ? SLOW_TRY_MS : TRY_MS);
      if (fate === 'refused') throw fetchError('ECONNREFUSED', 'connect');
      if (fate === 'lost') throw fetchError('ECONNRESET', 'read');
      return fate === 'abandoned' ? 503 : 200;
    };
    const method = nth(WRITE_METHODS, this.#turn) as string;
    await request(this.#handles.http, backends, { method, hedgeMs: 2 * TRY_MS });
  }

  async #call(fates: readonly Fate[], hasRetryIf: boolean): Promise<void> {
    const { nextLabel, record, sleep } = this.#caller;
    const { open, plain } = this.#handles;
    const call = { network: this.#network, id: nextLabel() };
    const [left, abandon] = [[...fates], new AbortController()];
    const work = async (value: string): Promise<void> => {
      const fate = left.shift() ?? 'answered';
      record({ kind: 'tried', ...call, value, isListed: open.list().includes(value) });
      await sleep(fate === 'slow' ? SLOW_TRY_MS : TRY_MS);
      if (fate === 'answered' || fate === 'slow') return;
      if (fate === 'abandoned') abandon.abort(failure(fate));
      if (fate === 'refused' && hasRetryIf) record({ kind: 'repeatable', ...call });
      throw failure(fate === 'lost' ? fate : 'refused');
    };
    const retryIf = hasRetryIf ? (error: unknown) => codeOf(error) === 'refused' : undefined;
    const hadInstance = open.list().length > 0;
    const error = await outcomeOf(plain.run(work, { retryIf, signal: abandon.signal }));
    record({ kind: 'dispatched', ...call, hadInstance, error });
  }
}

function failure(code: Fate): Error {
  return Object.assign(new Error(`the request was ${code}`), { code });
}
