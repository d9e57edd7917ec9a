import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseArgs } from 'node:util';

import { joinCluster, json } from 'networkdb';
import { registry } from 'networkdb/registry';

/*
 * An HTTP service that stops without failing a request.
 *
 *   SIGTERM -> drain, withdraw its address -> finish the running requests -> leave -> close
 *
 * The node closes last, because requests may still read its tables. It leaves no open handles, so the process then
 * ends by itself. The overall timeout covers requests that never finish.
 */

const STOP_LIMIT_MS = 8_000;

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
await once(server.listen(0, '127.0.0.1'), 'listening');
let isStopping = false;

async function stop(signal: NodeJS.Signals): Promise<void> {
  if (isStopping) process.exit(1); // a second signal forces the exit
  isStopping = true;
  console.log(`stopping on ${signal}`);
  setTimeout(() => process.exit(1), STOP_LIMIT_MS).unref();
  await db.stop(() => once(server.close(), 'close')).catch(console.error);
  console.log('stopped');
}

process.on('SIGTERM', (signal) => void stop(signal));
process.on('SIGINT', (signal) => void stop(signal));

const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
registry(prod, 'web', json<{ url: string }>()).register({ url });
console.log(`ready ${db.localMember.port}, serving ${url}`);
