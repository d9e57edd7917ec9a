import type { Term } from '../leadership/index.ts';
import {
  checkDuration,
  checkName,
  DEFAULT_TTL_MS,
  isAborted,
  MIN_TTL_MS,
  Tasks,
} from '../leadership/index.ts';
import type { Logger } from '../runtime/index.ts';
import {
  checkFields,
  GossipError,
  hostLogger,
  quietLogger,
  silentLogger,
  sleep,
  StateError,
} from '../runtime/index.ts';
import {
  emitProcessWarning,
  nodeClock,
  nodeHostname,
  nodeRandom,
  nodeWallClock,
} from '../runtime/node/index.ts';
import type { CampaignParts } from './campaign.ts';
import { Campaign } from './campaign.ts';
import type { LeaseApi } from './leases.ts';
import { Leases } from './leases.ts';
import { Observer } from './observer.ts';

/** Options of {@link kubernetes}. */
export interface KubernetesOptions {
  /** The namespace of the Leases, usually the pod's own. */
  readonly namespace: string;
  /**
   * Gets a warning for each request that fails and will be repeated.
   *
   * @defaultValue silent
   */
  readonly logger?: Logger;
}

/** Options of {@link Kubernetes.lead}. */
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
   * Ends the campaign and its term when it aborts.
   *
   * @defaultValue none
   */
  readonly signal?: AbortSignal;
}

/** Elects leaders with the Leases of one namespace. Campaigns outlast an API server that is down. */
export class Kubernetes implements AsyncDisposable {
  readonly #parts: CampaignParts;
  readonly #tasks = new Tasks();
  readonly #observers = new Map<string, Observer>();

  /** @internal */
  constructor(parts: CampaignParts) {
    this.#parts = parts;
  }

  /**
   * Yields a term each time this process is elected. The term ends with the loop body or when it is lost.
   *
   * @param office - the name of the Lease, which is created if needed: lower-case letters, digits, `-` and `.`
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`; ConfigError; TransportError with `ERR_STORE_REFUSED`
   */
  lead(office: string, options: LeadOptions = {}): AsyncIterable<Term> {
    checkFields('lead', options, ['as', 'ttlMs', 'signal']);
    checkObjectName('office', office);
    const { as = nodeHostname(), ttlMs = DEFAULT_TTL_MS } = options;
    checkName('as', as);
    checkDuration('ttlMs', ttlMs, MIN_TTL_MS);
    return this.#tasks.iterate(options.signal, (signal) =>
      new Campaign(this.#parts, { office, as, ttlMs }).terms(signal),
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

  /** Ends all terms and campaigns. Each Lease is released when its loop body has ended. Idempotent. */
  close(): void {
    this.#tasks.close();
  }

  /** Closes the store, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    await Promise.resolve();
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
export function kubernetes(api: LeaseApi, options: KubernetesOptions): Kubernetes {
  const given = api as Partial<LeaseApi> | null | undefined;
  if (API_METHODS.some((method) => typeof given?.[method] !== 'function')) {
    const text = 'the first argument must be a CoordinationV1Api of @kubernetes/client-node';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'api' });
  }
  checkObjectName('namespace', (options as KubernetesOptions | undefined)?.namespace);
  checkFields('kubernetes', options, ['namespace', 'logger']);
  const clock = nodeClock();
  const logger = quietLogger(hostLogger(options.logger ?? silentLogger, emitProcessWarning), clock);
  return new Kubernetes({
    leases: new Leases(api, options.namespace, clock),
    clock,
    random: nodeRandom(),
    today: nodeWallClock,
    onProblem: (error) => {
      const code = error instanceof GossipError ? error.code : null;
      logger.warn({ code, error }, 'the Kubernetes API failed, trying again');
    },
  });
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
