import type { Address, MarkerSockets } from '../../runtime/index.ts';
import { isWildcard } from '../../memberlist/index.ts';
import type { Uses } from '../../memberlist/index.ts';

/** Stands for the host of a process that listens on all addresses. */
const ANY_HOST = '*';
/** The most networks that get a marker socket. There is a limit because each socket takes a file descriptor. */
const MAX_MARKERS = 64;

/** Returns a bound address as it appears in the names of marker sockets. */
export function bindingOf({ host, port }: Address): string {
  return `${isWildcard(host) ? ANY_HOST : host} ${port}`;
}

/** Returns the bound addresses that could accept a connection to an address: that address, and the wildcard. */
export function bindingsAt(address: Address): string[] {
  return [bindingOf(address), bindingOf({ ...address, host: ANY_HOST })];
}

/**
 * Holds a marker socket (`local-processes.ts`) for each network that this node is on or keeps. The other processes
 * on this host can read them even while this one is paused.
 *
 * These markers prove less than those of a service's names. Two projects with different keys may each have a network of
 * the same name. So a process that shares only a network with us is waited for until it answers or rejects us, and its
 * rejection only raises a warning.
 */
export class NetworkMarkerSockets {
  readonly #context: Uses<'config' | 'delegates' | 'ports'>;
  #binding: string | null = null;
  /** By network, the function that closes its marker socket. */
  readonly #held = new Map<string, () => void>();
  /** By port and network, whether the local process has the marker socket. Null while it is being read. */
  readonly #found = new Map<number, Map<string, boolean | null>>();
  #openReads = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(context: Uses<'config' | 'delegates' | 'ports'>) {
    this.#context = context;
  }

  /**
   * Notes the bound address, which is part of each marker's name. If the system has chosen the port, no other process
   * will look for this node there, so it creates no marker sockets.
   */
  start(bound: Address): void {
    const { bindPort, bindPorts } = this.#context.config;
    if (bindPorts !== null || bindPort !== 0) this.#binding = bindingOf(bound);
  }

  /** Whether this node has shown some network. */
  get isOnAny(): boolean {
    return this.#held.size > 0;
  }

  /** Like `isOn`, for any network that the process has been on with this node's label. */
  hasBeenOnAny(address: Address): boolean | null {
    return this.isOn(address, this.#anyNetwork);
  }

  enter(network: string): void {
    if (this.#held.size === 0 && network !== this.#anyNetwork) this.enter(this.#anyNetwork);
    if (this.#binding === null || this.#held.has(network) || this.#held.size > MAX_MARKERS) return;
    const release = this.#markerSockets?.hold(markerOf(this.#binding, network), () => undefined);
    if (release !== undefined) this.#held.set(network, release);
  }

  leave(network: string): void {
    this.#held.get(network)?.();
    this.#held.delete(network);
    for (const found of this.#found.values()) found.delete(network);
  }

  /**
   * Whether a local process is on a network. The first call starts to read its marker sockets. The result is null until
   * that read ends, which `ReadinessDelegate.onSeeds()` reports.
   */
  isOn(address: Address, network: string): boolean | null {
    const found = this.#found.getOrInsertComputed(address.port, () => new Map());
    const known = found.get(network);
    if (known !== undefined) return known;
    found.set(network, null);
    this.#openReads += 1;
    this.#isAnyHeld(
      bindingsAt(address).map((binding) => markerOf(binding, network)),
      (isHeld) => {
        if (found.has(network)) found.set(network, isHeld);
        this.#openReads -= 1;
        this.#context.delegates.readiness?.onSeeds();
        if (this.#openReads === 0) for (const done of this.#waiting.splice(0)) done();
      },
    );
    return null;
  }

  /** Whether a local process is known to be on any of this node's networks. */
  sharesAny({ port }: Address): boolean {
    return [...(this.#found.get(port)?.values() ?? [])].includes(true);
  }

  /**
   * Forgets what is known of a port. Call it when the port accepts a new connection, because another process may own it
   * now.
   */
  forget({ port }: Address): void {
    this.#found.delete(port);
  }

  /** See `ReadinessEvidence.afterMarkerReads`. */
  afterReads(done: () => void): boolean {
    if (this.#openReads > 0) this.#waiting.push(done);
    return this.#openReads > 0;
  }

  /** A name that stands for all networks under this node's label. No network's name ends with a zero byte. */
  get #anyNetwork(): string {
    return `${this.#context.config.label.join()}\0`;
  }

  get #markerSockets(): MarkerSockets | undefined {
    return this.#context.ports.transport.markerSockets;
  }

  #isAnyHeld([marker, ...rest]: readonly string[], done: (isHeld: boolean) => void): void {
    if (marker === undefined || this.#markerSockets === undefined) return done(false);
    this.#markerSockets.isHeld(marker, (isHeld) =>
      isHeld === true ? done(true) : this.#isAnyHeld(rest, done),
    );
  }
}

function markerOf(binding: string, network: string): string {
  return `network ${binding} ${network}`;
}
