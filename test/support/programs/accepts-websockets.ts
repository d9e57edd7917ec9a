import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';

/* Loaded before a program, this makes its HTTP servers accept an upgrade of /lingering, and leave it open. */

function accept({ url }: IncomingMessage, socket: Duplex): void {
  if (url !== '/lingering') return;
  socket.on('error', () => undefined).write('HTTP/1.1 101 Switching Protocols\r\n\r\n');
}

subscribe('net.server.socket', (message) => {
  const { server } = (message as { socket: { server: Server } }).socket;
  server.off('upgrade', accept).on('upgrade', accept);
});
