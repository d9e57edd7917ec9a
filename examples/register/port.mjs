import { once } from 'node:events';
import { connect } from 'node:net';

const CONNECT_MS = 1_000;

/**
 * Another server on the program's port would pass the check, and get the service's requests. This connects as the
 * check does, because some systems let two servers bind one port.
 *
 * @param {string} host
 * @param {number} port
 * @throws {Error} if a server listens there
 */
export async function requireFreePort(host, port) {
  const socket = connect({ host, port, signal: AbortSignal.timeout(CONNECT_MS) });
  const isTaken = await once(socket, 'connect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  if (isTaken)
    throw new Error(
      `another program listens on port ${port} of ${host}: stop it, or change --port`,
    );
}
