import type { Address, Timer } from '../../runtime/index.ts';
import { ConfigError, formatAddress } from '../../runtime/index.ts';
import { portsOf, withoutMembers, workersHost } from '../../memberlist/index.ts';
import type { PingContext, PushPull, Uses } from '../../memberlist/index.ts';
import type { JoinContext } from './join.ts';
import { Joiner } from './join.ts';

/*
 * Finds the other workers on this host, if the option `bindPorts` is set. Each worker binds its port before it looks at
 * the others, so of any two that start together, at least one finds the other.
 *
 * A frozen worker must not keep the node from explaining its wait, so it delays the start by two seconds at most. Its
 * contact goes on, and keeps the node from starting a network (`bootstrap-blockers.ts`).
 */

type Context = JoinContext & PingContext & { readonly pushPull: PushPull };

/** The ports of the range on this host at which no member is known. Empty without a range. */
export function emptyLocalPorts({
  config,
  local,
  table,
}: Uses<'config' | 'local' | 'table'>): Address[] {
  if (config.bindPorts === null) return [];
  const { host } = local.address;
  const free = withoutMembers(
    table,
    portsOf(config.bindPorts).map((port) => ({ host, port })),
  );
  return free.map(({ port }) => ({ host: workersHost(config), port }));
}

/**
 * The empty ports that the periodic search dials. It skips a port that was closed at the latest dial, and that the system
 * does not list as bound. Reading that list costs less than one refused dial.
 *
 * The list alone never counts as proof, because a sandbox may show only its own sockets. A worker that the list hides
 * finds this one when it starts.
 */
export function localPortsToDial(context: JoinContext): Address[] {
  const { ports, seeds } = context;
  const empty = emptyLocalPorts(context);
  if (!empty.some((it) => seeds.wasClosed(it))) return empty;
  const bound = ports.transport.boundPorts?.() ?? null;
  return bound === null ? empty : empty.filter((it) => bound.has(it.port) || !seeds.wasClosed(it));
}

/** Searches this host's range of ports once, when the node starts. */
export class SameHost {
  readonly #context: Context;
  #joiner: Joiner | null = null;
  #timeout: Timer | null = null;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Joins the other workers on this host. It is no error if nothing listens at a port.
   *
   * @param done - gets an error if a worker has this node's name; nothing is joined then
   */
  join(done: (error: ConfigError | null) => void): void {
    const { local } = this.#context;
    this.#scan((taken, nameHolder) => {
      if (nameHolder === null) return this.#contact(taken, () => done(null));
      const rule = `different in each worker, but the one at ${formatAddress(nameHolder)} has the same: leave it out, or add the process id`;
      done(new ConfigError([{ path: 'nodeName', value: local.name, rule }]));
    });
  }

  stop(): void {
    this.#joiner?.abandon();
    this.#timeout?.cancel();
  }

  /** Finds the ports that are taken, and the worker with this node's name if there is one. */
  #scan(done: (taken: readonly Address[], nameHolder: Address | null) => void): void {
    const { config, local, pinger, seeds } = this.#context;
    const ports = emptyLocalPorts(this.#context);
    if (ports.length === 0) return done([], null);
    const open = new Map<Address, () => void>();
    const taken: Address[] = [];
    let nameHolder: Address | null = null;
    const end = this.#withinASecond(() => {
      for (const cancel of open.values()) cancel();
      done([...taken, ...open.keys()], nameHolder);
    });
    let left = ports.length;
    for (const address of ports) {
      // The ping carries our own name. Only a node with that name answers it, so an answer shows that the name is
      // taken.
      const peer = { name: local.name, address };
      const cancel = pinger.streamPing(peer, 2 * config.probe.timeoutMs, (outcome, error) => {
        const isEmpty = outcome === 'refused' || error?.fields['isConnected'] === false;
        if (outcome === 'answered') nameHolder = address;
        else if (isEmpty) seeds.contacted(address, error);
        else taken.push(address);
        open.delete(address);
        left -= 1;
        if (left === 0) end();
      });
      open.set(address, cancel);
    }
  }

  #contact(taken: readonly Address[], done: () => void): void {
    this.#joiner = new Joiner(this.#context, taken, {
      exchange: (to, answered) => this.#context.pushPull.exchange(to, true, answered),
      done: this.#withinASecond(done),
    });
    this.#joiner.run();
  }

  /**
   * Calls `done` after a second, not counting this process's own stalls.
   *
   * @returns the function that calls it earlier. Either way, it is called only once
   */
  #withinASecond(done: () => void): () => void {
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      this.#timeout?.cancel();
      done();
    };
    this.#timeout = this.#context.listening.schedule(1_000, end);
    return end;
  }
}
