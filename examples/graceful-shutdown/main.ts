import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { parseArgs } from 'node:util';

import { joinCluster, json } from 'networkdb';
import { registry } from 'networkdb/registry';

/*
 * An HTTP service that lets its running requests finish when it stops.
 *
 *   SIGTERM -> drain, withdraw its address -> finish the running requests -> leave -> close
 *
 * The node closes last, because requests may still read its tables. It leaves no open handles, so the process then
 * ends by itself. Requests, streams and WebSockets that are still open after GRACE_MS are cut off.
 */

const GRACE_MS = 7_000;

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: `service-${process.pid}` },
    port: { type: 'string', default: '0' },
    join: { type: 'string', multiple: true },
  },
});

const { db, network: prod } = await joinCluster('prod', {
  nodeName: values.name,
  bindAddress: '127.0.0.1',
  bindPort: Number(values.port),
  profile: 'local',
  seeds: values.join,
});
for (const event of ['join', 'leave', 'fail'] as const) {
  db.on(event, (member) => {
    console.log(`${event} ${member.name}`);
  });
}
const server = createServer((_request, response) => response.end(`${db.name}\n`));
// The server's own closeAllConnections() would miss WebSockets.
const sockets = new Set<Socket>();
server.on('connection', (it) => sockets.add(it.on('close', () => sockets.delete(it))));
// Without exclusive, all workers of node:cluster or pm2 would get the same port.
await once(server.listen({ host: '127.0.0.1', port: 0, exclusive: true }), 'listening');
let isStopping = false;

async function close(): Promise<void> {
  // A busy keep-alive connection ends after its next answer.
  server.prependListener('request', (_, response) => response.setHeader('connection', 'close'));
  setTimeout(() => sockets.forEach((it) => it.destroy()), GRACE_MS).unref();
  await once(server.close(), 'close');
}

async function stop(signal: NodeJS.Signals): Promise<void> {
  if (isStopping) process.exit(1); // a second signal forces the exit
  isStopping = true;
  console.log(`stopping on ${signal}`);
  await db.stop(close).catch(console.error);
  console.log('stopped');
}

process.on('SIGTERM', (signal) => void stop(signal));
process.on('SIGINT', (signal) => void stop(signal));

const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
registry(prod, 'web', json<{ url: string }>()).register({ url });
console.log(`ready ${db.localMember.port}, serving ${url}`);
