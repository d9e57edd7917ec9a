import type { Address, Timer } from '../../runtime/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import { hasMemberOn } from './moved-seeds.ts';
import { findBetterHost } from './seed-routes.ts';
import type { SeedHost } from './seed-survey.ts';
import type { WarnContext } from '../warnings.ts';

type Context = Uses<'config' | 'endpoints' | 'local' | 'ports'> &
  WarnContext & {
    readonly seeds: { hosts(): SeedHost[] };
  };

/**
 * The delay between a change of the seeds and the checks. A member is probed about once a second, so if others can
 * reach this node, a probe has almost surely arrived by then and has made the checks unnecessary.
 */
const CHECK_AFTER_MS = 3_000;
const MAX_LISTENERS = 8;

/**
 * Warns of two mistakes that keep a node with seeds alone and cause no other error: the node advertises an address on
 * another network than its seeds, or a seed names a closed port, beside which `moved-seeds.ts` has ignored a listener.
 *
 * The checks run a moment after the seeds have changed. They end for good once another machine has probed this node,
 * because that shows that others have found it and can reach it. The checks change nothing, and warn of each cause only
 * once.
 */
export class SeedChecks {
  readonly #context: Context;
  /** By host, the first listener that was ignored there. Null once it has been judged. */
  readonly #listeners = new Map<string, { readonly seed: Address; readonly port: number } | null>();
  #timer: Timer | null = null;
  /**
   * This node's address and the seeds' hosts at the latest check of the routes, so that the same check is not repeated.
   */
  #checked = '';
  #hasNamedAddress = false;
  #isOver: boolean;

  constructor(context: Context) {
    this.#context = context;
    const { config, ports } = context;
    this.#isOver = config.bindPorts === null && ports.transport.sourceHost === undefined;
  }

  /** The seeds or their addresses may have changed. */
  seedsChanged(): void {
    if (this.#isOver) return;
    this.#timer ??= this.#context.ports.clock.schedule(CHECK_AFTER_MS, () => {
      this.#timer = null;
      const seeds = this.#context.seeds.hosts();
      this.#checkRoutes([...new Set(seeds.map(({ host }) => host))].sort());
      this.#checkListeners();
    });
  }

  ignoredListener(seed: Address, port: number): void {
    if (this.#listeners.has(seed.host) || this.#listeners.size >= MAX_LISTENERS) return;
    this.#listeners.set(seed.host, { seed, port });
    this.seedsChanged();
  }

  /**
   * Ends the checks when a probe arrives from another machine. A probe from this machine does not show that others can
   * reach it.
   */
  probedBy({ host }: Address): void {
    if (!this.#isOver && host !== this.#context.local.address.host) this.stop();
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  #checkListeners(): void {
    for (const [host, listener] of this.#listeners) {
      this.#listeners.set(host, null);
      if (listener !== null && !hasMemberOn(this.#context, host))
        this.#context.warn.seedMoved(listener.seed, listener.port);
    }
  }

  #checkRoutes(hosts: readonly string[]): void {
    const { config, local, ports, warn } = this.#context;
    const own = local.address.host;
    const subject = [own, ...hosts].join();
    if (this.#hasNamedAddress || subject === this.#checked) return;
    this.#checked = subject;
    findBetterHost(ports.transport, own, hosts, (route) => {
      if (this.#isOver) return;
      this.#hasNamedAddress = true;
      warn.seedsElsewhere(own, route, config);
    });
  }
}
