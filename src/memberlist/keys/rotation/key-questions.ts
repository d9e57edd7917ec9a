import type { RingKey } from '../../../codec/index.ts';
import type { Address, Timer } from '../../../runtime/index.ts';
import { formatAddress } from '../../../runtime/index.ts';
import type { MemberContext } from '../../member-context.ts';
import type { SharedKeys } from './shared-keys.ts';

/** Called with whether the peer sent its keys. */
export type KeyAnswer = (isAnswered: boolean) => void;

interface Question {
  readonly to: Address;
  readonly token: number;
  readonly waiting: Set<KeyAnswer>;
  attempts: number;
  timer: Timer | null;
}

/**
 * Requests the cluster's keys from peers, for a member that missed a rotation or joins with an old key.
 *
 * We do not know which of our keys the peer still accepts, so the request is sent under several. It is
 * retried until the peer answers or 1.6 s have passed.
 */
export class KeyQuestions {
  readonly #context: MemberContext;
  readonly #keys: SharedKeys;
  readonly #open = new Map<string, Question>();
  #nextToken = FIRST_QUESTION;

  constructor(context: MemberContext, keys: SharedKeys) {
    this.#context = context;
    this.#keys = keys;
  }

  /** @returns a function that cancels the request without calling `done` */
  ask(to: Address, done: KeyAnswer): () => void {
    const where = formatAddress(to);
    const open = this.#open.get(where);
    if (open === undefined && (this.#open.size >= MAX_OPEN || this.#keys.ring.length === 0)) {
      done(false);
      return () => undefined;
    }
    const question = open ?? this.#begin(to, where);
    question.waiting.add(done);
    return () => question.waiting.delete(done);
  }

  /** Completes the request with this token. Unknown tokens are ignored. */
  answered(token: number): void {
    for (const question of this.#open.values()) {
      if (question.token === token) return this.#end(question, true);
    }
  }

  /** Cancels all requests without calling their callbacks. */
  stop(): void {
    for (const { timer } of this.#open.values()) timer?.cancel();
    this.#open.clear();
  }

  #begin(to: Address, where: string): Question {
    const token = this.#nextToken;
    this.#nextToken = token === MAX_TOKEN ? FIRST_QUESTION : token + 1;
    const question: Question = { to, token, waiting: new Set(), attempts: 0, timer: null };
    this.#open.set(where, question);
    this.#context.counters.add('keys.asked');
    this.#send(question);
    return question;
  }

  #send(question: Question): void {
    if (question.attempts === MAX_ATTEMPTS) return this.#end(question, false);
    question.attempts += 1;
    const { clock, transport } = this.#context.ports;
    for (const key of this.#candidates()) {
      const { to, token } = question;
      transport.sendPacket(to, this.#keys.seal(key, { token, wantsAnswer: true }));
    }
    question.timer = clock.schedule(RETRY_MS, () => {
      this.#send(question);
    });
  }

  /** Returns the distinct keys to try: keyring keys first, then admission keys. */
  #candidates(): readonly RingKey[] {
    const all = [...this.#keys.ring, ...this.#keys.admitting];
    const byName = new Map(all.map((key) => [key.fingerprint, key]));
    return [...byName.values()].slice(0, MAX_CANDIDATES);
  }

  #end(question: Question, isAnswered: boolean): void {
    question.timer?.cancel();
    this.#open.delete(formatAddress(question.to));
    for (const done of question.waiting) done(isAnswered);
  }
}

/** Key requests use tokens from this value up. Lower tokens belong to the rotation driver. */
export const FIRST_QUESTION: number = 2 ** 31;
const MAX_TOKEN = 2 ** 32 - 1;
/** Maximum concurrent requests. */
const MAX_OPEN = 64;
const MAX_ATTEMPTS = 8;
const RETRY_MS = 200;
const MAX_CANDIDATES = 4;
