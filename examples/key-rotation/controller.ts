import { NetworkDB } from 'networkdb';

import { storeAt } from './http-store.ts';
import { rotate } from './rotate.ts';

/* A job that joins the cluster, rotates its key and leaves: `controller.ts SEED`, with the store's address in SECRET_URL. */

const store = storeAt(process.env['SECRET_URL'] ?? '');
const db = await NetworkDB.create({
  bindAddress: '127.0.0.1',
  bindPort: 0,
  profile: 'local',
  encryption: { keys: await store.get() },
});
try {
  await db.join(process.argv.slice(2));
  const { fingerprint, missing } = await rotate(db, store);
  console.log(`the controller has rotated to ${fingerprint}`);
  for (const name of missing) console.log(`if ${name} still runs, restart it with the stored key`);
} finally {
  await db.stop();
}
