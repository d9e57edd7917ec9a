import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseArgs } from 'node:util';

import { json, NetworkDB } from '../../src/index.ts';

/*
 * An HTTP service that leaves its cluster when it is told to stop.
 *
 *   SIGTERM -> leave (at most 2 s) -> close -> close the HTTP server -> the process ends by itself
 *
 * The others stop sending requests once they have seen the leave, so the HTTP server closes last. The library
 * leaves no open handles after close. The overall timeout covers requests that never finish.
 */

const LEAVE_LIMIT_MS = 2_000;
const STOP_LIMIT_MS = 8_000;

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: `service-${process.pid}` },
    port: { type: 'string', default: '0' },
    join: { type: 'string', multiple: true, default: [] },
  },
});

const db = await NetworkDB.create({
  nodeName: values.name,
  bindAddress: '127.0.0.1',
  bindPort: Number(values.port),
  profile: 'local',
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
  try {
    await db.leave({ timeoutMs: LEAVE_LIMIT_MS });
  } catch (error) {
    console.error('the leave message may not have reached every member:', error);
  }
  await db.close();
  server.close(); // closes idle connections now, and others after their response
  console.log('stopped');
}

process.on('SIGTERM', (signal) => void stop(signal));
process.on('SIGINT', (signal) => void stop(signal));

await db.join(values.join);
const services = (await db.joinNetwork('prod')).table('services', json<{ url: string }>());
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
services.set(db.name, { url });
console.log(`ready ${db.localMember.port}, serving ${url}`);
