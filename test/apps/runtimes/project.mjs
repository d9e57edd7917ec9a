// A project on a laptop, which counts its starts. With `stay`, it keeps running.
import process from 'node:process';

import { joinCluster, json } from 'networkdb';

const [name, stay] = process.argv.slice(2);
const { db, network } = await joinCluster(name, { bindAddress: '127.0.0.1', timeoutMs: 20_000 });
const counts = network.table('counts', json(), { lifetime: 'network' });
counts.set('starts', (counts.get('starts') ?? 0) + 1);
await network.flush();
console.log(`start ${counts.get('starts')}`);
if (stay === undefined) await db.stop();
