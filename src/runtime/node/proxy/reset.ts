import type { IncomingMessage } from 'node:http';

const NOTHING = new Uint8Array(0);

/**
 * Destroys an answer that ends with its connection, if that end is a reset. libuv reports a reset that arrives together
 * with the last data as an orderly end. The kernel still holds the error then, and an empty write fetches it.
 */
export function failOnReset(answer: IncomingMessage): void {
  const { headers, socket } = answer;
  if (headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined) return;
  socket.prependOnceListener('end', () => {
    if (answer.complete || !socket.writable) return;
    socket.write(NOTHING);
    // A reset that follows an orderly end gives EPIPE instead.
    const error: NodeJS.ErrnoException | null = socket.errored;
    if (error?.code === 'ECONNRESET') answer.destroy(error);
  });
}
