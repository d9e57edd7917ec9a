import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { serveAgents } from 'networkdb/gateway';
import { joinCluster, json } from 'networkdb';

/* One demo gateway: `gateway.js NAME ORIGIN [SEED...]`. It publishes its agent counts for the page. */

const [nodeName = '', origin = '', ...seeds] = process.argv.slice(2);
const bind = { bindAddress: '127.0.0.1', bindPort: 0, profile: 'local' } as const;
const { db, network: demo } = await joinCluster('demo', { nodeName, ...bind, seeds });
const seen = demo.table('seen', json<object>());
const downs = demo.table('downs', json<string>());

const server = createServer((_, response) => response.writeHead(404).end());
server.listen(0, '127.0.0.1');
await once(server, 'listening');
const { port } = server.address() as AddressInfo;
const url = `ws://127.0.0.1:${port}/`;
const gateway = await serveAgents(db, {
  ...{ server, url, origins: [origin] },
  authorize: ({ token }) => token, // The demo trusts every agent.
  // One agent of each page is enough to show what the members see.
  tables: ({ id }) => (id.endsWith('-0') ? [{ table: seen }, { table: downs }] : []),
});
process.send?.({ url, member: `127.0.0.1:${db.localMember.port}` });
process.once('disconnect', () => process.exit());

setInterval(() => {
  const agents = gateway.agents.list();
  const unknown = agents.filter(({ status }) => status === 'unknown').length;
  seen.set(nodeName, { up: agents.length - unknown, unknown, held: gateway.stats().agents });
}, 500);
for await (const { id, status } of gateway.agents.watch()) {
  if (status === 'down') downs.set(id, nodeName);
}
