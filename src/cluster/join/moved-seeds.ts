import type { Address, StreamConnection } from '../../runtime/index.ts';
import { isMember, portsOf } from '../../memberlist/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import type { SeedHost } from './seed-survey.ts';
import { isOwnHost } from './own-host.ts';

type Context = Uses<'config' | 'local' | 'ports' | 'table' | 'warn'>;

/** A process searches at most this many hosts in total. */
const MAX_HOSTS = 8;

/**
 * Warns if nothing listens at a seed's port, but something does at another port of `bindPorts` on that host. That
 * happens in a reload: the new process starts while the old one still holds the port, and so takes another.
 *
 * The node only opens a connection and closes it again. It does not join there, because the port may have been named to
 * keep two clusters apart, and it sends nothing that another cluster would warn about.
 */
export class MovedSeeds {
  readonly #context: Context;
  readonly #searched = new Set<string>();
  readonly #dials = new Set<StreamConnection>();

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Tries the other ports of a seed's host, if all the ports that the seeds name there are closed and no member is
   * known on that host. Each host is searched only once.
   */
  check(seeds: readonly SeedHost[]): void {
    const { config, table } = this.#context;
    if (config.bindPorts === null) return;
    const members = table.all().filter(isMember);
    const fine = new Set([
      ...seeds.filter(({ namesClosedPort }) => !namesClosedPort).map(({ host }) => host),
      ...members.map(({ address }) => address.host),
    ]);
    for (const { host, port } of seeds) {
      if (this.#searched.size >= MAX_HOSTS) return;
      if (fine.has(host) || this.#searched.has(host) || isOwnHost(this.#context, host)) continue;
      this.#searched.add(host);
      const ports = portsOf(config.bindPorts).filter((other) => other !== port);
      this.#search({ host, port }, ports);
    }
  }

  stop(): void {
    const dials = [...this.#dials];
    this.#dials.clear();
    for (const dial of dials) dial.destroy();
  }

  /** Tries the ports in turn, for as long as they are closed. A firewall that drops one would drop the rest too. */
  #search(seed: Address, [port, ...rest]: readonly number[]): void {
    if (port === undefined) return;
    const { ports, warn } = this.#context;
    const dial: StreamConnection = ports.transport.dial(
      { host: seed.host, port },
      {
        onOpen: () => {
          if (this.#dials.delete(dial)) warn.seedMoved(seed, port);
          dial.destroy();
        },
        onData: () => undefined,
        onClose: (error) => {
          if (this.#dials.delete(dial) && error?.fields['reason'] === 'refused')
            this.#search(seed, rest);
        },
      },
    );
    this.#dials.add(dial);
  }
}
