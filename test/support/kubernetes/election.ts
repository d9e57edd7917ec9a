import type { CampaignParts } from '../../../src/coordination/kubernetes/campaign.ts';
import type { LeaseApi, Term } from '../../../src/coordination/kubernetes/index.ts';
import { Kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { Leases } from '../../../src/coordination/kubernetes/leases.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { passTime } from '../pass-time.ts';

interface Stored {
  metadata: Record<string, unknown>;
  spec: Record<string, unknown>;
}
/** What becomes of a request: an HTTP status, no answer, or no answer although it took effect. */
type Fault = number | 'lost' | 'answer lost' | null;

interface Client {
  fault: (verb: string) => Fault;
  /** The verb of each request. */
  readonly requests: string[];
  readonly problems: string[];
  readonly parts: CampaignParts;
  readonly store: Kubernetes;
}

interface Candidate extends Client {
  readonly terms: Term[];
  /** What ended its loop. */
  error: unknown;
  readonly stop: () => void;
  readonly leads: () => boolean;
}

/** One Lease with the API server's checks of versions, and its candidates. */
export class Election {
  readonly clock: VirtualClock = new VirtualClock();
  lease: Stored | null = null;
  #version = 100;

  put({ metadata, spec }: Stored): Stored {
    this.#version += 1;
    return (this.lease = { metadata: { ...metadata, resourceVersion: `${this.#version}` }, spec });
  }

  /** Makes a store that does not campaign yet. */
  connect(as: string, dateOffsetMs = 0): Client {
    const { clock } = this;
    const api = this.#api((verb): Fault => {
      client.requests.push(verb);
      return client.fault(verb);
    });
    const parts: CampaignParts = {
      leases: new Leases(api, 'shop', clock),
      clock,
      random: new SeededRandom(as.length),
      today: () => 1.8e12 + dateOffsetMs + clock.now(),
      onProblem: (error) => client.problems.push(String(error)),
    };
    const store = new Kubernetes(parts);
    const client: Client = { fault: () => null, requests: [], problems: [], parts, store };
    return client;
  }

  /** Starts a campaign for the office `jobs`, whose loop body lasts as long as its term. */
  stand(as: string, dateOffsetMs = 0): Candidate {
    const stop = new AbortController();
    const one: Candidate = Object.assign(this.connect(as, dateOffsetMs), {
      terms: [],
      error: null,
      stop: () => stop.abort(),
      leads: () => one.terms.some(({ signal }) => !signal.aborted),
    });
    void (async () => {
      for await (const term of one.store.lead('jobs', { as, signal: stop.signal })) {
        one.terms.push(term);
        await new Promise((ended) => term.signal.addEventListener('abort', ended));
      }
    })().catch((error: unknown) => (one.error = error));
    return one;
  }

  async pass(seconds: number): Promise<void> {
    await passTime(this.clock, seconds * 1_000);
  }

  #api(faultOf: (verb: string) => Fault): LeaseApi {
    const answer = async (verb: string, act: () => Stored | number): Promise<object> => {
      const fault = faultOf(verb);
      const result = fault === null || fault === 'answer lost' ? act() : fault;
      if (typeof fault === 'string') await new Promise(() => undefined);
      if (typeof result !== 'object') throw Object.assign(new Error('refused'), { code: result });
      return structuredClone(result);
    };
    const isCurrent = ({ metadata }: Stored): boolean =>
      metadata['resourceVersion'] === this.lease?.metadata['resourceVersion'];
    return {
      readNamespacedLease: () => answer('get', () => this.lease ?? 404),
      createNamespacedLease: ({ body }) =>
        answer('create', () => (this.lease ? 409 : this.put(body as Stored))),
      replaceNamespacedLease: ({ body }) =>
        answer('update', () =>
          isCurrent(body as Stored) ? this.put(body as Stored) : this.lease ? 409 : 404,
        ),
    };
  }
}

/** An API whose reads do this. A campaign does not get as far as a write. */
export function reading(readNamespacedLease: LeaseApi['readNamespacedLease']): LeaseApi {
  const unused = () => Promise.reject(new Error('unused'));
  return { readNamespacedLease, createNamespacedLease: unused, replaceNamespacedLease: unused };
}
