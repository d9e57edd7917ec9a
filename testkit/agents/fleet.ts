import type { Agent, AgentOptions } from '../../src/add-ons/agent/agent.ts';
import { startAgent } from '../../src/add-ons/agent/agent.ts';
import type { GatewayOptions } from '../../src/add-ons/gateway/gateway.ts';
import { Gateway } from '../../src/add-ons/gateway/gateway.ts';
import type { AgentGrant } from '../../src/add-ons/gateway/index.ts';
import type { SimNode, World } from '../../src/simulator/index.ts';
import type { SimGateway } from './sockets.ts';
import { Sockets } from './sockets.ts';

/** Options whose `authorize` may return an expiry. */
export type AnyGatewayOptions = GatewayOptions<unknown, unknown, string | AgentGrant>;

/** The URL of the gateway of a node. */
export function urlOf({ name }: { readonly name: string }): string {
  return `wss://${name}.test/`;
}

/** Gateways and agents in a simulated world. The token of an agent is its id. */
export class SimFleet {
  readonly sockets: Sockets;
  readonly gateways: SimGateway[] = [];
  readonly #options: Partial<AnyGatewayOptions>;

  constructor(world: World, options: Partial<AnyGatewayOptions> = {}) {
    this.sockets = new Sockets(world);
    this.#options = options;
  }

  /** Serves agents at a node. */
  async serve(node: SimNode, options: Partial<AnyGatewayOptions> = {}): Promise<SimGateway> {
    const url = urlOf(node);
    const network = await node.db.joinNetwork('networkdb.agents');
    const authorize: GatewayOptions['authorize'] = ({ token }) => token;
    const given = { url, authorize, heartbeatMs: 5_000, ...this.#options, ...options };
    const gateway = new Gateway(network, given, () => {
      this.sockets.ended(url);
    });
    const served = { url, node, gateway };
    const at = this.gateways.findIndex((each) => each.url === url);
    this.gateways.splice(at < 0 ? this.gateways.length : at, at < 0 ? 0 : 1, served);
    this.sockets.add(served);
    return served;
  }

  /** Starts an agent that knows all current gateways. */
  connect<State>(
    id: string,
    options: Partial<AgentOptions<State>> = {},
    heard?: () => void,
  ): Agent<State> {
    const gateways = this.gateways.map(({ url }) => url);
    const allowedHosts = ['*.test'];
    return startAgent({ gateways, token: id, allowedHosts, ...options }, this.sockets.ports(heard));
  }
}
