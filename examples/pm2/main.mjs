import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';

import { joinCluster, json } from 'networkdb';

/* Workers on one host share a table, which survives `pm2 reload`. `PUT /name` turns a flag on, and GET reads it. */

const { env } = process;
const port = Number(env.GOSSIP_PORT ?? 7946);
const { db, network } = await joinCluster('web', {
  bindAddress: env.GOSSIP_HOST,
  // Each worker takes a free port and finds the others. A reload needs room for old and new workers.
  bindPorts: { from: port, to: port + 7 },
});
const flags = network.table('flags', json(), { lifetime: 'network' });

async function answer({ method, url }) {
  if (method === 'PUT') {
    flags.set(url, true); // a real service checks who asks
    // A frozen worker must not hold up the request. It gets the flag when it runs again.
    await network.flush({ timeoutMs: 2_000 }).catch((error) => {
      if (error.code !== 'ERR_TIMEOUT') throw error;
    });
  }
  await delay(20); // stands for a database query: requests are running when the signal comes
  return { isOn: flags.get(url) ?? false, worker: db.name, workers: network.peers().length };
}

const server = createServer((request, response) => {
  if (!server.listening) response.setHeader('connection', 'close'); // or close() waits for a busy client
  answer(request).then(
    (body) => response.end(JSON.stringify(body)),
    () => response.writeHead(500).end(),
  );
});
const sockets = new Set();
server.on('connection', (it) => sockets.add(it.on('close', () => sockets.delete(it))));
function close() {
  setTimeout(() => sockets.forEach((it) => it.destroy()), 10_000).unref(); // cuts off what is still open
  return once(server.close(), 'close');
}

// All workers share this port. To register a URL for each, listen with { port: 0, exclusive: true }.
await once(server.listen(Number(env.PORT ?? 3000), env.HOST), 'listening');
process.send?.('ready');

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
// The node closes last, because requests read from it.
await db.stop(close).catch(console.error);
process.exit(); // pm2's channel would keep the process alive
