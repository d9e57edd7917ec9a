import type { Address, Timer } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import type { SharedKeys } from './shared-keys.ts';

interface KeyRequest {
  readonly to: Address;
  readonly waiting: ((isAnswered: boolean) => void)[];
  timer?: Timer;
}

/**
 * Requests the cluster's keys from peers, for a member that missed a rotation or joins with an old key.
 *
 * We do not know which of our keys the peer still accepts, so the request is sent under several. It is
 * retried until the peer answers or 1.6 s have passed.
 */
export class KeyRequests {
  readonly #context: MemberContext;
  readonly #keys: SharedKeys;
  /** By token. */
  readonly #open = new Map<number, KeyRequest>();
  #nextToken = FIRST_REQUEST_TOKEN;

  constructor(context: MemberContext, keys: SharedKeys) {
    this.#context = context;
    this.#keys = keys;
  }

  /** @param done - called with whether the peer sent its keys */
  ask(to: Address, done?: (isAnswered: boolean) => void): void {
    const waiting = done === undefined ? [] : [done];
    const open = [...this.#open.values()].find((request) => sameAddress(request.to, to));
    if (open !== undefined) open.waiting.push(...waiting);
    else if (this.#open.size >= MAX_OPEN || this.#keys.ring.length === 0) done?.(false);
    else this.#begin({ to, waiting });
  }

  /** Completes the request with this token. Unknown tokens are ignored. */
  end(token: number, isAnswered: boolean): void {
    const request = this.#open.get(token);
    this.#open.delete(token);
    request?.timer?.cancel();
    for (const done of request?.waiting ?? []) done(isAnswered);
  }

  /** Cancels all requests without calling their callbacks. */
  stop(): void {
    for (const { timer } of this.#open.values()) timer?.cancel();
    this.#open.clear();
  }

  #begin(request: KeyRequest): void {
    const token = this.#nextToken;
    this.#nextToken = token === MAX_TOKEN ? FIRST_REQUEST_TOKEN : token + 1;
    this.#open.set(token, request);
    this.#context.counters.add('keys.asked');
    const send = (attempts: number): void => {
      if (attempts === MAX_ATTEMPTS) return this.end(token, false);
      const { admitting, ring } = this.#keys;
      const distinct = new Map([...ring, ...admitting].map((key) => [key.fingerprint, key]));
      const candidates = [...distinct.values()].slice(0, MAX_CANDIDATES);
      for (const key of candidates) this.#keys.send(request.to, key, token, 'request');
      request.timer = this.#context.ports.clock.schedule(RETRY_MS, () => send(attempts + 1));
    };
    send(0);
  }
}

/** Key requests use tokens from this value up. Lower tokens belong to the rotation driver. */
export const FIRST_REQUEST_TOKEN: number = 2 ** 31;
const MAX_TOKEN = 2 ** 32 - 1;
/** Maximum concurrent requests. */
const MAX_OPEN = 64;
const MAX_ATTEMPTS = 8;
const RETRY_MS = 200;
const MAX_CANDIDATES = 4;
