import type {
  Address,
  GossipError,
  InterfaceAddress,
  ListenOptions,
  StreamConnection,
  StreamHandlers,
  Transport,
  TransportHandlers,
} from '../../../src/runtime/index.ts';

/**
 * The transport of a machine whose address changes. Sockets bound to all addresses keep working in the
 * new network.
 */
export class MovingTransport implements Transport {
  readonly isSimulated: boolean = true;
  #now: Transport;
  #interfaces: readonly InterfaceAddress[] | null = null;
  #listening: readonly [ListenOptions, TransportHandlers] | null = null;

  constructor(first: Transport) {
    this.#now = first;
  }

  /** Disconnects the machine. It reports `interfaces` but is unreachable. */
  unplug(interfaces: readonly InterfaceAddress[]): void {
    this.#interfaces = interfaces;
    this.#now.close(() => undefined);
  }

  /** Connects the machine to another network. @param done - called once it listens there */
  plugIn(next: Transport, done: () => void): void {
    this.#interfaces = null;
    this.#now = next;
    if (this.#listening !== null) next.listen(...this.#listening, done);
  }

  listen(
    options: ListenOptions,
    handlers: TransportHandlers,
    done: (error: GossipError | null, bound: Address) => void,
  ): void {
    this.#listening = [options, handlers];
    this.#now.listen(options, handlers, done);
  }

  sendPacket(to: Address, bytes: Uint8Array, done?: (error: GossipError | null) => void): void {
    this.#now.sendPacket(to, bytes, done);
  }

  dial(to: Address, handlers: StreamHandlers): StreamConnection {
    return this.#now.dial(to, handlers);
  }

  interfaceAddresses(): readonly InterfaceAddress[] {
    return this.#interfaces ?? this.#now.interfaceAddresses();
  }

  close(done: () => void): void {
    this.#now.close(done);
  }
}
