import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

import { joinCluster, utf8 } from 'networkdb';
import { cronCoordinator } from 'networkdb/cron';
import { diagnostics } from 'networkdb/diagnostics';
import cron from 'node-cron';

// The first process of a container ignores SIGTERM unless it listens, so listen before joining.
const stopping = new AbortController();
for (const name of ['SIGTERM', 'SIGINT']) process.once(name, () => stopping.abort());
const { signal } = stopping;

// The key, the seeds, the label and the tables file come from the environment.
const { POD_NAME, PORT = 3000, OPS_PORT = 9100 } = process.env;
const { db, network } = await joinCluster('shop', { nodeName: POD_NAME, signal }).catch((error) => {
  if (signal.aborted) process.exit(); // stopped while it was joining
  throw error;
});
const settings = network.table('settings', utf8(), { lifetime: 'network' });

// PUT /NAME stores a setting, and GET /NAME reads it. A real service checks who asks.
async function answer(request) {
  if (request.method === 'PUT') {
    settings.set(request.url, await text(request));
    await network.flush(); // the other replicas have it before the client is told so
  }
  return settings.get(request.url);
}
const app = createServer((request, response) => {
  if (!app.listening) response.setHeader('connection', 'close'); // or close() waits for a busy client
  if (!['GET', 'PUT'].includes(request.method))
    return response.writeHead(405, { allow: 'GET, PUT' }).end();
  answer(request).then(
    (value) => response.writeHead(value === undefined ? 404 : 200).end(value),
    (error) =>
      response.writeHead(error.code === 'ERR_VALUE_TOO_LARGE' ? 413 : 503).end(error.message),
  );
}).listen(PORT);

// Every replica schedules the task, and one of them runs it.
cron.setRunCoordinator(cronCoordinator(network));
const report = ({ date }) => console.log(`report for ${date.toISOString()}`);
const task = cron.schedule('*/5 * * * * *', report, { name: 'report', distributed: true });

// /ready for probes, /metrics for Prometheus, and the operators' page.
const ops = createServer(diagnostics(db)).listen(OPS_PORT);

if (!signal.aborted) await once(signal, 'abort');
await task.stop();
// Running requests end before the node leaves. A client that stalls gets 10 s.
setTimeout(() => app.closeAllConnections(), 10_000).unref();
await db
  .stop(() => once(app.close(), 'close'))
  .catch((error) => {
    console.error(`the stop was not orderly: ${error.message}`);
    process.exitCode = 1;
  });
ops.close().closeAllConnections();
