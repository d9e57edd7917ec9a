import type { FollowedMember } from '../../../networkdb/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import { addAbortListener, inContext, removeAbortListener } from '../../../runtime/index.ts';
import type { Instance } from '../instances.ts';
import type { RegistryNode } from '../node.ts';
import type { Balancer, Showing, Target } from './balancer.ts';
import type { OpenTry } from './load.ts';

/** How a try has ended. */
export interface Outcome<Result> {
  readonly showing: Showing;
  /** Whether another instance may get the call after this failure. */
  readonly mayRepeat: boolean;
  /** Gives what the caller gets. It may reject, but must not throw. */
  take(): Result | Promise<Result>;
  /** Called instead of `take` if the caller gets another outcome. */
  discard?(): void;
  /** Calls a function if a success turns out to be a failure after the caller has got it. */
  onLateFailure?(listener: () => void): void;
}

/** What differs between `fetch()` and `run()`. */
export interface Work<Value, Result> {
  readonly signal: AbortSignal | undefined;
  /** Whether a failure is likely to be repeated elsewhere. */
  readonly isHarmless: boolean;
  /** Whether a second try may start while the first still runs. */
  readonly mayOverlap: boolean;
  readonly hedgeMs?: number | undefined;
  /** Makes one try, and never rejects. @param controller - is given if `mayOverlap`, and ends a try that has lost */
  send(value: Value, controller: AbortController | null): Promise<Outcome<Result>>;
}

interface Try extends OpenTry {
  readonly instance: Instance;
  readonly controller: AbortController | null;
  /** Set once its instance is off the list. It may only have withdrawn, and then still answers. */
  followed: FollowedMember | null;
}

const MAX_TRIES = 3;
/** A call that is stuck on a member that is down looks for another instance, and for budget, this often. */
const STUCK_MS = 500;

/** One call, from its first try to the outcome that the caller gets. */
export class Call<Value, Result> {
  readonly #balancer: Balancer;
  readonly #node: RegistryNode;
  readonly #targets: () => readonly Target<Value>[];
  readonly #work: Work<Value, Result>;
  readonly #resolve: (result: Result | Promise<Result>) => void;
  readonly #tried: string[] = [];
  /** Oldest first. */
  readonly #running: Try[] = [];
  /** The latest failure. The caller gets it if no other try does better. */
  #failure: Outcome<Result> | null = null;
  #hedgeTimer: Timer | null = null;
  #stuckTimer: Timer | null = null;
  #isPastHedgeMs = false;
  /** `#advance` in the caller's async context, for events that come from outside it. Null unless tries may overlap. */
  #hedge: (() => void) | null = null;

  constructor(
    { balancer, node }: { readonly balancer: Balancer; readonly node: RegistryNode },
    targets: () => readonly Target<Value>[],
    work: Work<Value, Result>,
    resolve: (result: Result | Promise<Result>) => void,
  ) {
    this.#balancer = balancer;
    this.#node = node;
    this.#targets = targets;
    this.#work = work;
    this.#resolve = resolve;
  }

