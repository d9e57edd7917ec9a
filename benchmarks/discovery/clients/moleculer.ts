import { createRequire } from 'node:module';
import { join } from 'node:path';

import { GATEWAY_HOSTS, REQUEST_PORTS } from '../addresses.ts';
import { TIMEOUT_MS, TRY_MS } from '../requests.ts';
import type { MoleculerSettings } from '../sides.ts';
import type { Client, Connect, Place, Post } from './client.ts';
import { SERVICE } from './client.ts';

/* Moleculer's TCP transporter needs no server. It carries gossip and calls on one port, and has no health checks. */

interface Broker {
  readonly localBus: { on(event: string, listener: () => void): void };
  readonly registry: {
    getActionEndpoints(name: string): { endpoints: readonly { id: string }[] } | undefined;
  };
  start(): Promise<void>;
  stop(): Promise<void>;
  createService(schema: object): void;
  call(action: string, params: object, options: object): Promise<unknown>;
}

/** The part of the npm package moleculer that the benchmark uses. */
interface Moleculer {
  readonly ServiceBroker: new (options: object) => Broker;
  readonly Errors: { MoleculerRetryableError: new (text: string, code: number) => Error };
}

const ACTION = `${SERVICE}.call`;

export function importMoleculer(settings: MoleculerSettings, place: Place): Connect {
  const library = createRequire(join(place.folder, 'index.js'))('moleculer') as Moleculer;
  return async () => {
    const broker = new library.ServiceBroker(optionsOf(place));
    await broker.start();
    return clientOf(library, broker, settings);
  };
}

function optionsOf({ host, port }: Place): object {
  const { first } = REQUEST_PORTS;
  const urls = GATEWAY_HOSTS.map((gateway) => `${gateway}:${first}/${gateway}-${first}`);
  return {
    nodeID: `${host}-${port}`,
    logger: false,
    skipProcessEventRegistration: true,
    transporter: {
      type: 'TCP',
      options: { port, urls, udpDiscovery: false, useHostname: false, gossipPeriod: 1 },
    },
    // With the default delay of 100 ms, a third try would often come too late.
    retryPolicy: { enabled: true, delay: 10 },
    // By default, half of a minute's calls must fail, and no event lasts that long. A backend's own breaker would open
    // first, and refuse calls with a 404 that the gateways' breakers do not count.
    circuitBreaker: { enabled: GATEWAY_HOSTS.includes(host), windowTime: 2, minRequestCount: 3 },
    // The built-in timeout wraps the breaker, which so never hears of a silent backend. This one runs inside it.
    middlewares: ['Timeout'],
    tracking: { enabled: true },
    // The news of a stop needs some rounds of gossip.
    registry: { stopDelay: 3_000 },
  };
}

function clientOf({ Errors }: Moleculer, broker: Broker, settings: MoleculerSettings): Client {
  return {
    register({ handle }) {
      const call = async ({ params }: { params: { post: Post } }): Promise<string> => {
        const status = await handle(params.post);
        if (status !== 200) throw new Errors.MoleculerRetryableError('it has failed', status);
        return 'ok';
      };
      broker.createService({ name: SERVICE, actions: { call } });
    },
    stop: () => broker.stop(),
    follow(onList) {
      broker.localBus.on('$node.*', () => {
        const endpoints = broker.registry.getActionEndpoints(ACTION)?.endpoints ?? [];
        onList(endpoints.map(({ id }) => Number(id.split('-')[1])));
      });
      return async (post) => {
        const mayRepeat = post === null || settings.repeatsPosts;
        const options = mayRepeat ? { timeout: TRY_MS } : { timeout: TIMEOUT_MS, retries: 0 };
        return (await broker.call(ACTION, { post }, options)) === 'ok';
      };
    },
  };
}
