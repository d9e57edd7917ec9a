import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';

/** A running server. */
export interface PrivateServer {
  /** The address of its folder, which ends with a slash. Whoever knows it has access. */
  readonly url: string;
  /** Resolves when the process is asked to end and the server has closed. */
  readonly closed: Promise<void>;
}

/**
 * Serves on 127.0.0.1, under a path of 128 random bits. Other users of the machine can connect, but get 404.
 *
 * @param port - 0 for any free one
 * @throws Error if the port cannot be bound
 */
export async function servePrivately(
  port: number,
  listener: RequestListener,
): Promise<PrivateServer> {
  const folder = `/${randomBytes(16).toString('hex')}/`;
  const digest = (text: string): Buffer => hash('sha256', text, 'buffer');
  // An import of the module would load Node's fetch() with it, for every command.
  const server = process.getBuiltinModule('node:http').createServer((request, response) => {
    const start = (request.url ?? '').slice(0, folder.length);
    if (timingSafeEqual(digest(start), digest(folder))) return listener(request, response);
    response.writeHead(404, { 'content-type': 'text/plain' });
    response.end('open the whole address that networkdb ui printed\n');
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const closed = new Promise<void>((resolve) => {
    process.once('SIGTERM', () => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${folder}`, closed };
}
