import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

import { diagnostics } from '../../../src/tools/diagnostics/index.ts';
import { json, NetworkDB, utf8 } from '../../../src/index.ts';

/*
 * One member of a staged cluster. It serves `diagnostics()`, and misbehaves on order.
 */

/** Its only argument, as JSON. */
export interface Setup {
  readonly name: string;
  readonly host: string;
  readonly key: string;
  readonly seeds: readonly string[];
  readonly file?: string;
}

/** What it does from now on, until the next order. */
export type Order = 'publish' | 'read slowly' | 'block' | 'write' | 'behave';

const { name, host, key, seeds, file } = JSON.parse(process.argv[2]!) as Setup;
let order: Order = 'behave';
process.on('message', (given: Order) => (order = given));
process.on('disconnect', () => process.exit());
process.env['NETWORKDB_SEEDS'] = seeds.join(',');

const db = await NetworkDB.create({
  nodeName: name,
  bindAddress: host,
  encryption: { keys: [key] },
  ...(file === undefined ? {} : { tables: { file } }),
});
createServer(diagnostics(db, { authorize: () => true })).listen(9100, '127.0.0.1');
const shop = await db.joinNetwork('shop');
const flags = shop.table('flags', json(), { lifetime: 'network' });
const orders = shop.channel('orders', utf8());
const isTold = (wanted: Order): boolean => order === wanted;

async function every(ms: number, step: () => unknown): Promise<never> {
  for (;;) {
    await sleep(ms);
    await step();
  }
}

async function read(): Promise<void> {
  for await (const { from } of orders.watch()) {
    if (from !== name && isTold('read slowly')) await sleep(2_000);
  }
}

console.log('started');
await Promise.all([
  read(),
  every(100, () => isTold('publish') && orders.publish('x'.repeat(50_000)).catch(() => false)),
  every(1_000, () => isTold('write') && flags.set('checkout', `${Date.now()}`.repeat(500))),
  every(
    5_000,
    () => isTold('block') && Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_000),
  ),
]);