  /** There must be a target, and the signal must not have aborted. */
  start(): void {
    const { hedgeMs, isHarmless, mayOverlap, signal } = this.#work;
    addAbortListener(signal, this.#aborted);
    if (mayOverlap) this.#hedge = inContext(() => this.#advance());
    if (mayOverlap && hedgeMs !== undefined) {
      this.#hedgeTimer = this.#balancer.clock.schedule(hedgeMs, () => {
        this.#isPastHedgeMs = true;
        this.#hedge?.();
      });
    }
    this.#send(this.#balancer.chooseFirst(this.#targets(), isHarmless));
  }

  #send({ instance, value }: Target<Value>): void {
    const attempt: Try = {
      instance,
      startedAt: this.#balancer.clock.now(),
      controller: this.#work.mayOverlap ? new AbortController() : null,
      followed: null,
      onUnlisted: () => this.#unlisted(attempt),
    };
    this.#tried.push(instance.member);
    this.#running.push(attempt);
    this.#balancer.begin(instance, attempt);
    void this.#work.send(value, attempt.controller).then((it) => this.#received(attempt, it));
  }

  /** The try goes on even if its member is down, because that may only be busy with this very call. */
  #unlisted(attempt: Try): void {
    if (this.#hedge === null || !this.#node.isOpen) return;
    attempt.followed ??= this.#node.follow(attempt.instance.member, () => this.#hedge?.());
    this.#hedge();
  }

  #received(attempt: Try, outcome: Outcome<Result>): void {
    const at = this.#running.indexOf(attempt);
    if (at < 0) return outcome.discard?.();
    this.#running.splice(at, 1);
    this.#endTry(attempt, outcome.showing);
    outcome.onLateFailure?.(this.#balancer.lateFailure(attempt.instance.member, attempt.startedAt));
    // A try that a later one has overtaken counts as failed. Otherwise a frozen instance would look idle.
    if (outcome.showing !== 'failure')
      return this.#end(outcome, (other) => other.startedAt < attempt.startedAt);
    this.#failure?.discard?.();
    this.#failure = outcome;
    this.#advance();
  }

  /** Keeps one try running on an instance that is not down, or two after `hedgeMs`. Gives up if that is impossible. */
  #advance(): void {
    const hopeful = this.#running.filter(({ followed }) => followed?.state !== 'down').length;
    if (hopeful >= (this.#isPastHedgeMs ? 2 : 1)) return;
    const next = this.#nextTarget();
    if (next !== null) return this.#send(next);
    if (hopeful > 0) return;
    if (this.#failure !== null) return this.#end(this.#failure, () => true);
    this.#stuckTimer?.cancel();
    if (this.#node.isOpen)
      this.#stuckTimer = this.#node.clock.schedule(STUCK_MS, () => this.#hedge?.());
  }

  #nextTarget(): Target<Value> | null {
    if (this.#tried.length === MAX_TRIES || this.#failure?.mayRepeat === false) return null;
    const others = this.#targets().filter(({ instance }) => !this.#tried.includes(instance.member));
    return this.#balancer.chooseRetry(others);
  }

  readonly #aborted = (): void => {
    const reason: unknown = this.#work.signal?.reason;
    const hasFailed = (attempt: Try): boolean =>
      isTimeout(reason) || this.#balancer.isLate(attempt);
    this.#end(thrown(reason, this.#running.some(hasFailed) ? 'failure' : 'nothing'), hasFailed);
  };

  #endTry(attempt: Try, showing: Showing): void {
    attempt.followed?.close();
    this.#balancer.end(attempt.instance, attempt, showing);
  }

  /** @param hasFailed - whether a try that is cut off counts against its instance */
  #end(outcome: Outcome<Result>, hasFailed: (attempt: Try) => boolean): void {
    this.#hedgeTimer?.cancel();
    this.#stuckTimer?.cancel();
    this.#hedge = null;
    if (this.#failure !== outcome) this.#failure?.discard?.();
    for (const attempt of this.#running.splice(0)) {
      this.#endTry(attempt, hasFailed(attempt) ? 'failure' : 'nothing');
      attempt.controller?.abort(this.#work.signal?.reason);
    }
    if (outcome.showing === 'failure') this.#balancer.counts.failures += 1;
    this.#resolve(outcome.take());
    // This comes last, so that a body which follows the signal can share its listener.
    removeAbortListener(this.#work.signal, this.#aborted);
  }
}

/** The outcome that throws an error to the caller. */
export function thrown(error: unknown, showing: Showing, mayRepeat = false): Outcome<never> {
  const rethrow = (): never => {
    throw error;
  };
  return { showing, mayRepeat, take: () => new Promise<never>(rethrow) };
}

/** Whether an error is that of `AbortSignal.timeout()`, or a timeout of ours. */
export function isTimeout(error: unknown): boolean {
  return (Object(error) as Partial<Error>).name === 'TimeoutError';
}
