import type { Network, Table } from '../../networkdb/index.ts';
import { json } from '../../networkdb/index.ts';
import { utf8 } from '../../runtime/index.ts';

/*
 * Gateways agree on the gateway list, the weights and the heartbeat interval. The interval is stored
 * with the lifetime `network`, so it outlives the gateway that set it.
 */

/** An entry of the gateway list. */
interface GatewayRecord {
  readonly url: string;
  /** Share of the agents; 0 for none. */
  readonly weight: number;
}

/** The gateway list and the settings that all gateways share. */
export class GatewayDirectory {
  readonly #network: Network;
  readonly #url: string;
  readonly #heartbeatMs: number;
  readonly #gateways: Table<GatewayRecord>;
  readonly #settings: Table<number>;
  #list: Uint8Array | null = null;
  #agreedMs: number | null = null;
  #weight = 0;
  #isPaused = false;

  constructor(network: Network, url: string, heartbeatMs: number) {
    this.#network = network;
    this.#url = url;
    this.#heartbeatMs = heartbeatMs;
    this.#gateways = network.table('gateways', json(readGateway));
    this.#settings = network.table('settings', json(readHeartbeat), { lifetime: 'network' });
  }

  /** Milliseconds between heartbeats. */
  get heartbeatMs(): number {
    this.#agreedMs ??= this.#settings.get(RATE) ?? this.#heartbeatMs;
    return this.#agreedMs;
  }

  /** Sets the interval for all gateways. */
  setHeartbeat(ms: number): void {
    this.#settings.set(RATE, ms);
    this.#agreedMs = ms;
  }

  /** Publishes this gateway with the given weight. */
  setWeight(weight: number): void {
    this.#weight = weight;
    this.#gateways.set(this.#network.node.name, {
      url: this.#url,
      weight: this.#isPaused ? 0 : weight,
    });
    this.#list = null;
  }

  /** Publishes the weight 0 while paused, and the gateway's own weight afterwards. */
  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.setWeight(this.#weight);
  }

  /** Whether a member is listed as a gateway. Other programs can join the gateways' network too. */
  has(member: string): boolean {
    return this.#gateways.has(member);
  }

  /** Whether another gateway takes agents. */
  get hasOthers(): boolean {
    for (const { key, value } of this.#gateways.entries({ limit: MAX_GATEWAYS })) {
      if (key !== this.#network.node.name && value.weight > 0) return true;
    }
    return false;
  }

  /** The list of gateways as a message to agents. */
  get message(): Uint8Array {
    if (this.#list === null) {
      const entries = [...this.#gateways.entries({ limit: MAX_GATEWAYS })];
      this.#list = utf8(JSON.stringify({ gateways: entries.map(({ value }) => value) }));
    }
    return this.#list;
  }

  /** Calls `changed` after each change of the list, until the signal aborts. */
  async follow(signal: AbortSignal, changed: () => Promise<void>): Promise<void> {
    const options = { signal, local: true, overflow: 'resync', batch: {} } as const;
    const changes = this.#gateways.watch(options);
    while ((await changes.next()).done !== true) {
      this.#list = null;
      await changed();
    }
  }

  /** Clears the cached heartbeat interval. */
  refresh(): void {
    this.#agreedMs = null;
  }
}

function readGateway(value: unknown): GatewayRecord {
  const { url, weight } = value as Partial<GatewayRecord>;
  const isUrl = typeof url === 'string' && url.length <= MAX_URL && /^wss?:\/\//.test(url);
  if (isUrl && isWeight(weight)) return { url, weight };
  throw new TypeError('invalid gateway record');
}

function readHeartbeat(value: unknown): number {
  if (isHeartbeat(value)) return value;
  throw new TypeError('invalid heartbeat interval');
}

/** Whether the value is a valid heartbeat interval. */
export function isHeartbeat(value: unknown): value is number {
  return typeof value === 'number' && value >= MIN_HEARTBEAT_MS && value <= MAX_HEARTBEAT_MS;
}

/** Whether the value is a valid weight. */
export function isWeight(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value <= MAX_WEIGHT;
}

/** Maximum length of a gateway URL. */
export const MAX_URL = 1_024;
const RATE = 'heartbeatMs';
const MAX_GATEWAYS = 256;
const MIN_HEARTBEAT_MS = 1_000;
const MAX_HEARTBEAT_MS = 600_000;
const MAX_WEIGHT = 1_000;
