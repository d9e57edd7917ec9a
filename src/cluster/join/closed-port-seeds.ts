import type { Address } from '../../runtime/index.ts';
import type { PingContext, Uses } from '../../memberlist/index.ts';

/*
 * A closed port usually shows that no member runs on a host. But a sidecar proxy that is still starting, or a
 * network policy that has yet to learn this node's address, refuses connections too. Both occur on platforms that
 * list the replicas in DNS or a registry. If the host answers a ping, which no sidecar intercepts, a member runs there. Otherwise the
 * layer above doubts the closed ports for a limited time.
 */

type Context = Uses<'config'> & Pick<PingContext, 'pinger'>;

/** A host that has answered stops counting only after this many pings in a row are lost. */
const PING_TRIES = 4;

/** Pings the discovered hosts whose ports are closed. */
export class ClosedPortSeeds {
  readonly #context: Context;
  #answering = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Finds out which of those hosts run a member. @param seeds - all of them, each at its first port */
  ping(seeds: readonly Address[]): void {
    const { config, pinger } = this.#context;
    const retryMs = config.probe.timeoutMs;
    const times = { timeoutMs: PING_TRIES * retryMs, tries: PING_TRIES, retryMs };
    this.#answering = new Set(
      seeds.map(({ host }) => host).filter((it) => this.#answering.has(it)),
    );
    for (const { host, port } of seeds)
      pinger.check({ name: '', address: { host, port } }, times, (hasAnswered) => {
        if (hasAnswered) this.#answering.add(host);
        else this.#answering.delete(host);
      });
  }

  answersPings(host: string): boolean {
    return this.#answering.has(host);
  }
}
