import type { HeldTerm, LockWait, LockWarnings, Term } from '../leadership/index.ts';
import {
  checkDuration,
  checkName,
  DEFAULT_TTL_MS,
  isAborted,
  LockQueue,
  lockWarnings,
  MIN_TTL_MS,
  publicTerms,
  Tasks,
} from '../leadership/index.ts';
import type { Logger, LooseOptions } from '../../runtime/index.ts';
import {
  checkFields,
  GossipError,
  hostLogger,
  printable,
  quietLogger,
  silentLogger,
  sleep,
  StateError,
} from '../../runtime/index.ts';
import {
  emitProcessWarning,
  nodeClock,
  nodeHostname,
  nodeRandom,
  nodeWallClock,
} from '../../runtime/node/index.ts';
import type { CampaignParts, Candidacy } from './campaign.ts';
import { Campaign } from './campaign.ts';
import type { LeaseApi } from './leases.ts';
import { Leases, OLD_CLIENT } from './leases.ts';
import { Observer, Sightings } from './observer.ts';

/** Options of {@link kubernetes}. */
export interface KubernetesOptions {
  /** The namespace of the Leases, usually the pod's own. */
  readonly namespace: string;
  /**
   * Gets a warning for each request that fails and will be repeated.
   *
   * @defaultValue none; Node prints one warning if a request fails before any has succeeded, and the warnings of `withLock()`
   */
  readonly logger?: Logger;
}

/** Options of {@link Kubernetes.lead} and {@link Kubernetes.withLock}. */
export interface LeadOptions {
  /**
   * Name of the candidate, as `kubectl get lease` shows it.
   *
   * @defaultValue the host name, which is the pod's name
   */
  readonly as?: string;
  /**
   * Milliseconds after which an unresponsive leader loses its office; 2000 or more. The leader ends its term
   * after two thirds of this without a renewal.
   *
   * @defaultValue 15000
   */
  readonly ttlMs?: number;
  /**
   * Ends the campaign and its term when it aborts. `withLock()` keeps the term until its work has ended.
   *
   * @defaultValue none
   */
  readonly signal?: AbortSignal;
}

/** Options of {@link Kubernetes.withLock}. */
export interface LockOptions extends LeadOptions {
  /**
   * Milliseconds to wait for the lock, after which the call rejects with `ERR_TIMEOUT`. It never limits the work.
   * With 0, the call tries once. If the holder seems to have crashed, the call can take up to that holder's `ttlMs`
   * to make sure, and then gets the lock.
   *
   * @defaultValue no limit
   */
  readonly waitMs?: number | undefined;
}

/** Elects leaders with the Leases of one namespace. Campaigns outlast an API server that is down. */
export class Kubernetes implements AsyncDisposable {
  readonly #parts: CampaignParts;
  readonly #tasks = new Tasks();
  readonly #lockQueue: LockQueue;
  readonly #observers = new Map<string, Observer>();
  readonly #sightings: Sightings;
  /** The loops of `lead()` that have begun and not ended. */
  readonly #loops = new Set<{ readonly ended: Promise<void>; readonly ttlMs: number }>();

  /** @internal */
  constructor(parts: CampaignParts, warnings?: LockWarnings) {
    this.#parts = parts;
    this.#lockQueue = new LockQueue(this.#tasks, parts.clock, warnings);
    this.#sightings = new Sightings(parts.clock);
  }

  /**
   * Yields a term each time this process is elected. The term ends with the loop body or when it is lost.
   *
   * @param office - the name of the Lease, which is created if needed: lower-case letters, digits, `-` and `.`
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`; ConfigError; TransportError with `ERR_STORE_REFUSED`
   */
  lead(office: string, options: LeadOptions = {}): AsyncIterable<Term> {
    checkFields('lead', options, ['as', 'ttlMs', 'signal']);
    return publicTerms(this.#lead(office, options));
  }

  /**
   * Waits until this process is elected, runs `work`, and releases the office. The work runs at most once.
   *
   * @param name - an office, as for {@link Kubernetes.lead}
   * @param work - should stop when the signal that it gets aborts. `options.signal` aborts that too, but the lock is
   * kept until the work has ended, and the call then settles as the work does
   * @returns what `work` returns, if the term lasted until it ended
   * @throws StateError with `ERR_LOCK_LOST` if it did not, or `ERR_CLOSED` if the store closed before the work began;
   * TimeoutError with `ERR_TIMEOUT` if `options.waitMs` pass before it gets the lock;
   * the reason of `options.signal` if that aborts before the work begins; what `work` or {@link Kubernetes.lead} throws
   */
  async withLock<T>(
    name: string,
    work: (term: Term) => T | PromiseLike<T>,
    options: LockOptions = {},
  ): Promise<T> {
    return this.#lockQueue.withLock(name, work, options, (signal, onProblem, wait) =>
      this.#lead(name, { ...options, signal }, onProblem, wait),
    );
  }

