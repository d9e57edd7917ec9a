import type { Address, MarkerSockets } from '../../runtime/index.ts';
import { formatAddress, isLocalScope } from '../../runtime/index.ts';
import { portsOf, workersHost } from '../../memberlist/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import type { NetworkMarkerSockets } from './network-marker-sockets.ts';
import { bindingOf, bindingsAt } from './network-marker-sockets.ts';

/*
 * Finds out which service each other process on this host's range of ports belongs to, even if that process is paused
 * or has another key.
 *
 * A marker socket is a local socket that carries no data: its name states a fact about the process at a port, and other
 * processes test whether it exists. Each caller of `joinCluster()` holds one marker for its port together with each of
 * its service names, and one for the port alone. The marker for the port alone distinguishes another service from an
 * unidentified process: an earlier release, a node from `create()`, or an unrelated program. Marker sockets decide only
 * which processes a start waits for. Every local process is still contacted, and keys and labels decide which ones are
 * members.
 *
 * Some replicas count as unidentified too: another user's process on macOS, and on Linux a process under Bun for one
 * under Node.js, and the reverse. A process that has only entered our network with `joinNetwork()` is a stranger, so it
 * only raises a warning if it rejects our key.
 */

type Context = Uses<'config' | 'delegates' | 'endpoints' | 'local' | 'ports'> & {
  readonly networkMarkers: NetworkMarkerSockets;
  readonly seeds: {
    readonly hasAny: boolean;
    mayHideWorker(address: Address): boolean;
    hasOutdatedAnswer(address: Address): boolean;
  };
};

/**
 * A `replica` belongs to our service, and a `stranger` to another one. A start waits for a `replica` and for an
 * `unknown` process, but not for a `stranger`.
 */
export type ProcessKind = 'replica' | 'unknown' | 'stranger';

/** What the marker sockets of a port show. */
interface Identity {
  readonly hasPortMarker: boolean;
  /** Those of this process's names that the local process has too. */
  readonly names: readonly string[];
}

export class LocalProcesses {
  readonly #context: Context;
  readonly #names = new Set<string>();
  /** For each port that has accepted a connection, what its marker sockets showed then. Null if that is not known. */
  readonly #identities = new Map<number, Identity | null>();
  /** Null for a node from `create()`, and where the system has no marker sockets. */
  #markerSockets: MarkerSockets | null = null;
  #isCommand = false;
  #binding = '';
  #releasePort: (() => void) | null = null;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Whether a start may skip the processes of other services. Otherwise every process in the range counts like a seed.
   */
  get skipsStrangers(): boolean {
    const { delegates, seeds } = this.#context;
    return this.#markerSockets !== null && delegates.service?.hasSeeds === false && !seeds.hasAny;
  }

  /**
   * The local processes from which a node without seeds needs an answer of their own before it becomes ready, even if
   * gossip has already made them members. It leaves out the processes of other services that share no network with us.
   */
  get awaited(): Address[] {
    const { networkMarkers } = this.#context;
    const isAwaited = (it: Address): boolean =>
      this.kindOf(it) !== 'stranger' || networkMarkers.sharesAny(it);
    return this.skipsStrangers ? this.addresses.filter(isAwaited) : [];
  }

  /**
   * Whether a process may run in this host's range of ports that has never answered. Whatever its service, it may be a
   * replica of the member that asks. One that has answered and failed since is in the reports of failed members.
   * A node that only serves as a seed reports only a process with its label that has been on a network, or any program
   * beside it would stop every first start.
   */
  get hasSilentReplica(): boolean {
    const { config, delegates, endpoints, local, networkMarkers, seeds } = this.#context;
    const isOnlySeed = delegates.service === undefined && !networkMarkers.isOnAny;
    const isSilent = (port: number): boolean => {
      const address = { host: workersHost(config), port };
      if (!seeds.mayHideWorker(address) || seeds.hasOutdatedAnswer(address)) return false;
      if (port === local.address.port || endpoints.find({ ...local.address, port })) return false;
      return !isOnlySeed || networkMarkers.hasBeenOnAny(address) !== false;
    };
    return config.bindPorts !== null && portsOf(config.bindPorts).some(isSilent);
  }

