import type { Registry } from '../../../src/add-ons/registry/index.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { randomFraction, SeededRandom } from '../../../src/runtime/index.ts';
import type { Fleet } from './fleet.ts';
import { withFleet } from './fleet.ts';

/** The value of a backend. The first half are in zone `a`, and the first one runs version `v2`. */
export interface Backend {
  readonly at: number;
  readonly url: string;
  readonly zone: string;
  readonly version: string;
}

/** Who has answered a call, or -1 and status 0 if it has rejected. */
export interface Answer {
  readonly at: number;
  readonly status: number;
}

/** A fleet whose backends answer the global `fetch`, in virtual time. */
export interface Service extends Fleet {
  readonly stock: Registry<Backend>;
  /** The backends' own handles. */
  readonly handles: readonly Registry<Backend>[];
  /** The backends whose check fails. */
  readonly sick: Set<number>;
  /** The backend of each request. */
  readonly tries: number[];
  readonly random: () => number;
  /** Sets how the backends answer: with a status after some milliseconds. By default that is 200 after 10. */
  readonly serve: (handler: (at: number) => readonly [ms: number, status?: number]) => void;
  /** Starts calls at a steady rate, or with 0 one after the other. */
  readonly repeat: (
    count: number,
    everyMs: number,
    call: (n: number) => Promise<Response>,
  ) => Promise<Answer[]>;
  readonly timeout: (ms: number) => AbortSignal;
}

export function withService(
  size: number,
  scenario: (service: Service) => Promise<void>,
  gateways = 1,
  seed = 1,
): Promise<void> {
  return withFleet({ gateways, backends: size, seed }, async (fleet) => {
    const { world } = fleet;
    const sick = new Set<number>();
    const handles = fleet.backends.map(({ network }, at) => {
      const handle = registry(network, 'stock', json<Backend>());
      const zone = at < size / 2 ? 'a' : 'b';
      const value = { at, url: `http://b${at}.invalid`, zone, version: at === 0 ? 'v2' : 'v1' };
      handle.register(value, { check: () => !sick.has(at) });
      return handle;
    });
    const stock = registry(fleet.gateway.network, 'stock', json<Backend>());
    await world.sleep(1_000);

    const real = globalThis.fetch;
    const tries: number[] = [];
    const serve: Service['serve'] = (handler) => {
      globalThis.fetch = (url) => {
        const at = Number(/b(\d+)/.exec(url as string)![1]);
        const [ms, status = 200] = handler(at);
        tries.push(at);
        // A real response costs more than the call that is tested.
        return world.sleep(ms).then(() => ({ at, status, body: null }) as never);
      };
    };
    const repeat: Service['repeat'] = async (count, everyMs, call) => {
      const answers: Promise<Answer>[] = [];
      for (let n = 0; n < count; n += 1) {
        answers.push(call(n).catch(() => ({ at: -1, status: 0 })) as Promise<Answer>);
        await (everyMs === 0 ? answers[n] : world.sleep(everyMs));
      }
      return Promise.all(answers);
    };
    const timeout = (ms: number): AbortSignal => {
      const controller = new AbortController();
      void world.sleep(ms).then(() => controller.abort({ name: 'TimeoutError' }));
      return controller.signal;
    };
    const source = new SeededRandom(7);
    const random = (): number => randomFraction(source);
    serve(() => [10]);
    await scenario({
      ...fleet,
      stock,
      handles,
      sick,
      tries,
      random,
      serve,
      repeat,
      timeout,
    }).finally(() => (globalThis.fetch = real));
  });
}

/** The share of the items for which a condition holds, from 0 to 1. */
export function shareOf<T>(items: readonly T[], holds: (item: T, n: number) => boolean): number {
  return items.filter(holds).length / items.length;
}

/** The backends that have answered, in ascending order. */
export function answering(answers: readonly Answer[]): number[] {
  return [...new Set(answers.map(({ at }) => at))].sort();
}

/** Backends that each work off one queue, also for callers that have gone. @returns the time until an answer */
export function queues({ world }: Fleet): (at: number, workMs: number) => number {
  const freeAt: number[] = [];
  return (at, workMs) => (freeAt[at] = Math.max(freeAt[at] ?? 0, world.now) + workMs) - world.now;
}