  /**
   * Returns the last known leader of an office. Use it to route requests; only a {@link Term} gives authority.
   *
   * From the first call until the store closes, it reads the Lease every second.
   *
   * @returns undefined while the office is vacant, and until the API server has first answered
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`
   */
  leader(office: string): string | undefined {
    checkObjectName('office', office);
    this.#tasks.assertOpen();
    if (!this.#observers.has(office)) void this.#observe(office);
    return this.#observers.get(office)?.holder;
  }

  /**
   * Ends all terms and campaigns. Idempotent.
   *
   * @returns once each loop body has ended and its Lease is released, or else after `ttlMs`, when the Lease has expired
   */
  async close(): Promise<void> {
    this.#tasks.close();
    const waits = [...this.#loops].map(async ({ ended, ttlMs }) => {
      const over = new AbortController();
      void ended.then(() => over.abort());
      await sleep(this.#parts.clock, ttlMs, over.signal).catch(() => undefined);
    });
    await Promise.all(waits);
  }

  /** Closes the store, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #lead(
    office: string,
    options: LeadOptions,
    onFailure?: (error: unknown) => void,
    wait?: LockWait,
  ): AsyncIterable<HeldTerm> {
    checkObjectName('office', office);
    const { as = nodeHostname(), ttlMs = DEFAULT_TTL_MS } = options;
    checkName('as', as);
    checkDuration('ttlMs', ttlMs, MIN_TTL_MS);
    const onProblem = (error: unknown): void => {
      onFailure?.(error);
      this.#parts.onProblem(error);
    };
    const parts = { ...this.#parts, onProblem };
    return this.#tasks.iterate(options.signal, (signal) =>
      this.#campaign(parts, { office, as, ttlMs, wait }, signal),
    );
  }

  async *#campaign(
    parts: CampaignParts,
    candidacy: Candidacy,
    signal: AbortSignal,
  ): AsyncGenerator<HeldTerm, void, undefined> {
    const { promise: ended, resolve: end }: PromiseWithResolvers<void> = Promise.withResolvers();
    const loop = { ended, ttlMs: candidacy.ttlMs };
    this.#loops.add(loop);
    const { office, wait } = candidacy;
    const observer = wait?.isLimited === true ? this.#sightings.of(office) : undefined;
    try {
      yield* new Campaign(parts, candidacy, observer).terms(signal);
    } finally {
      this.#loops.delete(loop);
      end();
    }
  }

  async #observe(office: string): Promise<void> {
    const { clock, leases, onProblem } = this.#parts;
    const observer = new Observer(clock);
    this.#observers.set(office, observer);
    const { signal, end } = this.#tasks.begin(undefined);
    while (!signal.aborted) {
      try {
        observer.saw(await leases.read(office, { timeoutMs: READ_MS, signal }));
      } catch (error) {
        if (!isAborted(signal)) onProblem(error);
      }
      await sleep(clock, OBSERVE_EVERY_MS, signal).catch(() => undefined);
    }
    end();
  }
}

/**
 * Creates a store that elects leaders with Kubernetes Leases. It makes no request until it is used.
 *
 * @param api - `kubeConfig.makeApiClient(CoordinationV1Api)` of `@kubernetes/client-node` 1.0 or later
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 */
export function kubernetes(api: LeaseApi, loose: LooseOptions<KubernetesOptions>): Kubernetes {
  const options = loose as KubernetesOptions;
  const given = api as Partial<LeaseApi> | null | undefined;
  if (API_METHODS.some((method) => typeof given?.[method] !== 'function')) {
    const text = 'the first argument must be a CoordinationV1Api of @kubernetes/client-node';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'api' });
  }
  // Before version 1.0, the methods took the name, the namespace and more by position.
  if (api.readNamespacedLease.length > 2)
    throw new StateError('ERR_ARGUMENT_INVALID', OLD_CLIENT, { argument: 'api' });
  checkObjectName('namespace', (options as KubernetesOptions | undefined)?.namespace);
  checkFields('kubernetes', options, ['namespace', 'logger']);
  const clock = nodeClock();
  const logger = quietLogger(hostLogger(options.logger ?? silentLogger, emitProcessWarning), clock);
  const leases = new Leases(api, options.namespace, clock);
  let mayPrint = options.logger === undefined;
  const print = (text: string): void => {
    mayPrint = false;
    emitProcessWarning('WARN_USAGE', printable(text));
  };
  const parts: CampaignParts = {
    leases,
    clock,
    random: nodeRandom(),
    today: nodeWallClock,
    onProblem: (error) => {
      const code = error instanceof GossipError ? error.code : null;
      logger.warn({ code, error }, 'the Kubernetes API failed, trying again');
      // With a wrong address, a campaign would otherwise wait for ever without a word.
      if (!mayPrint || leases.hasAnswered || !(error instanceof GossipError)) return;
      const text = `${error.message}; nobody leads until the Kubernetes API answers: check its address, and that the pod mounts its service account's token`;
      print(text);
    },
  };
  return new Kubernetes(parts, lockWarnings(options.logger === undefined ? null : logger, print));
}

function checkObjectName(argument: string, value: unknown): void {
  checkName(argument, value);
  if (value.length <= 253 && value.split('.').every((part) => DNS_LABEL.test(part))) return;
  const text = `${argument} must be a Kubernetes name: up to 253 lower-case letters, digits, '-' and '.'`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument, value });
}

const API_METHODS = [
  'readNamespacedLease',
  'createNamespacedLease',
  'replaceNamespacedLease',
] as const;
const DNS_LABEL = /^[a-z\d]([a-z\d-]*[a-z\d])?$/;
const OBSERVE_EVERY_MS = 1_000;
const READ_MS = 5_000;
