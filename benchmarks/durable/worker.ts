import { createRequire } from 'node:module';
import { join } from 'node:path';

import { NetworkDB, utf8 } from '../../src/index.ts';
import { importEtcd3 } from '../discovery/clients/etcd3.ts';
import type { Order, Target, Told } from './orders.ts';
import { KEYS, VALUE_BYTES } from './orders.ts';

interface Client {
  readonly port: number;
  /** Resolves when the system has confirmed that the write is on disk. */
  put(key: string, value: string): Promise<unknown>;
}

type Redis = new (port: number, host: string) => { set: Client['put'] };

const HOST = '127.0.0.1';

async function connect(target: Target): Promise<Client> {
  if (target.system === 'networkdb') {
    const db = await NetworkDB.create({
      ...{ bindAddress: HOST, bindPort: 0, tables: { file: target.file } },
      encryption: { keys: [new Uint8Array(32).map((_, at) => 37 * at + 11)] },
    });
    if (target.seed !== null) await db.join([`${HOST}:${target.seed}`]);
    const network = await db.joinNetwork('shop');
    const orders = network.table('orders', utf8(), { lifetime: 'network' });
    const put: Client['put'] = async (key, value) => {
      orders.set(key, value);
      const { holders, saved } = await network.flush();
      if (holders.length < 2 || saved.length === 0) throw new Error('a write was not confirmed');
    };
    return { port: db.localMember.port, put };
  }
  if (target.system === 'etcd') {
    const etcd = importEtcd3(target.packages)(target.port);
    return { port: 0, put: (key, value) => etcd.put(key).value(value).exec() };
  }
  const Redis = createRequire(join(target.packages, 'index.js'))('ioredis') as Redis;
  const redis = new Redis(target.port, HOST);
  return { port: 0, put: (key, value) => redis.set(key, value) };
}

const client = await connect(JSON.parse(process.argv[2] ?? '') as Target);
const tell = (told: Omit<Told, 'port'>): unknown => process.send?.({ ...told, port: client.port });
let count = 0;

async function play({ durationMs, inFlight }: Order): Promise<void> {
  const latenciesMs: number[] = [];
  const startedAt = performance.now();
  const write = async (): Promise<void> => {
    for (let now = startedAt; now < startedAt + durationMs; now = performance.now()) {
      count += 1;
      await client.put(`order-${count % KEYS}`, String(count).padEnd(VALUE_BYTES, 'x'));
      latenciesMs.push(performance.now() - now);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, write));
  tell({ latenciesMs, tookMs: performance.now() - startedAt });
}

process.on('message', (order: Order) => void play(order));
tell({ latenciesMs: [], tookMs: 0 });
