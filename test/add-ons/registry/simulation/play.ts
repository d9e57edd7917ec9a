import { registry } from '../../../../src/add-ons/registry/index.ts';
import { json } from '../../../../src/index.ts';
import type { Backend, Service } from '../service-of.ts';
import { withService } from '../service-of.ts';
import type { Mix, Request } from './mix.ts';
import { BREAKS_AT_MS, FAULTS, RESET, SECONDS } from './mix.ts';

/* Plays a mix through the registry, and through plain round robin. */

const TIMEOUT_MS = 3_000;
/** An instance with a longer queue may lose routed calls. */
const LONG_QUEUE_MS = 150;

/** What has become of one ordinary request. */
export interface Result {
  readonly atMs: number;
  readonly isGood: boolean;
  readonly tookMs: number;
  /** Whether it has first gone to an instance outside its route, although none inside had a long queue lately. */
  readonly hasStrayed: boolean;
}

export interface Comparison {
  readonly ours: readonly Result[];
  readonly roundRobin: readonly Result[];
  /** The failures in `stats()` beyond the answers of 429 or 5xx. */
  readonly inventedFailures: number;
  /** How many tries have met the fault, whether or not a retry has hidden that. */
  readonly spoiled: { readonly ours: number; readonly roundRobin: number };
}

/** Each has one queue, and works it off also for clients that have left. */
class Instances {
  errors = 0;
  spoiled = 0;
  readonly #fault: Partial<Request>;
  readonly #freeAt: number[] = [];
  readonly #busyUntil: number[] = [];

  constructor({ fault }: Mix) {
    this.#fault = fault === null ? {} : FAULTS[fault];
  }

  wasBusy(at: number, nowMs: number): boolean {
    return nowMs < (this.#busyUntil[at] ?? 0);
  }

  serve(at: number, request: Request, nowMs: number): { status: number; afterMs: number } {
    const isBad = at === 0 && nowMs >= BREAKS_AT_MS && request.isAffected;
    if (isBad) this.spoiled += 1;
    const { status, waitMs, workMs } = isBad ? { ...request, ...this.#fault } : request;
    const doneAt = Math.max(nowMs, this.#freeAt[at] ?? 0) + workMs;
    this.#freeAt[at] = doneAt;
    if (doneAt - nowMs > LONG_QUEUE_MS) this.#busyUntil[at] = doneAt + 1_000;
    if (status === 429 || status >= 500) this.errors += 1;
    return { status, afterMs: 0.5 + doneAt - nowMs + waitMs };
  }
}

/** @param seed - that of the cluster, which decides where each caller begins its turns */
export async function compare(mix: Mix, seed = 1): Promise<Comparison> {
  let comparison: Comparison | undefined;
  await withService(
    mix.instances,
    async (service) => {
      const homesOf = homesIn(mix, service);
      const [ourInstances, theirs] = [new Instances(mix), new Instances(mix)];
      comparison = {
        ...(await playOurs(mix, ourInstances, service, homesOf)),
        roundRobin: playRoundRobin(mix, theirs, homesOf),
        spoiled: { ours: ourInstances.spoiled, roundRobin: theirs.spoiled },
      };
    },
    mix.callers,
    seed,
  );
  return comparison!;
}

type HomesOf = (request: Request) => readonly number[];

function homesIn({ instances, routing }: Mix, { backends, gateway }: Service): HomesOf {
  const names = backends.map(({ name }) => name);
  const all = names.map((_, at) => at);
  if (routing !== 'affinity') return () => (routing === 'none' ? all : all.slice(0, instances / 2));
  return ({ user }) => {
    const order = gateway.network.membersFor(`user ${user}`).map((name) => names.indexOf(name));
    return order.filter((at) => at >= 0).slice(0, 1);
  };
}

/** It needs no clock, because no choice depends on an answer. */
function playRoundRobin(mix: Mix, instances: Instances, homesOf: HomesOf): Result[] {
  const turns = Array.from({ length: mix.callers }, (_, at) => at);
  return mix.requests.flatMap((request) => {
    const { atMs, caller, isOrdinary } = request;
    const homes = homesOf(request);
    const at = homes[(turns[caller]! += 1) % homes.length]!;
    const { afterMs, status } = instances.serve(at, request, atMs);
    const isGood = status === 200 && afterMs < TIMEOUT_MS;
    return isOrdinary ? { atMs, isGood, tookMs: afterMs, hasStrayed: false } : [];
  });
}

async function playOurs(
  mix: Mix,
  instances: Instances,
  { gateways, world }: Service,
  homesOf: HomesOf,
): Promise<Pick<Comparison, 'ours' | 'inventedFailures'>> {
  const handles = gateways.map(({ network }) => registry(network, 'stock', json<Backend>()));
  const startedAt = world.now;
  const now = (): number => world.now - startedAt;
  const strays = new Map<Request, boolean>();
  const send = async (at: number, request: Request): Promise<Response> => {
    const homes = homesOf(request);
    const hasReason = homes.includes(at) || homes.some((it) => instances.wasBusy(it, now()));
    if (!strays.has(request)) strays.set(request, !hasReason);
    const { afterMs, status } = instances.serve(at, request, now());
    await (afterMs < Infinity ? world.sleep(afterMs) : new Promise(() => undefined));
    if (status === RESET) throw new TypeError('fetch failed');
    // A real response costs more than the call that is tested.
    if (!request.isStream) return { status, body: null } as never;
    return new Response(new ReadableStream(), { status });
  };
  globalThis.fetch = (url) => {
    const [, at, id] = /b(\d+)\.invalid\/(\d+)/.exec(url as string)!;
    return send(Number(at), mix.requests[Number(id)]!);
  };

  const call = (request: Request, id: number, signal: AbortSignal): Promise<Response> => {
    const handle = handles[request.caller]!;
    const options = {
      signal,
      prefer: mix.routing === 'prefer' ? ({ zone }: Backend) => zone === 'a' : undefined,
      affinity: mix.routing === 'affinity' ? `user ${request.user}` : undefined,
    };
    if (mix.api === 'fetch') return handle.fetch(`/${id}`, { ...options, method: request.method });
    return handle.run(async ({ at }) => {
      const response = await send(at, request);
      if (response.status !== 200) throw Object.assign(new Error('as axios does'), { response });
      return response;
    }, options);
  };
  const ours: Result[] = [];
  const make = async (request: Request, id: number): Promise<void> => {
    const { atMs, isOrdinary, leavesAfterMs } = request;
    const client = new AbortController();
    const reason = { name: isOrdinary && !mix.isPlainAbort ? 'TimeoutError' : 'AbortError' };
    let isOpen = true;
    if (isOrdinary || leavesAfterMs !== null)
      void world.sleep(leavesAfterMs ?? TIMEOUT_MS).then(() => isOpen && client.abort(reason));
    const response = await call(request, id, client.signal).catch(() => null);
    isOpen = false;
    void response?.body?.getReader().read();
    const [isGood, hasStrayed] = [response?.status === 200, strays.get(request) === true];
    if (isOrdinary) ours.push({ atMs, isGood, tookMs: now() - atMs, hasStrayed });
  };
  for (const [id, request] of mix.requests.entries()) {
    if (request.atMs > now()) await world.sleep(request.atMs - now());
    void make(request, id);
  }
  await world.sleep(1_000 * SECONDS + TIMEOUT_MS + 1 - now());
  const failures = handles.flatMap((it) => it.stats()).reduce((sum, it) => sum + it.failures, 0);
  return { ours, inventedFailures: Math.max(0, failures - instances.errors) };
}
