import type { AgentPorts, AgentSocket } from '../../src/add-ons/agent/ports.ts';
import type { Gateway } from '../../src/add-ons/gateway/gateway.ts';
import type { TextSocket, TextSocketHandlers } from '../../src/runtime/index.ts';
import { randomFraction } from '../../src/runtime/index.ts';
import type { SimNode, World } from '../../src/simulator/index.ts';

/*
 * Simulated WebSockets. Messages arrive on the gateway's own clock, so a paused gateway receives them
 * late. The sockets of a dead process are closed, while a cut socket silently drops everything.
 */

const LATENCY_MS = 5;
const CLOSED_ABNORMALLY = 1006;

/** A gateway and the process that it runs in. */
export interface SimGateway {
  readonly url: string;
  readonly node: SimNode;
  readonly gateway: Gateway;
}

/** All sockets of a simulated world. */
export class Sockets {
  readonly #world: World;
  readonly #gateways = new Map<string, SimGateway>();
  readonly #sockets = new Set<SimSocket>();
  /** URLs that agents cannot reach now. */
  readonly cut = new Set<string>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Makes a gateway reachable. */
  add(gateway: SimGateway): void {
    this.#gateways.set(gateway.url, gateway);
  }

  /** Kills the process of a gateway. */
  kill({ url, node }: SimGateway): void {
    node.crash();
    this.ended(url);
  }

  /** Closes the sockets of a gateway that has stopped, as its operating system would. */
  ended(url: string): void {
    this.#gateways.delete(url);
    for (const socket of this.#sockets) {
      if (socket.url === url) socket.closeLater(CLOSED_ABNORMALLY, '');
    }
  }

  /** Returns the ports for an agent. @param heard - called when a gateway receives one of its messages */
  ports(heard: () => void = () => undefined): AgentPorts {
    const { clock } = this.#world.network;
    return {
      open: (url) => {
        const socket = new SimSocket(url, this, (ms, run) => clock.schedule(ms, run), heard);
        this.#sockets.add(socket);
        return socket;
      },
      after: (ms, run) => {
        const timer = clock.schedule(ms, run);
        return () => {
          timer.cancel();
        };
      },
      random: () => randomFraction(this.#world.random),
      inContext: (callback) => callback,
      print: (problem) => this.#world.fail(problem),
    };
  }

  /** The gateway of a URL, if it runs. */
  find(url: string): SimGateway | undefined {
    return this.#gateways.get(url);
  }

  /** Forgets a closed socket. */
  drop(socket: SimSocket): void {
    this.#sockets.delete(socket);
  }
}

/** Both ends of one simulated connection. */
export class SimSocket implements AgentSocket {
  onopen: AgentSocket['onopen'] = null;
  onmessage: AgentSocket['onmessage'] = null;
  onclose: AgentSocket['onclose'] = null;
  onerror: AgentSocket['onerror'] = null;
  readonly url: string;
  readonly #sockets: Sockets;
  readonly #later: (ms: number, run: () => void) => void;
  readonly #heard: () => void;
  #handlers: TextSocketHandlers | null = null;
  #isOpen = true;

  constructor(
    url: string,
    sockets: Sockets,
    later: (ms: number, run: () => void) => void,
    heard: () => void,
  ) {
    this.#heard = heard;
    this.url = url;
    this.#sockets = sockets;
    this.#later = later;
    this.#toGateway(({ gateway }) => {
      if (gateway.isFull('')) return this.closeLater(CLOSED_ABNORMALLY, '');
      this.#handlers = gateway.accept(this.#gatewayEnd(), {}, {});
      this.#toAgent(() => this.onopen?.(undefined as never));
    });
    this.#later(LATENCY_MS, () => {
      if (sockets.find(url) === undefined) this.closeLater(CLOSED_ABNORMALLY, '');
    });
  }

  send(text: string): void {
    this.#toGateway(() => {
      if (this.#handlers !== null) this.#heard();
      this.#handlers?.message(text);
    });
  }

  close(code = 1005): void {
    this.#toGateway(() => {
      const handlers = this.#handlers;
      this.#handlers = null;
      handlers?.closed(code);
    });
    this.closeLater(code, '');
  }

  /** The agent learns that the socket is closed. */
  closeLater(code: number, reason: string): void {
    this.#toAgent(() => {
      this.#isOpen = false;
      this.#sockets.drop(this);
      this.onclose?.({ code, reason });
    });
  }

  #gatewayEnd(): TextSocket {
    const close = (code: number, reason: string): void => {
      const handlers = this.#handlers;
      this.#handlers = null;
      this.#toGateway(() => handlers?.closed(code));
      this.closeLater(code, reason);
    };
    return {
      waitingBytes: 0,
      send: (text) => {
        const data = typeof text === 'string' ? text : new TextDecoder().decode(text);
        this.#toAgent(() => this.onmessage?.({ data }));
      },
      close,
      drop: () => {
        close(CLOSED_ABNORMALLY, '');
      },
    };
  }

  #toAgent(run: () => void): void {
    if (this.#sockets.cut.has(this.url)) return;
    this.#later(LATENCY_MS, () => {
      if (this.#isOpen) run();
    });
  }

  #toGateway(run: (gateway: SimGateway) => void): void {
    const found = this.#sockets.find(this.url);
    if (found === undefined || !this.#isOpen || this.#sockets.cut.has(this.url)) return;
    found.node.runtime.clock.schedule(LATENCY_MS, () => {
      run(found);
    });
  }
}
