import { Etcd } from '../../../src/coordination/etcd/etcd.ts';
import type { Call, Response, Rpc } from '../../../src/coordination/etcd/grpc/api.ts';
import type { SeedParts } from '../../../src/coordination/etcd/seeds.ts';
import { SeededRandom, sleep, TransportError } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { passTime } from '../pass-time.ts';
import { FakeEtcd } from '../../../testkit/peers/fake-etcd.ts';

export const AWAY: Error = new TransportError('ERR_STORE_UNREACHABLE', 'etcd is away');
export const REFUSED: Error = new TransportError('ERR_STORE_REFUSED', 'authentication failed');

/** A process has one compactor per cluster, so each fake is a cluster of its own. */
let lastClusterId = 1_000n;

/** A store with the prefix `db/` on a fake etcd, in virtual time and without nodes. Single requests can be made to fail. */
export class VirtualStore {
  readonly clock: VirtualClock = new VirtualClock();
  readonly fake: FakeEtcd = new FakeEtcd(this.clock, (lastClusterId += 1n));
  readonly parts: SeedParts;
  readonly store: Etcd;
  /** Every request, also those that fail. */
  readonly requests: Call[] = [];
  /** The failures that the store has reported, and will retry. */
  readonly problems: unknown[] = [];
  /** What becomes of a request: an error, no answer, or null for the fake's answer. */
  fault: (call: Call) => Error | 'silent' | null = () => null;
  /** The answers that the next watch gets instead of the fake's. It then stays open and silent. */
  nextWatch: readonly Partial<Response<'watch'>>[] | null = null;
  /** Runs when the fake has answered, before the store sees the answer. */
  onAnswer: (call: Call) => void = () => undefined;

  constructor() {
    const { clock } = this;
    this.parts = {
      rpc: this.#connect(),
      clock,
      random: new SeededRandom(1),
      prefix: 'db/',
      today: () => clock.now(),
      onProblem: (error) => this.problems.push(error),
    };
    this.store = new Etcd(this.parts);
  }

  async pass(seconds: number): Promise<void> {
    await passTime(this.clock, seconds * 1_000);
  }

  /** Lets a second pass, and returns the call, which should have settled by then. */
  async settle<T>(call: Promise<T>): Promise<T> {
    const late = this.pass(1).then(() => Promise.reject(new Error('the call has not settled')));
    await Promise.allSettled([late, Promise.race([call, late])]);
    return Promise.race([call, late]);
  }

  count(call: Call): number {
    return this.requests.filter((each) => each === call).length;
  }

  #connect(): Rpc {
    const direct = this.fake.connect();
    return {
      ...direct,
      call: async (call, request, signal) => {
        await this.#admit(call, signal);
        const answer = await direct.call(call, request, signal);
        this.onAnswer(call);
        return answer;
      },
      watch: (request, signal) => this.#watch(direct.watch(request, signal), signal),
    };
  }

  async *#watch(
    real: AsyncIterable<Response<'watch'>>,
    signal: AbortSignal,
  ): AsyncGenerator<Response<'watch'>, void, undefined> {
    await this.#admit('watch', signal);
    const answers = this.nextWatch;
    this.nextWatch = null;
    if (answers === null) yield* real;
    else {
      for (const answer of answers) yield { ...NO_NEWS, ...answer };
      await sleep(this.clock, DAY_MS, signal);
    }
  }

  async #admit(call: Call, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    this.requests.push(call);
    const fault = this.fault(call);
    if (fault === null) return;
    await sleep(this.clock, fault === 'silent' ? DAY_MS : 5, signal);
    throw fault === 'silent' ? AWAY : fault;
  }
}

const DAY_MS = 86_400_000;
const NO_NEWS = {
  header: null,
  created: false,
  canceled: false,
  compactRevision: 0n,
  cancelReason: '',
  events: [],
};
