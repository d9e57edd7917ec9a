import { once } from 'node:events';
import { createServer } from 'node:http';

import { diagnostics } from 'networkdb/diagnostics';

/**
 * Opens the port for `/metrics`. Call it before the join, so that a port in use leaves no failed member behind.
 *
 * @param {number} port
 * @param {string | undefined} host
 * @returns {Promise<{ serve(db: import('networkdb').NetworkDB): void, close(): void }>}
 */
export async function listenForScrapes(port, host) {
  /** @type {import('node:http').RequestListener} */
  let answer = (_, response) => response.writeHead(503).end('still joining\n');
  const server = createServer((request, response) => {
    if (request.url?.split('?')[0] === '/metrics') answer(request, response);
    else response.writeHead(404).end('not found: try /metrics\n');
  });
  await once(server.listen(port, host), 'listening');
  return {
    serve: (db) => void (answer = diagnostics(db)),
    close: () => server.close().closeAllConnections(),
  };
}