  /** The local processes that have accepted a connection. */
  get addresses(): Address[] {
    const host = workersHost(this.#context.config);
    return [...this.#identities.keys()].map((port) => ({ host, port }));
  }

  /** Creates this process's marker sockets. Call it as soon as the port is bound. */
  start(bound: Address): void {
    const { delegates, ports } = this.#context;
    const { markerSockets } = ports.transport;
    if (delegates.service === undefined || markerSockets === undefined) return;
    this.#markerSockets = markerSockets;
    this.#binding = bindingOf(bound);
    // The marker of the name is created before that of the port. A process with only the port's marker would look like
    // another service to its replicas.
    this.addName(delegates.service.name);
    this.#releasePort = markerSockets.hold(this.#binding, () => this.#doWithoutMarkers());
    // A sandbox may let us create a marker socket and still hide it, so check that it is visible.
    markerSockets.isHeld(this.#binding, (isHeld) => isHeld === true || this.#doWithoutMarkers());
  }

  /**
   * Starts in the mode of the command line, which reads the marker sockets of all services on this host, and holds
   * none.
   */
  startAsCommand(): void {
    this.#isCommand = true;
    this.#markerSockets = this.#context.ports.transport.markerSockets ?? null;
  }

  /** Adds a service name. A node can have several, because the calls of `joinCluster()` in a process share one node. */
  addName(name: string): void {
    if (this.#markerSockets === null || this.#names.has(name)) return;
    this.#names.add(name);
    this.#markerSockets.hold(`${this.#binding} ${name}`, () => this.#doWithoutMarkers());
    for (const address of this.addresses) {
      this.#identities.set(address.port, null);
      this.identify(address, () => undefined);
    }
  }

  hasName(name: string): boolean {
    return this.#names.has(name);
  }

  /**
   * Whether an address may belong to another process on this host, whose marker sockets `identify()` should read before
   * we send it a request.
   */
  isLocalProcess(address: Address): boolean {
    const { config, endpoints } = this.#context;
    if (this.#markerSockets === null) return false;
    if (this.#isCommand) return this.#isThisHost(address.host);
    if (config.bindPorts === null) return false;
    const { from, to } = config.bindPorts;
    if (address.host !== workersHost(config) || address.port < from || address.port > to)
      return false;
    return endpoints.find(address) === undefined;
  }

  /**
   * Whether a connection from `host` may come from a local process that has read our marker sockets. Only such a
   * process may begin its stream with the prefix that says that it belongs to another service.
   */
  mayBeLocalProcess(host: string): boolean {
    return this.#context.delegates.service !== undefined && this.#isThisHost(host);
  }

  #isThisHost(host: string): boolean {
    const { ports } = this.#context;
    return (
      isLocalScope(host) || ports.transport.interfaceAddresses().some((it) => it.host === host)
    );
  }

  /** Reads the marker sockets of a port that has just accepted a connection. */
  identify({ host, port }: Address, done: (isOtherService: boolean) => void): void {
    const bindings = bindingsAt({ host, port });
    const names = [...this.#names];
    // Read the marker sockets in the reverse of the order in which they are taken, so that a replica that is just
    // starting never looks like another service.
    this.#whichAreHeld([bindings], (ofPort) => {
      const ofEachName = names.map((name) => bindings.map((binding) => `${binding} ${name}`));
      this.#whichAreHeld(ofEachName, (ofNames) => {
        if (names.length < this.#names.size) return this.identify({ host, port }, done);
        const isKnown = ![...ofPort, ...ofNames].includes(null);
        const shared = names.filter((_, at) => ofNames[at] === true);
        const hasPortMarker = ofPort[0] === true;
        this.#identities.set(port, isKnown ? { hasPortMarker, names: shared } : null);
        this.#context.networkMarkers.forget({ host, port });
        this.#context.delegates.readiness?.onSeeds();
        done(isKnown && hasPortMarker && shared.length === 0);
      });
    });
  }

  /**
   * Says whether the process at an address belongs to our service.
   *
   * @param name - if this is one of our service names, only a process with that name is a replica. Otherwise any
   * process that shares one of our names is a replica.
   */
  kindOf({ host, port }: Address, name = ''): ProcessKind {
    const { config, delegates } = this.#context;
    const isKnown = this.skipsStrangers && host === workersHost(config);
    const identity = isKnown ? (this.#identities.get(port) ?? null) : null;
    if (identity === null) return 'unknown';
    const { hasPortMarker, names } = identity;
    if (this.#names.has(name) ? names.includes(name) : names.length > 0) return 'replica';
    return hasPortMarker || delegates.service?.awaitsAnonymous !== true ? 'stranger' : 'unknown';
  }

  /** Whether the target of a failed join is the address of another service's process. */
  isStranger(target: string): boolean {
    const address = this.addresses.find((it) => formatAddress(it) === target);
    return address !== undefined && this.kindOf(address) === 'stranger';
  }

  /** For each group of marker sockets, whether any is held. Null if the system does not tell. */
  #whichAreHeld(
    groups: readonly (readonly string[])[],
    done: (answers: readonly (boolean | null)[]) => void,
  ): void {
    const markerSockets = this.#markerSockets;
    if (markerSockets === null || groups.length === 0) return done(groups.map(() => null));
    const answers = groups.map((): boolean | null => false);
    let open = groups.flat().length;
    for (const [at, group] of groups.entries()) {
      for (const marker of group) {
        markerSockets.isHeld(marker, (isHeld) => {
          if (answers[at] !== true && isHeld !== false) answers[at] = isHeld;
          open -= 1;
          if (open === 0) done(answers);
        });
      }
    }
  }

  /**
   * Stops using marker sockets after one of ours has failed. It closes the marker of the port too, because with that
   * marker and without the marker of a name, this process would look like another service to its own replicas.
   */
  #doWithoutMarkers(): void {
    if (this.#markerSockets === null) return;
    this.#markerSockets = null;
    this.#releasePort?.();
    this.#context.ports.logger.debug({}, 'local sockets are not available to tell replicas apart');
  }
}
