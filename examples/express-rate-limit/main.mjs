import { once } from 'node:events';

import express from 'express';
import { rateLimit } from 'express-rate-limit';
import { NetworkDB } from 'networkdb';
import { expressStore } from 'networkdb/rate-limit';

/* Each client may send 100 requests an hour, whichever replicas it reaches. */

const { env } = process;
const port = Number(env.GOSSIP_PORT ?? 7946);
const db = await NetworkDB.create({
  bindAddress: env.GOSSIP_HOST ?? '0.0.0.0',
  bindPorts: { from: port, to: port + 7 },
  encryption: { keys: [env.CLUSTER_KEY] },
});
const network = await db.joinNetwork('api');
const store = expressStore(network, { name: 'requests' });

const app = express();
app.use(rateLimit({ windowMs: 3_600_000, limit: 100, store }));
app.get('/', (_request, response) => {
  response.send('ok');
});
const server = app.listen(Number(env.PORT ?? 3000), env.HOST);
await once(server, 'listening');
console.log(`listening on port ${server.address().port}`);

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
db.drain();
await once(server.close(), 'close');
await store.shutdown(); // sends the last hits
await db.leave({ timeoutMs: 2_000 }).catch(console.error);
await db.close();
