import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

/*
 * A port that the system has picked may go to any outgoing connection before a test binds it. So these ports lie below
 * the ephemeral ones, and above those of `test/apps/app.ts`. A process reserves a block of them by holding its last port.
 */

const HOST = '127.0.0.1';
const LOWEST = 22_000;
const BLOCKS = 1_000;
const BLOCK_LENGTH = 10;

/** Returns a free loopback port for UDP and TCP. While this process runs, no other test gets it or the next eight. */
export async function freePort(): Promise<number> {
  const port = LOWEST + BLOCK_LENGTH * randomInt(BLOCKS);
  const [guard, socket] = [createSocket('udp4').unref(), createSocket('udp4')];
  const server = createServer();
  try {
    await once(guard.bind(port + BLOCK_LENGTH - 1, HOST), 'listening');
    await once(socket.bind(port, HOST), 'listening');
    await once(server.listen(port, HOST), 'listening');
    return port;
  } catch (error) {
    guard.close();
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    return await freePort();
  } finally {
    await Promise.all([once(socket.close(), 'close'), once(server.close(), 'close')]);
  }
}
