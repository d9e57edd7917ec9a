// Writes and flushes from several clients until it is killed, and prints each write that a flush has confirmed.
import { writeSync } from 'node:fs';

import { NetworkDB, utf8 } from '../../../src/index.ts';

const CLIENTS = 8;

const [name = '', file = '', seed] = process.argv.slice(2);
const tables = file === '' ? {} : { file };
const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0, tables });
if (seed !== undefined) await db.join([seed]);
const network = await db.joinNetwork('shop');
const orders = network.table('orders', utf8(), { lifetime: 'network' });
writeSync(1, `port ${db.localMember.port}\n`);

async function serve(client: string): Promise<void> {
  for (let number = 1; ; number += 1) {
    // Values are overwritten, so that the file is rewritten again and again.
    orders.set(client, `${number} `.padEnd(1_000, 'x'));
    await network.flush();
    writeSync(1, `confirmed ${client} ${number}\n`);
  }
}

await Promise.all(Array.from({ length: CLIENTS }, (_, at) => serve(`${name}-${at}`)));
