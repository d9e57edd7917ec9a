import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

import type { Released } from '../../testkit/released.ts';
import type { Order, Told } from './orders.ts';

const HOST = '127.0.0.1';
const KEYS = 50;

const [build = '', seed] = process.argv.slice(2);
const { json, NetworkDB } = (await import(pathToFileURL(build).href)) as Released;
const db = await NetworkDB.create({
  ...{ bindAddress: HOST, bindPort: 0 },
  encryption: { keys: [new Uint8Array(32).map((_, at) => 37 * at + 11)] },
});
if (seed !== undefined) await db.join([`${HOST}:${seed}`]);
const network = await db.joinNetwork('shop');
const table = network.table('carts', json());

/** An idle period sets the same timers, so that their cost is taken off. */
async function play({ holders, rate, seconds }: Order): Promise<void> {
  const [startedAt, before] = [performance.now(), process.cpuUsage()];
  for (let count = 1; count <= rate * seconds; count += 1) {
    if (holders !== null) {
      table.set(`cart-${count % KEYS}`, { at: startedAt + count, text: 'x'.repeat(70) });
      if ((await network.flush()).holders.length < holders)
        throw new Error('a write was not confirmed');
    }
    await sleep(Math.max(0, startedAt + (1_000 * count) / rate - performance.now()));
  }
  if (rate === 0) await sleep(1_000 * seconds);
  const { system, user } = process.cpuUsage(before);
  tell(system + user);
}

function tell(cpuUs: number): void {
  process.send?.({ cpuUs, port: db.localMember.port } satisfies Told);
}

process.on('message', (order: Order) => void play(order));
tell(0);
