import cluster from 'node:cluster';
import { once } from 'node:events';
import { createServer } from 'node:http';

import { listen } from '../../../src/add-ons/http/index.ts';
import { NetworkDB } from '../../../src/index.ts';
import { freePort } from '../../../testkit/ports.ts';

/* Prints the URLs of two workers: on a free port, on a fixed one, and of a server that was starting on a fixed one. */

const HOST = '127.0.0.1';

if (cluster.isPrimary) {
  const env = { PORTS: [await freePort(), await freePort()].join() };
  const workers = [cluster.fork(env), cluster.fork(env)];
  const messages = await Promise.all(workers.map((worker) => once(worker, 'message')));
  console.log(JSON.stringify(messages.flat().filter(Boolean)));
  for (const worker of workers) worker.send('stop');
} else {
  const [port, startingPort] = process.env['PORTS']!.split(',');
  const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0 });
  const servers = [
    await listen(db, createServer(), { port }),
    await listen(db, createServer().listen(Number(startingPort), HOST)),
    await listen(db, createServer()),
  ];
  process.send!(servers.map(({ url }) => url));
  await new Promise<void>((resolve) => {
    process.on('message', (order) => {
      if (order === 'stop') resolve();
    });
  });
  await Promise.all([db.close(), ...servers.map(({ close }) => close())]);
  cluster.worker!.disconnect();
}
