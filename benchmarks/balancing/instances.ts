import type { Random } from '../../src/runtime/index.ts';
import { randomFraction } from '../../src/runtime/index.ts';
import type { World } from '../../src/simulator/index.ts';
import type { Behaviour } from './scenarios.ts';
import { workMs } from './traffic.ts';

const ROUND_TRIP_MS = 0.3;
/** A refusal takes this share of a request's work. */
const REFUSAL_COST = 0.1;
/** A blocked member gets this long between two requests, so that it reads its packets as a real one does. */
const BREATH_MS = 5;

interface Answer {
  readonly status: number;
  /** From the request's arrival to the headers. */
  readonly afterMs: number;
  readonly bodyMs: number;
}

/** A model of one instance's HTTP server, in virtual time. */
export class ModelInstance {
  /** Blocks the event loop of the instance's member, if it has one. */
  blockMember: (ms: number) => void = () => undefined;
  readonly #world: World;
  readonly #random: Random;
  #busyUntil = 0;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
  }

  /** Behaves as the global `fetch` does: it resolves at the headers, and rejects when the signal aborts before them. */
  fetch(behaviour: Behaviour, signal: AbortSignal | null | undefined): Promise<Response> {
    const { status, afterMs, bodyMs } = this.#work(behaviour);
    const headers = status === 200 ? {} : { 'retry-after': '1' };
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(signal?.reason as Error);
      signal?.addEventListener('abort', abort);
      void this.#world.sleep(afterMs + (behaviour.roundTripMs ?? ROUND_TRIP_MS)).then(() => {
        signal?.removeEventListener('abort', abort);
        resolve(new Response(bodyMs > 0 ? this.#body(bodyMs) : null, { status, headers }));
      });
    });
  }

  #work(behaviour: Behaviour): Answer {
    const { queuedMs = 0, waitMs = 0, bodyMs = 0, errorShare = 0, sheds, stalls } = behaviour;
    const { now } = this.#world;
    const backlogMs = Math.max(0, this.#busyUntil - now);
    if (sheds !== undefined && backlogMs > sheds.aboveMs) {
      this.#busyUntil += REFUSAL_COST * queuedMs;
      return { status: sheds.status, afterMs: 0, bodyMs: 0 };
    }
    if (this.#happens(errorShare))
      return { status: behaviour.errorStatus ?? 500, afterMs: 0, bodyMs: 0 };

    const ownMs = workMs(this.#random, queuedMs);
    this.#busyUntil = now + backlogMs + ownMs;
    if (behaviour.blocksMember === true)
      void this.#world.sleep(backlogMs).then(() => this.blockMember(ownMs - BREATH_MS));
    const isStalled = stalls !== undefined && this.#happens(stalls.share);
    return {
      status: 200,
      afterMs: backlogMs + ownMs + workMs(this.#random, isStalled ? stalls.waitMs : waitMs),
      bodyMs: workMs(this.#random, bodyMs),
    };
  }

  #happens(share: number): boolean {
    return randomFraction(this.#random) < share;
  }

  #body(ms: number): ReadableStream<Uint8Array> {
    let isCancelled = false;
    return new ReadableStream({
      start: (controller) => {
        void this.#world.sleep(ms).then(() => {
          if (!isCancelled) controller.close();
        });
      },
      cancel: () => void (isCancelled = true),
    });
  }
}
