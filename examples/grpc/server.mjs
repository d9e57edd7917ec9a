import { promisify } from 'node:util';

import { Server, ServerCredentials } from '@grpc/grpc-js';
import { joinCluster, json } from 'networkdb';
import { registry } from 'networkdb/registry';

import { Orders } from './orders.mjs';

/* A gRPC server that registers its address. Start it several times, and then client.mjs. */

const from = Number(process.env.GOSSIP_PORT ?? 7946);
const { db, network } = await joinCluster('shop', {
  bindAddress: process.env.GOSSIP_HOST,
  bindPorts: { from, to: from + 7 },
});
const { host } = db.localMember;

const server = new Server();
server.addService(Orders.service, {
  get: ({ request }, answer) => answer(null, { id: request.id, servedBy: db.name }),
});
// grpc-js cannot listen exclusively, so workers of node:cluster or pm2 each need a PORT of their own.
const address = `${host.includes(':') ? `[${host}]` : host}:${process.env.PORT ?? 0}`;
const bind = promisify(server.bindAsync).bind(server);
const port = await bind(address, ServerCredentials.createInsecure());

function close() {
  return new Promise((resolve) => {
    server.tryShutdown(resolve);
    setTimeout(resolve, 5_000);
  });
}
async function stop() {
  await db.stop(close).catch(console.error);
  process.exit(); // cuts off the calls and streams that have outlasted those 5 s
}
process.on('SIGTERM', stop).on('SIGINT', stop);

registry(network, 'orders', json()).register({ host, port });
console.log(`${db.name} serves on port ${port}`);
