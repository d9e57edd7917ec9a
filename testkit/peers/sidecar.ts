import type { MemoryTransport, SimNode } from '../../src/simulator/index.ts';
import { MemoryStream } from '../../src/simulator/network/stream.ts';

/** A proxy that carries all connections of one process, and none of its packets. */
export class Sidecar {
  /** Asked for each new connection, in either direction: whether the proxy accepts it and closes it without a byte. */
  resets: () => boolean = () => false;
  readonly #transport: MemoryTransport;

  constructor(node: SimNode) {
    const transport = (this.#transport = node.runtime.transport);
    const accept = transport.acceptStream.bind(transport);
    const dial = transport.dial.bind(transport);
    transport.acceptStream = (dialler) => (this.resets() ? dialler.turnAway() : accept(dialler));
    transport.dial = (to, handlers) => {
      const stream = dial(to, handlers);
      if (stream instanceof MemoryStream && this.resets()) stream.reset();
      return stream;
    };
  }

  /** Resets the open connections, and all new ones until the promise resolves. */
  async restart(isBack: Promise<unknown>): Promise<void> {
    const { resets } = this;
    this.resets = () => true;
    this.#transport.resetStreams();
    await isBack;
    this.resets = resets;
  }
}
