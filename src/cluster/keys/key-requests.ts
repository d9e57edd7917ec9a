import type { Address, Timer } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import type { Envelope, KeyTransport } from './key-transport.ts';
import type { KeyMessage } from '../key-state/key-message.ts';
import { requestSeals } from '../key-state/outgoing.ts';
import { asksKeysByStream } from '../../memberlist/index.ts';
import type { KeyStore } from './key-store.ts';
import { newToken } from './tokens.ts';

type Context = Uses<'config' | 'counters' | 'ports'>;

/** What a request has found out about a peer. */
export interface AskedPeer {
  readonly to: Address;
  /** The peer's latest answer; null if there was none. */
  answer: KeyMessage | null;
  /** Fingerprints of the keys under which it has answered. */
  readonly answeredUnder: Set<string>;
  /** The fingerprint of a key of ours that it calls revoked. */
  revoked?: string;
}

interface KeyRequest extends AskedPeer {
  readonly waiting: ((isShared: boolean) => void)[];
  timer?: Timer;
  /** Whether it waits only for a fetch, and so begins no other. */
  isOverdue?: boolean;
  /** For each stream that carries the request, the function that ends it. */
  readonly streams: (() => void)[];
}

/**
 * Requests the current key from peers, for a member that missed a rotation or joins with a former key.
 *
 * We do not know which of our keys the peer has, so we send one copy of the request encrypted with each. The request is
 * repeated until we share a current key with the peer or 1.6 s have passed.
 */
export class KeyRequests {
  /** Whether this is the command-line tool, and no member. It tries TCP sooner, because it often runs behind a port forward without UDP. */
  isCommand = false;
  readonly #context: Context;
  readonly #store: KeyStore;
  readonly #transport: KeyTransport;
  readonly #onFailed: (peer: AskedPeer) => void;
  /** The open requests, by token. */
  readonly #open = new Map<number, KeyRequest>();

  /** @param onFailed - called when a request runs out of time */
  constructor(
    context: Context,
    store: KeyStore,
    transport: KeyTransport,
    onFailed: (peer: AskedPeer) => void,
  ) {
    this.#context = context;
    this.#store = store;
    this.#transport = transport;
    this.#onFailed = onFailed;
  }

  /** @param done - called with whether we now share a current key with the peer */
  ask(to: Address, done?: (isShared: boolean) => void): void {
    const waiting = done === undefined ? [] : [done];
    const open = [...this.#open.values()].find((request) => sameAddress(request.to, to));
    if (open !== undefined) open.waiting.push(...waiting);
    else if (this.#open.size >= MAX_OPEN || this.#store.keys.ring.length === 0) done?.(false);
    else this.#begin({ to, waiting, streams: [], answer: null, answeredUnder: new Set() });
  }

  /** Whether the answer with this token is still worth fetching. */
  awaits(token: number): boolean {
    const request = this.#open.get(token);
    return request !== undefined && request.isOverdue !== true;
  }

  /** Notes an answer. @returns whether it belongs to a request that is open */
  answered(answer: KeyMessage, { key }: Envelope): boolean {
    const request = this.#open.get(answer.token);
    if (request === undefined) return false;
    request.answer = answer;
    request.answeredUnder.add(key.fingerprint);
    return true;
  }

  /** Completes the request with this token. */
  end(token: number, isShared: boolean): void {
    const request = this.#open.get(token);
    this.#open.delete(token);
    if (request !== undefined) cancel(request);
    for (const done of request?.waiting ?? []) done(isShared);
  }

  /** Cancels all requests without calling their callbacks. */
  stop(): void {
    for (const request of this.#open.values()) cancel(request);
    this.#open.clear();
  }

  #begin(request: KeyRequest): void {
    const token = newToken(this.#context.ports.entropy, this.#open);
    this.#open.set(token, request);
    this.#context.counters.add('keys.asked');
    const asMember = asksKeysByStream(this.#context.config) ? MEMBER_STREAM_ATTEMPTS : [];
    const streamAttempts = this.isCommand ? COMMAND_STREAM_ATTEMPTS : asMember;
    const send = (attempts: number): void => {
      // On a long path, the keys of an answer take longer than all attempts. The fetch has a limit of its own.
      if (attempts === MAX_ATTEMPTS && this.#transport.isFetching(token)) {
        request.isOverdue = true;
        request.timer = this.#context.ports.clock.schedule(RETRY_MS, () => send(attempts));
        return;
      }
      if (attempts === MAX_ATTEMPTS) {
        this.#onFailed(request);
        return this.end(token, false);
      }
      for (const key of requestSeals(this.#store.keys)) {
        this.#transport.send(request.to, { key }, 'ask', token);
        if (!streamAttempts.includes(attempts)) continue;
        const onRevoked = (): void => void (request.revoked = key.fingerprint);
        request.streams.push(this.#transport.stream(request.to, key, 'ask', token, onRevoked));
      }
      request.timer = this.#context.ports.clock.schedule(RETRY_MS, () => send(attempts + 1));
    };
    send(0);
  }
}

function cancel({ streams, timer }: KeyRequest): void {
  timer?.cancel();
  for (const end of streams) end();
}

/** Maximum concurrent requests. */
const MAX_OPEN = 64;
const MAX_ATTEMPTS = 8;
/**
 * The attempts, counted from 0, in which the command-line tool also sends its request over a stream. One such attempt
 * would usually be enough, but the peer may be switching keys at that moment.
 */
const COMMAND_STREAM_ATTEMPTS = [1, 4];
/** The attempt in which a member also uses a stream. One is enough, because a member repeats a failed request later. */
const MEMBER_STREAM_ATTEMPTS = [4];
const RETRY_MS = 200;
